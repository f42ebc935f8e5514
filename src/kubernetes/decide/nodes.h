#ifndef VIPD_KUBERNETES_DECIDE_NODES_H
#define VIPD_KUBERNETES_DECIDE_NODES_H

/* Turns what pools and Nodes say into sets of members. */

#include "kubernetes/decide/planner.h"

#define ALL_MEMBERS UINT64_MAX

/* Finds the members of each pool, and those that addresses avoid. It needs endpoints_index(). */
void nodes_index(struct planner *planner);

/* Returns the members that a pool permits, or ALL_MEMBERS. */
uint64_t nodes_get_members_of_pool(const struct planner *planner, const struct pool *pool);

/* Returns those of `allowed` that Kubernetes considers the fittest, provided that one of them runs. */
uint64_t nodes_get_preferred_members(const struct planner *planner, uint64_t allowed);

#endif
