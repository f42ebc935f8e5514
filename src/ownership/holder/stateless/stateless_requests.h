#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_REQUESTS_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_REQUESTS_H

/* Sends beacons and echo requests for the stateless VIPs. During a scan, each VIP says what it needs. One
 * beacon then serves all VIPs of a link, and one echo request all VIPs of a holder. In all functions, `vip`
 * is the slot of a VIP whose interface is up. */

#include "ownership/core_state.h"

/* Requests bids on the VIP's link: four a second if they are urgent, and otherwise at most about one. */
void link_requests_want_bid(struct core *core, unsigned vip, bool is_urgent, time_ns now);

/* Requests the answer to a bid on the link of a VIP that this node holds, if a bid has arrived there. */
void link_requests_want_answer(struct core *core, unsigned vip, time_ns now);

/* Requests bids and echo requests for a VIP without a known holder. */
void link_requests_want_holder(struct core *core, unsigned vip, time_ns now);

/* Sends the beacons that the scan has requested, and ends the echo requests that it has not. */
void link_requests_finish_scan(struct core *core, time_ns now, struct actions *actions);

/* Sends the echo requests that are due. */
void link_requests_step(struct core *core, time_ns now, struct actions *actions);

/* Records that a member has sent a bid on the link. */
void link_requests_record_bid(struct core *core, const struct link *link);

/* Records that a member has shown on the link that it serves, which counts for the leader until `until`. */
void link_requests_record_answer(struct core *core, int node, time_ns until);

/* Handles EV_ECHO. */
void link_requests_record_echo(struct core *core, const struct event *event);

/* Returns since when both a bid and the echo requests for the VIP have been unanswered, or NEVER. */
time_ns link_requests_get_silence(struct core *core, unsigned vip);

/* Returns whether the echo requests for the VIP's last holder are unanswered. */
bool link_requests_is_holder_silent(const struct core *core, unsigned vip);

/* Returns how long requests must be unanswered to count as silence. */
time_ns link_requests_get_round(const struct core *core);

#endif
