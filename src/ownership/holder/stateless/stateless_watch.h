#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_WATCH_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_WATCH_H

/* While heartbeats may be rare, one first successor of each owner watches that owner's kernel, and tells the
 * other voters when it falls silent (docs/design/stateless.md#the-watch). This module chooses the owners that
 * this node watches, and keeps the results. echo_schedule.h has the requests. */

#include "ownership/core_state.h"

/* Records that the order of succession may have changed. Heartbeats are then brisk for a while. */
void link_watch_record_change(struct core *core, time_ns now);

/* Chooses the watched owners again if that is due, and returns a change as ACT_WATCH. */
void link_watch_step(struct core *core, time_ns now, struct actions *actions);

/* Handles EV_WATCH. */
void link_watch_record_replying(struct core *core, uint64_t replying);

/* Handles a node's new heartbeat, before that is stored. */
void link_watch_record_heartbeat(struct core *core, int node, const struct heartbeat *beat);

/* Returns whether the node's kernel has stopped replying to its watcher since the node's last heartbeat. */
bool link_watch_has_lost_node(const struct core *core, int node);

/* Returns whether the watch shows that only the node's daemon is late. `node` may be SLOT_NONE. */
bool link_watch_vouches_for_node(const struct core *core, int node, time_ns now);

#endif
