#ifndef VIPD_OWNERSHIP_HOLDER_SUCCESSOR_H
#define VIPD_OWNERSHIP_HOLDER_SUCCESSOR_H

/* The kernel silences a holder whose daemon hangs, so that another node can take over. That is no use for a
 * stateless VIP that no other node could take (docs/design/last-holder.md). */

#include "ownership/core.h"

/* Returns whether one of the nodes in the set `running` could take the VIP over. */
bool successor_exists(const struct table *table, const struct vip *vip, uint64_t running);

/* Handles EV_FOREIGN. A member that probes or claims a VIP is running. */
void successor_record_frame(struct core *core, const struct event *event);

/* Finds the VIPs without a successor, and returns ACT_SUCCESSORS if they have changed. */
void successor_step(struct core *core, time_ns now, struct actions *actions);

#endif
