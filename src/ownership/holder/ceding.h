#ifndef VIPD_OWNERSHIP_HOLDER_CEDING_H
#define VIPD_OWNERSHIP_HOLDER_CEDING_H

/* An owner that cannot serve a stateless VIP cedes it to a node to which the leader cannot move it, and that
 * probes for the VIP or holds it. Only a node that can serve does either (docs/design/stateless.md). */

#include "ownership/core_state.h"

/* Records that `member`, which may be SLOT_NONE, has probed for the VIP or claimed it. Returns whether this
 * node cedes the VIP. */
bool ceding_record_bid(struct core *core, unsigned vip, int member, time_ns now);

/* Takes back the VIPs that this node can serve again, or that no node has bid for lately. */
void ceding_step(struct core *core, time_ns now, struct actions *actions);

/* Returns whether this node owns the VIP, but leaves it to another node. */
bool ceding_blocks_vip(const struct core *core, unsigned vip);

#endif
