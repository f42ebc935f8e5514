#ifndef VIPD_OWNERSHIP_LEADER_PAUSES_H
#define VIPD_OWNERSHIP_LEADER_PAUSES_H

/* Runs the clock by which the pauses of VIPs end. See docs/design/pause.md. */

#include "ownership/core.h"

/* Notes when the table's pause clock has advanced. Every node does that, because it may lead next. */
void pauses_follow_clock(struct core *core, time_ns now);

/* Returns the present reading of the pause clock, which is ahead of the table's. */
uint64_t pauses_read_clock_ms(const struct core *core, time_ns now);

/* On the leader, proposes to advance the clock if a pause is over, or the table's reading is old. Returns
 * whether it has proposed a command. */
bool pauses_propose_clock(struct core *core, time_ns now, struct actions *actions);

#endif
