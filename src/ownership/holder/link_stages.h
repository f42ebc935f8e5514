#ifndef VIPD_OWNERSHIP_HOLDER_LINK_STAGES_H
#define VIPD_OWNERSHIP_HOLDER_LINK_STAGES_H

/* Changes the record of a stateless VIP, which is its struct link_watch. In all functions, `vip` is the slot
 * of a VIP. */

#include "ownership/core_state.h"

#define LINK_WATCH_INTERVAL_NS (800 * MS) /* between two probes of a VIP that has a holder */

struct link_watch *link_get_watch(struct core *core, unsigned vip);

/* Returns the VIP by which the nodes are ranked, so that all VIPs of a group have the same order. */
const struct vip *link_get_ranking_vip(const struct core *core, unsigned vip);

void link_enter_stage(struct core *core, unsigned vip, enum link_stage stage, time_ns due);

/* Enters LINK_WAITING, for as long as better nodes need to take the VIP. */
void link_wait_for_turn(struct core *core, unsigned vip, time_ns now);

/* Records that `node` is known to hold the VIP. SLOT_NONE stands for a host that is not recognised. */
void link_record_holder(struct core *core, unsigned vip, int node, time_ns now);

#endif
