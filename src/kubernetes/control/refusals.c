/* Backs off for each refused change by itself. See refusals.h. */

#include "kubernetes/control/refusals.h"

#include "base/backoff.h"
#include "kubernetes/support/clock.h"
#include "kubernetes/support/memory.h"

#define EXPIRY_MS 120000

static const struct backoff RETRIES = {.first_ms = 1000, .max_delay_ms = 16000};

static void free_refusal(void *value)
{
    struct refusal *refusal = value;

    if (refusal != NULL) {
        free(refusal->message);
        free(refusal->key);
        free(refusal);
    }
}

const struct refusal *refusals_find_pending(const struct map *refusals, const char *key, uint64_t digest)
{
    const struct refusal *refusal = map_get(refusals, key);

    return refusal != NULL && refusal->digest == digest && clock_boot_ms() < refusal->retry_ms ? refusal
                                                                                               : NULL;
}

const struct refusal *refusals_record(struct map *refusals, const char *key, uint64_t digest,
                                      const char *message)
{
    const struct refusal *former = map_get(refusals, key);
    struct refusal *refusal = MUST_NEW(struct refusal, 1);
    uint32_t count = former != NULL && former->digest == digest ? former->count + 1 : 1;

    *refusal = (struct refusal){.digest = digest,
                                .count = count,
                                .retry_ms = clock_boot_ms() + backoff_delay_ms(RETRIES, count),
                                .message = must_copy(message),
                                .key = must_copy(key)};
    free_refusal(map_put(refusals, key, refusal));
    return refusal;
}

void refusals_forget(struct map *refusals, const char *key)
{
    free_refusal(map_remove(refusals, key));
}

void refusals_expire(struct map *refusals)
{
    AUTO_FREE struct refusal **all = map_list_values(refusals);
    size_t n_refusals = refusals->n_entries;

    for (size_t i = 0; i < n_refusals; i++) {
        if (clock_boot_ms() > all[i]->retry_ms + EXPIRY_MS) {
            refusals_forget(refusals, all[i]->key);
        }
    }
}

void refusals_clear(struct map *refusals)
{
    map_clear(refusals, free_refusal);
}
