#ifndef VIPD_KUBERNETES_CONTROL_REQUESTS_H
#define VIPD_KUBERNETES_CONTROL_REQUESTS_H

/* The arguments of the daemon's operations for the changes of a plan. The caller releases each result. */

#include "kubernetes/decide/plan.h"

/* Returns one item of the list `vips` of "vip.add". */
json_t *requests_describe_new_vip(const struct plan_input *input, const struct vip_change *change);

/* Returns "vip.set" for the name, the nodes, the ports and the checks. */
json_t *requests_change_vip(const struct plan_input *input, const struct vip_change *change);

/* Returns "vip.set" for the pool's other attributes. Those that the pool does not name get their defaults. */
json_t *requests_update_vip(const struct vip_change *change);

/* Returns "service.add" or "service.set". */
json_t *requests_define_balancer(const struct balancer_change *change);

/* Returns "check.add" for the check of kube-proxy. */
json_t *requests_add_proxy_check(void);

/* Returns the merge patch for a Service's status. It applies only to the version that the plan has seen. */
json_t *requests_patch_status(const struct status_change *change);

#endif
