#ifndef VIPD_OWNERSHIP_VIEW_CONDITIONS_H
#define VIPD_OWNERSHIP_VIEW_CONDITIONS_H

/* Lists the current conditions (table/condition.h) of nodes. The lists are complete only on the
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

#endif
