#ifndef VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H
#define VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H

/* Keeps the record of each VIP, and sends all probes (docs/design/link-watcher.md). A VIP's record has one
 * running round at most. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

#define LINK_EARLY_INTERVAL_MS 3
#define LINK_EARLY_ROUND_MS ((PROBES_N + 1) * LINK_EARLY_INTERVAL_MS)

const struct link_record *link_probes_get_record(const struct core *core, unsigned vip);

/* Handles EV_PROBE. Returns whether it ends the round of the VIP's owner. A round for stateless VIPs goes on,
 * but is no evidence if a frame could not be sent. */
bool link_probes_handle_result(struct core *core, const struct event *event);

/* ---------------------------------------------------------------- The rounds of a VIP's owner */

/* Starts a round, which replaces any other one. The daemon spaces its frames, and reports its end. */
void link_probes_start_as_owner(struct core *core, unsigned vip, enum round_purpose purpose,
                                uint32_t interval_ms, time_ns now, struct actions *actions);

/* Ends the owner's round without a result, if one is running. */
void link_probes_stop(struct core *core, unsigned vip);

/* Does the same, and makes the next round due at that time. 0 stands for any time. */
void link_probes_schedule(struct core *core, unsigned vip, time_ns at);

/* Ends the owner's round, and records that the address is free. */
void link_probes_record_silence(struct core *core, unsigned vip, time_ns now);

/* Forgets that the address was free. */
void link_probes_forget_silence(struct core *core, unsigned vip);

/* ---------------------------------------------------------------- The rounds for stateless VIPs */

/* These rounds keep to their share of the ARP budget (docs/design/stateless.md). One starts only when the
 * budget has room for all its frames, so no frame waits. The first answer ends it. */

/* Returns the running round with that index, which is less than `core->probes.n_rounds`. */
const struct probe_round *link_probes_get_round(const struct core *core, unsigned index);

/* Returns whether the VIP has a round that one of this purpose must not replace. */
bool link_probes_is_busy(const struct core *core, unsigned vip, enum round_purpose purpose);

/* Records that another host has claimed the VIP. */
void link_probes_record_claim(struct core *core, unsigned vip, time_ns now);

/* Returns whether a round of that purpose may start now. */
bool link_probes_has_room(const struct core *core, enum round_purpose purpose, time_ns now);

/* Counts a frame that answers a claim at once. Returns false if `announce.rate` leaves no room for it. */
bool link_probes_charge_defence(struct core *core, time_ns now);

/* Returns whether a round may start that need not keep to the budget. */
bool link_probes_has_free_round(const struct core *core);

/* Starts a round, of which the caller has set the purpose and the samples. It replaces the round of its first
 * sample. */
void link_probes_start(struct core *core, const struct probe_round *round, time_ns now,
                       struct actions *actions);

/* Sends the frames that are due. */
void link_probes_step(struct core *core, time_ns now, struct actions *actions);

/* Removes a round whose frames have all gone unanswered. Returns false if there is none. */
bool link_probes_take_silent_round(struct core *core, time_ns now, struct probe_round *ret);

/* Removes a round that has sent a frame for the VIP, for which a host has answered. Returns false if there is
 * none. */
bool link_probes_take_answered_round(struct core *core, unsigned vip, struct probe_round *ret);

/* Ends the rounds for the VIP without a result, except those of an early failover. */
void link_probes_cancel_for_vip(struct core *core, unsigned vip);

/* Ends the rounds of the early failover from `owner` without a result. */
void link_probes_cancel_for_owner(struct core *core, int owner);

#endif
