#ifndef VIPD_OWNERSHIP_LEASE_RELEASED_H
#define VIPD_OWNERSHIP_LEASE_RELEASED_H

/* What this node knows about the VIPs that each node has released (rule N2; docs/design/release.md). */

#include "ownership/core_state.h"

/* Returns the log index up to which `node` has carried out the moves that took the VIP in `slot` from it. */
uint64_t released_get_index(const struct core *core, int node, unsigned slot);

/* Returns the node's last report with exceptions. It is empty once the node's plain index has reached it. */
const struct release_set *released_get_partial(const struct core *core, int node);

/* Returns whether the report lists the VIP in `slot` as an exception. */
bool released_has_exception(const struct release_set *report, unsigned slot);

/* Adds an exception to a report. Returns false if the list is full; the report must then be discarded. */
[[nodiscard]] bool released_add_exception(struct release_set *report, unsigned slot);

/* Records a report of `node` itself. No report takes back a release that is already known. */
void released_record(struct core *core, int node, const struct release_set *report);

/* Records the reports that `voter` relays in its answer, as far as they can be trusted. */
void released_record_relayed(struct core *core, int voter, const struct answer *answer, time_ns now);

/* Adds the reports for which the node `to` is waiting to an answer for that node. */
void released_fill_answer(const struct core *core, int to, struct answer *answer);

/* Returns whether the voter that sent `heartbeat` needs relayed reports. Every node sends its own reports to
 * all voters, so a voter needs them only while it waits for a VIP or does not hear a previous owner. */
bool released_voter_needs_relay(const struct core *core, const struct heartbeat *heartbeat);

/* Returns the set of nodes that have yet to release a VIP of this node. */
uint64_t released_get_awaited_nodes(const struct core *core);

#endif
