#ifndef VIPD_OWNERSHIP_HOLDER_LINK_CLAIMS_H
#define VIPD_OWNERSHIP_HOLDER_LINK_CLAIMS_H

/* Settles which of two hosts keeps a stateless VIP (rule S3, and docs/design/stateless.md). Nodes that hear
 * each other do so by their heartbeats, and all other hosts by ARP. In all functions, `vip` is the slot of a
 * VIP. */

#include "ownership/core_state.h"

/* Handles EV_FOREIGN. Returns whether the claim is settled, so that it is no address conflict. */
bool link_claims_handle_claim(struct core *core, unsigned vip, const struct event *event,
                              struct actions *actions);

/* Handles an EV_FOREIGN that is only a probe. A node gives way to a fitter one that probes for the VIP. */
void link_claims_handle_probe(struct core *core, unsigned vip, const struct event *event,
                              struct actions *actions);

/* Gives way to a node whose heartbeats say that it holds the VIP too, if that node wins. Announces the VIP
 * again after a conflict that this node has won. */
void link_claims_step_vip(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Has the VIP announced again at that time, if this node then still holds it. */
void link_claims_schedule_announcement(struct core *core, unsigned vip, time_ns at);

#endif
