#ifndef VIPD_KUBERNETES_DECIDE_ENDPOINTS_H
#define VIPD_KUBERNETES_DECIDE_ENDPOINTS_H

/* The step of the plan that finds the members on which each Service has pods. */

#include "kubernetes/decide/planner.h"

/* Fills in the planner's `members_by_node`, `member_addresses` and `endpoints`. */
void endpoints_index(struct planner *planner);

/* Returns where a Service with `externalTrafficPolicy: Local` has pods of that family. */
struct endpoints endpoints_get(const struct planner *planner, const struct kube_service *service, int family);

/* Returns the bit of the member that runs on a Node and can hold VIPs, or 0. */
uint64_t endpoints_get_member_bit(const struct planner *planner, const char *node);

#endif
