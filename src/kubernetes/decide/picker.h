#ifndef VIPD_KUBERNETES_DECIDE_PICKER_H
#define VIPD_KUBERNETES_DECIDE_PICKER_H

/* Picks free addresses from the pools. Over a whole plan, it passes each used address only once. */

#include "kubernetes/decide/planner.h"

struct picker;

struct picker *picker_new(const struct planner *planner);
void picker_free(struct picker *picker);

/*
 * Returns an address of that family for a Service: one that it can share, or else a free one. If the Service
 * names no pool, `pool` is NULL, and the pool `preferred`, which may be NULL too, is tried first. The family
 * of the result is 0 if no address is free. The address stays free until it is claimed.
 */
struct addr picker_pick(struct picker *picker, const struct kube_service *service, int family,
                        const struct pool *pool, const struct pool *preferred);

#endif
