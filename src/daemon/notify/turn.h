#ifndef VIPD_DAEMON_NOTIFY_TURN_H
#define VIPD_DAEMON_NOTIFY_TURN_H

/* Decides when a node may send a message that other nodes have too (docs/design/notifications.md). */

#include "table/table.h"

/* Another node's last report that it is delivering a message, or has delivered it. */
struct turn_claim
{
    uint64_t number;
    uint64_t until_ms;
};

/* Returns when this node may send the message `number`, which it has had since `due_ms`. `earlier_nodes` are
 * the connected nodes that come before this one. They and `claims` are indexed by the nodes' slots. */
uint64_t turn_get_start_ms(uint64_t number, uint64_t due_ms, uint64_t earlier_nodes,
                           const struct turn_claim claims[NODES_MAX]);

/* Each earlier node that has not tried yet has this long to claim the message. */
#define TURN_MS 4000u

#endif
