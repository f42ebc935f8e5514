#ifndef VIPD_OWNERSHIP_HOLDER_STOPPED_SERVERS_H
#define VIPD_OWNERSHIP_HOLDER_STOPPED_SERVERS_H

/* Tracks this node's servers that have stopped listening, and the nodes that could serve their clients
 * (docs/design/early-moves.md). */

#include "ownership/core.h"

/* Updates this node's report after the run of a check, which an EV_HEALTH describes. */
void stopped_servers_record_run(struct core *core, const struct event *event);

/* Removes the check from this node's report. */
void stopped_servers_forget_check(struct core *core, int check);

/* Returns the other nodes that were running a moment ago, or the empty set if this node had no quorum. */
uint64_t core_get_running_peers(const struct core *core, time_ns now);

/* Returns the checks that keep the VIP from an early move to another node, as far as this node has that
 * node's heartbeats. */
uint64_t core_get_unsteady_checks(const struct core *core, int node, const struct vip *vip);

#endif
