#ifndef VIPD_OWNERSHIP_HOLDER_LINK_CLAIMS_H
#define VIPD_OWNERSHIP_HOLDER_LINK_CLAIMS_H

/* Settles which of two hosts keeps a stateless VIP (rule S3, and docs/design/stateless.md). Nodes that hear
 * each other do so by their heartbeats, and all other hosts by ARP. In all functions, `vip` is the slot of a
 * VIP. */

#include "ownership/holder/link_watcher.h"

/* Returns whether these rules settle the frame, so that it is no address conflict. */
bool link_claims_settles_frame(const struct core *core, const struct link_frame *frame);

/* Defends a stateless VIP against the frame's sender, or gives way to it. A node also gives way to a fitter
 * one that only probes for the VIP. */
void link_claims_handle_frame(struct core *core, const struct link_frame *frame, struct actions *actions);

/* Gives way to a node whose heartbeats say that it holds the VIP too, if that node wins. Announces the VIP
 * again after a conflict that this node has won. */
void link_claims_step_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Returns the fitter member to which this node, as the VIP's leased owner, leaves the VIP, or SLOT_NONE. */
int link_claims_find_stand_in(const struct core *core, unsigned vip, time_ns now);

/* Has the VIP announced again at that time, if this node then still holds it. */
void link_claims_schedule_announcement(struct core *core, unsigned vip, time_ns at);

#endif
