#ifndef VIPD_KUBERNETES_DECIDE_PICKER_H
#define VIPD_KUBERNETES_DECIDE_PICKER_H

/* Picks free addresses from the pools. Over a whole plan, it passes each used address only once. */

#include "kubernetes/decide/planner.h"

struct picker;

struct picker *picker_new(const struct planner *planner);
void picker_free(struct picker *picker);

/* Returns whether a VIP has been added for the Service, and no status has its address yet. */
bool picker_has_own_vip(const struct planner *planner, const struct kube_service *service);

/* Returns whether the Service could get an address that has no VIP, and for which no host has answered. If it
 * names no pool, `pool` is NULL. */
bool picker_has_free_address(struct picker *picker, const struct kube_service *service, int family,
                             const struct pool *pool);

/*
 * Returns an address of that family for a Service: that of its own VIP, one that it can share, a free one, or
 * else one for which a host has answered. If the Service names no pool, `pool` is NULL, and the pool
 * `preferred`, which may be NULL too, is tried first. The family of the result is 0 if there is no address.
 * The address stays free until it is claimed.
 */
struct addr picker_pick(struct picker *picker, const struct kube_service *service, int family,
                        const struct pool *pool, const struct pool *preferred);

#endif
