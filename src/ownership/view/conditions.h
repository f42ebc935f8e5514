#ifndef VIPD_OWNERSHIP_VIEW_CONDITIONS_H
#define VIPD_OWNERSHIP_VIEW_CONDITIONS_H

/* Lists the current conditions (table/condition.h) of nodes and VIPs. The lists are complete only on the
 * leader, which receives the heartbeats of all nodes. */

#include "ownership/core.h"
#include "table/condition.h"

/* What the daemon knows about its TCP connection with a node. */
struct node_connection
{
    bool is_established;
    const char *rejection; /* why one of the two nodes rejects the other, or NULL */
};

/* Lists the conditions of a member. */
void conditions_list_for_node(const struct core *core, int node, struct node_connection connection,
                              time_ns now, struct conditions *ret);

/* Returns the first kind in the node's list that bars holding, or CONDITION_NONE. This is much faster than
 * making the list. Kinds that also bar voting come first. */
enum condition_kind conditions_find_bar(const struct core *core, int node, time_ns now);

/* Lists the conditions of a VIP on its owner. The list has one for VIEW_VIP unless the VIP is held or
 * disabled. */
void conditions_list_for_vip(const struct core *core, int vip, time_ns now, struct conditions *ret);

#endif
