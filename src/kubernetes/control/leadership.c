/* The state that two threads share. See leadership.h. */

#include "kubernetes/control/leadership.h"

#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"

bool leadership_is_acting(struct leadership *leadership)
{
    return clock_boot_ms() < leadership->acting_until_ms;
}

void leadership_record_renewal(struct leadership *leadership, enum lease_outcome outcome, uint64_t begun_ms)
{
    if (outcome == LEASE_HELD) {
        leadership->acting_until_ms = begun_ms + LEASE_ACTING_MS;
        return;
    }
    /* No other pod takes the Lease before the last successful renewal has run out. */
    if (outcome == LEASE_UNKNOWN && leadership_is_acting(leadership)) {
        return;
    }
    leadership->acting_until_ms = 0;
    leadership->n_interruptions++;
}

void leadership_set_fact(struct leadership *leadership, struct lease_fact *fact, bool value)
{
    fact->wish = value ? FACT_TRUE : FACT_FALSE;
    if (fact->is_recorded != value) {
        leadership->is_renewal_due = true;
    }
}

bool leadership_may_be_true(struct lease_fact *fact)
{
    return fact->is_recorded || fact->wish == FACT_TRUE;
}

void leadership_set_metrics(struct leadership *leadership, char *metrics)
{
    pthread_mutex_lock(&leadership->lock);
    free(leadership->metrics);
    leadership->metrics = metrics;
    pthread_mutex_unlock(&leadership->lock);
}

char *leadership_copy_metrics(struct leadership *leadership)
{
    pthread_mutex_lock(&leadership->lock);
    char *copy = must_copy(leadership->metrics != NULL ? leadership->metrics : "");
    pthread_mutex_unlock(&leadership->lock);
    return copy;
}

void leadership_read(struct leadership *leadership, const char *member, char *ret, size_t size)
{
    pthread_mutex_lock(&leadership->lock);
    text_copy(ret, size, member);
    pthread_mutex_unlock(&leadership->lock);
}

void leadership_write(struct leadership *leadership, char *member, size_t size, const char *text)
{
    pthread_mutex_lock(&leadership->lock);
    text_copy(member, size, text);
    pthread_mutex_unlock(&leadership->lock);
}
