#ifndef VIPD_TABLE_VIP_LAST_RESORT_H
#define VIPD_TABLE_VIP_LAST_RESORT_H

/* A stateless VIP is better on a drained or failing node than on none. The planner and the nodes that decide
 * without a quorum both rank nodes by these functions (docs/design/placement.md#the-last-resort). `drained`
 * is a set of nodes that count as drained in addition to those of the table. */

#include "table/table.h"

/* How well a node suits a stateless VIP, the best first. */
enum link_fitness
{
    LINK_FIT,
    LINK_DRAINED,
    LINK_FAILING, /* A required check fails, or a tracked interface is down. */
    LINK_DRAINED_AND_FAILING,
};

/* Returns the nodes that the configuration lets take the VIP. That is none if all of them are drained. */
uint64_t last_resort_find_nodes(const struct table *table, const struct vip *vip, uint64_t drained);

/* Returns whether the configuration lets the node hold the VIP, apart from drains. */
bool last_resort_allows_node(const struct table *table, const struct vip *vip, int node);

/* Returns the VIP's checks with `all-failed: release`. A node that fails one of them is no last resort. */
uint64_t last_resort_get_excluding_checks(const struct table *table, const struct vip *vip);

enum link_fitness last_resort_get_fitness(const struct table *table, const struct vip *vip, int node,
                                          uint64_t drained, bool can_serve);

#endif
