#ifndef VIPD_OWNERSHIP_HOLDER_LINK_REPORTS_H
#define VIPD_OWNERSHIP_HOLDER_LINK_REPORTS_H

/* Heartbeats say which stateless VIPs a node holds, and which it cannot serve. A node that is heard is
 * believed, and needs no probe (docs/design/stateless.md). In all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"
#include "ownership/holder/link_candidates.h"

/* Updates what this node knows about its own fitness. */
void link_reports_step(struct core *core, time_ns now, struct actions *actions);

/* Writes this node's report to a heartbeat. */
void link_reports_fill_heartbeat(const struct core *core, struct heartbeat *beat, time_ns now);

/* Notes another node's heartbeat, before it replaces the previous one. */
void link_reports_note_heartbeat(struct core *core, int node, const struct heartbeat *beat, time_ns now);

/* Returns whether the last report of `node` is complete and recent. `node` may be SLOT_NONE. */
bool link_reports_is_believed(const struct core *core, int node, time_ns now);

/* Returns whether `node` is believed, and holds the VIP. */
bool link_reports_holds_vip(const struct core *core, int node, unsigned vip, time_ns now);

/* Returns the nodes that hold any VIP by the link's decision, as far as this node hears them. */
uint64_t link_reports_find_link_holders(const struct core *core, time_ns now);

/* Returns one word of the set of VIPs that `node` holds by the link's decision. Unless the node's report is
 * complete, the result also has the slots that are equal to those modulo 64. */
uint64_t link_reports_get_holdings(const struct core *core, int node, unsigned word, time_ns now);

/* Returns whether another node's heartbeats say that it holds the VIP by the link's decision. */
bool link_reports_is_held_elsewhere(const struct core *core, unsigned vip, time_ns now);

/* Returns the fitness of this node, or that of another node by its last report. */
enum link_fitness link_reports_get_fitness(const struct core *core, int node, unsigned vip);

/* Returns the fittest other node that is believed to hold the VIP, or SLOT_NONE. */
int link_reports_find_holder(const struct core *core, unsigned vip, time_ns now);

/* Returns whether `node`, which is believed to hold the VIP, keeps it if this node holds it by the link's
 * decision. Both nodes come to the same result, even if their tables differ. */
bool link_reports_does_node_win(const struct core *core, int node, unsigned vip, time_ns now);

/* Returns whether the believed `node` receives this node's heartbeats, as far as it says. */
bool link_reports_is_heard_by(const struct core *core, int node);

/* Returns whether the VIP's owner has a lease, but lacks the VIP or is less fit than this node, and the
 * leader cannot be expected to mend that. */
bool link_reports_is_vip_neglected(const struct core *core, unsigned vip, time_ns now);

/* Returns whether the reports may make some VIP neglected, or show a second holder. */
bool link_reports_need_scan(const struct core *core, time_ns now);

#endif
