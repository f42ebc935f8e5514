#ifndef VIPD_KUBERNETES_DECIDE_VIPS_H
#define VIPD_KUBERNETES_DECIDE_VIPS_H

/* The step of the plan that gives each address of a Service its VIP, and deletes the unused VIPs. */

#include "kubernetes/decide/planner.h"

/* Adds the changes of VIPs and balancers to the plan. */
void vips_plan(struct planner *planner);

/* Returns the names of the checks that the VIPs of a pool require, in a new array. */
json_t *vips_list_checks(const struct pool *pool, bool has_kube_proxy);

#endif
