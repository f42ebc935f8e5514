#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SCAN_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SCAN_H

/* Gathers the facts about each stateless VIP, lets stateless_rule.h decide, and carries the decision out. In
 * all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

void link_scan_vips(struct core *core, time_ns now, struct actions *actions);

/* Puts the VIP into a stage, and keeps the summaries in `core->link` up to date. */
void link_scan_enter_stage(struct core *core, unsigned vip, enum link_stage stage, time_ns now);

/* Returns the fitter member to which this node, as the VIP's leased owner, leaves the VIP, or SLOT_NONE. */
int link_scan_find_stand_in(const struct core *core, unsigned vip, time_ns now);

#endif
