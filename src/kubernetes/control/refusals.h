#ifndef VIPD_KUBERNETES_CONTROL_REFUSALS_H
#define VIPD_KUBERNETES_CONTROL_REFUSALS_H

/* Remembers the changes that have been refused, so that they are not repeated in every pass. */

#include "kubernetes/support/map.h"

struct refusal
{
    uint64_t digest; /* of the request; a different request is tried at once */
    uint32_t count;
    uint64_t retry_ms;
    char *message;
    char *key;
};

/* Returns the refusal of this request if it is too early to repeat it, and otherwise NULL. */
const struct refusal *refusals_find_pending(const struct map *refusals, const char *key, uint64_t digest);

const struct refusal *refusals_record(struct map *refusals, const char *key, uint64_t digest,
                                      const char *message);
void refusals_forget(struct map *refusals, const char *key);

/* Forgets the refusals of the changes that are no longer wanted. */
void refusals_expire(struct map *refusals);
void refusals_clear(struct map *refusals);

#endif
