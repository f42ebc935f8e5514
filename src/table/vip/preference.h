#ifndef VIPD_TABLE_VIP_PREFERENCE_H
#define VIPD_TABLE_VIP_PREFERENCE_H

/* Says how much a VIP prefers a node. The planner and the order of succession of stateless VIPs both rank the
 * nodes by the greatest preference of the VIPs that move together, less the penalty of their checks. */

#include "table/table.h"

/* Returns the group's preference for the node if the VIP's group has any, and otherwise the VIP's own. */
uint16_t preference_get_weight(const struct table *table, const struct vip *vip, int node);

/* Returns the sum of the weights of those checks in the set that fail on the node. */
int32_t preference_get_penalty(const struct table *table, uint64_t checks, int node);

#endif
