#ifndef VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H
#define VIPD_OWNERSHIP_HOLDER_LINK_PROBES_H

/* Keeps the record of each VIP, and sends the probes of its owner (docs/design/link-watcher.md). A VIP's
 * record has one running round at most. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

const struct link_record *link_probes_get_record(const struct core *core, unsigned vip);

/* Handles EV_PROBE. Returns whether it ends the running round. */
bool link_probes_handle_result(struct core *core, const struct event *event);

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

#endif
