#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_REPORTS_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_REPORTS_H

/* A report says which stateless VIPs a node holds, and which it cannot serve. This module writes this node's
 * report, and keeps those that heartbeats bring. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

/* Updates this node's fitness, and the set of nodes whose heartbeats are overdue. */
void link_reports_step(struct core *core, time_ns now, struct actions *actions);

/* Writes one page of this node's report. */
void link_reports_fill(const struct core *core, unsigned page, time_ns now, struct stateless_report *ret);

/* Adds the next page, and all else that concerns stateless VIPs, to a heartbeat. */
void link_reports_fill_heartbeat(const struct core *core, struct heartbeat *beat, time_ns now);

/* Stores the report in another node's heartbeat. */
void link_reports_record_heartbeat(struct core *core, int node, const struct heartbeat *beat);

/* Returns whether a set in the report's page has the VIP, which must be on that page. */
bool link_reports_has_slot(const struct slot_set *set, unsigned vip);

/* Returns the time after which heartbeats with that interval are overdue. */
time_ns link_reports_get_patience(time_ns interval);

/* Returns whether the heartbeats of `node` arrive, and have a report. `node` may be SLOT_NONE. */
bool link_reports_is_heard(const struct core *core, int node);

/* Returns whether `node` receives this node's heartbeats, as far as it says. */
bool link_reports_is_heard_by(const struct core *core, int node);

/* Returns whether the last heartbeats of `node` have listed the VIP as held, however old they are. */
bool link_reports_lists_vip(const struct core *core, int node, unsigned vip);

/* Returns the nodes that hold any VIP by the link's decision, as far as this node hears them. */
uint64_t link_reports_find_link_holders(const struct core *core, time_ns now);

/* Returns one word of the set of VIPs that `node` holds by the link's decision. */
uint64_t link_reports_get_holdings(const struct core *core, int node, unsigned word, time_ns now);

/* Returns the fitness of a node that reports these two facts about itself. */
enum link_fitness link_reports_to_fitness(const struct core *core, int node, unsigned vip, bool is_drained,
                                          bool is_unfit);

/* Returns the fitness of this node or another one. A node that is not heard counts as able to serve. */
enum link_fitness link_reports_get_fitness(const struct core *core, int node, unsigned vip);

/* Returns the rank of this node, or of one that is heard. */
struct link_rank link_reports_get_rank(const struct core *core, int node, unsigned vip, time_ns now);

/* Returns whether all of the checks in the set pass on this node for the VIP. */
bool link_reports_passes_checks(const struct core *core, unsigned vip, uint64_t checks);

#endif
