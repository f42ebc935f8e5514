#ifndef VIPD_TABLE_VIP_BLOCKED_H
#define VIPD_TABLE_VIP_BLOCKED_H

/* A VIP is blocked on a node that knows, without trying, that it cannot start one of the VIP's units. As long
 * as the node reports that, it counts as a node on which the unit has failed. */

#include "table/table.h"

bool blocked_vips_contain(const struct blocked_vips *blocked, int slot);
bool blocked_vips_equal(const struct blocked_vips *a, const struct blocked_vips *b);

/* Returns the set of nodes on which the VIP in `slot` is blocked. */
uint64_t blocked_find_nodes(const struct table *table, int slot);

/* Removes the refusals that follow from the node's report, which is about to be replaced. */
void blocked_clear_refusals(struct table *table, int node);

/* Adds the refusals that follow from the nodes' reports. Call it after each change of the table. */
void blocked_add_refusals(struct table *table);

#endif
