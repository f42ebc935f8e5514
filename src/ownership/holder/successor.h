#ifndef VIPD_OWNERSHIP_HOLDER_SUCCESSOR_H
#define VIPD_OWNERSHIP_HOLDER_SUCCESSOR_H

/* The kernel silences a holder whose daemon hangs, so that another node can take over. That is no use for a
 * stateless VIP that no other node could take (docs/design/last-holder.md). */

#include "ownership/core.h"

/* Returns whether one of the nodes in the set `running` could take the VIP over. */
bool successor_exists(const struct table *table, const struct vip *vip, uint64_t running);

/* Records that `member` has probed or claimed a VIP, and so is running. It may be SLOT_NONE. */
void successor_record_frame(struct core *core, int member, time_ns now);

/* Returns whether a frame of any member has been recorded in the last few seconds. */
bool successor_has_seen_any_member(const struct core *core, time_ns now);

/* Finds the VIPs without a successor, and returns ACT_SUCCESSORS if they have changed. */
void successor_step(struct core *core, time_ns now, struct actions *actions);

#endif
