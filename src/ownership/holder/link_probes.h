#ifndef VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H
#define VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H

/* Sends all probes for the holders of stateless VIPs, and keeps them within their share of the ARP budget
 * (docs/design/stateless.md). A round is a series of frames for some of one holder's VIPs. It starts only
 * when the budget has room for all its frames, so no frame waits. The first answer ends it. */

#include "ownership/core_state.h"

#define LINK_EARLY_INTERVAL_MS 3
#define LINK_EARLY_ROUND_MS ((PROBES_N + 1) * LINK_EARLY_INTERVAL_MS)

/* Returns whether a round of that purpose may start now. */
bool link_probes_has_room(const struct core *core, enum round_purpose purpose, time_ns now);

/* Returns whether a round may start that need not keep to the budget. */
bool link_probes_has_free_round(const struct core *core);

/* Starts a round, of which the caller has set the purpose and the samples. */
void link_probes_start(struct core *core, const struct probe_round *round, time_ns now,
                       struct actions *actions);

/* Sends the frames that are due. */
void link_probes_step(struct core *core, time_ns now, struct actions *actions);

/* Removes a round whose frames have all gone unanswered. Returns false if there is none. */
bool link_probes_take_silent_round(struct core *core, time_ns now, struct probe_round *ret);

/* Removes a round that has sent a frame for the VIP, for which a host has answered. Returns false if there is
 * none. */
bool link_probes_take_answered_round(struct core *core, unsigned vip, struct probe_round *ret);

/* Handles EV_PROBE. A round with a frame that could not be sent is no evidence. */
void link_probes_handle_result(struct core *core, const struct event *event);

/* Ends the rounds for the VIP without a result, except those of an early failover. */
void link_probes_cancel_for_vip(struct core *core, unsigned vip);

/* Ends the rounds of the early failover from `owner` without a result. */
void link_probes_cancel_for_owner(struct core *core, int owner);

#endif
