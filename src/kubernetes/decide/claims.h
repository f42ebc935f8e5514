#ifndef VIPD_KUBERNETES_DECIDE_CLAIMS_H
#define VIPD_KUBERNETES_DECIDE_CLAIMS_H

/* The step of the plan that records what each address is used for, and the rules for sharing one. */

#include "kubernetes/decide/planner.h"

/* Claims the addresses of the existing VIPs, of the nodes and of their gateways. */
void claims_record_cluster(struct planner *planner);

/* Returns what keeps every Service from an address, as in "the address of a node", or NULL. */
const char *claims_find_other_use(const struct planner *planner, const struct addr *addr);

/* Returns a holder with which `service` cannot share the address, or NULL. */
const struct kube_service *claims_find_rival(const struct claim *claim, const struct kube_service *service);

/* Returns whether a member or a Node is known by `addr`, which is in a Service's status. An interface's other
 * addresses do not count, because another load balancer may have put a Service's address there. */
bool claims_is_address_of_node(const struct planner *planner, const struct addr *addr);

/* Returns whether the subnet of a member's own address contains `addr`. */
bool claims_is_in_subnet_of_member(const struct planner *planner, const struct addr *addr);

/* Returns the address with the prefix length that its VIP gets. */
struct prefix claims_get_prefix(const struct planner *planner, const struct pool *pool,
                                const struct addr *addr);

#endif
