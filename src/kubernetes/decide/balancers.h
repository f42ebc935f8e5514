#ifndef VIPD_KUBERNETES_DECIDE_BALANCERS_H
#define VIPD_KUBERNETES_DECIDE_BALANCERS_H

/* The step of the plan that balances Services over the node ports of all nodes with pods. */

#include "kubernetes/decide/planner.h"

struct balancers;

struct balancers *balancers_new(struct planner *planner);

/* Plans the balancers for one address of a Service. Returns false if it is served in the plain way. */
bool balancers_plan_service(struct balancers *balancers, const struct claim *claim,
                            const struct kube_service *service);

/* Plans the deletion of the managed balancers that no Service has wanted, and frees `balancers`. */
void balancers_finish(struct balancers *balancers);

#endif
