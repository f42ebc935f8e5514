#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_LINK_REPEATS_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_LINK_REPEATS_H

/* While heartbeats are relaxed, an owner of stateless VIPs repeats each one to its first successors, so that
 * they hear it at the brisk interval. Nobody answers a repeat. See docs/design/stateless.md. */

#include "ownership/core_state.h"

/* Records that the order of succession may have changed. Heartbeats are then brisk for a while. */
void link_repeats_record_change(struct core *core, time_ns now);

/* Returns the nodes that get repeats of the current heartbeat. `is_relaxed` says whether it is sent, and
 * relaxed. */
uint64_t link_repeats_begin(struct core *core, bool is_relaxed, time_ns now);

/* Repeats the last heartbeat if that is due. */
void link_repeats_step(struct core *core, time_ns now, struct actions *actions);

#endif
