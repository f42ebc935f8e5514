/* The state that two threads share. See leadership.h. */

#include "kubernetes/control/leadership.h"

#include "kubernetes/support/clock.h"

bool leadership_is_acting(struct leadership *leadership)
{
    return clock_now_ms() < leadership->acting_until_ms;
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
