#ifndef VIPD_OWNERSHIP_LEADER_MOVE_PACE_H
#define VIPD_OWNERSHIP_LEADER_MOVE_PACE_H

/* With `announce.rate`, a VIP that has moved is down until its announcement has had its turn. So planned
 * moves go one by one, at that rate (docs/design/placement.md#moving-many-vips). */

#include "ownership/core_state.h"

/* Returns whether the rest of the leader's plan is to go at the rate of the announcements. */
bool move_pace_applies_to_plan(const struct core *core);

/* Returns how many VIPs of such a plan may move now, and sets the deadline for the next one. */
uint32_t move_pace_get_portion(const struct core *core, time_ns now, struct actions *actions);

/* Records that so many VIPs of such a plan have moved. */
void move_pace_record_moves(struct core *core, uint32_t n_moves, time_ns now);

#endif
