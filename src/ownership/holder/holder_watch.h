#ifndef VIPD_OWNERSHIP_HOLDER_HOLDER_WATCH_H
#define VIPD_OWNERSHIP_HOLDER_HOLDER_WATCH_H

/* Finds out whether a holder that is not heard still has its stateless VIPs. A few VIPs stand for all that
 * the holder has on their link, and none of them is free while the holder answers for one of these samples
 * (docs/design/stateless.md). */

#include "ownership/core_state.h"

/* Starts the rounds of probes that are due, as far as the budget allows. */
void holder_watch_start_rounds(struct core *core, time_ns now, struct actions *actions);

/* Draws the conclusions from a round without an answer. */
void holder_watch_handle_silence(struct core *core, const struct probe_round *round, time_ns now);

/* Draws the conclusions for other VIPs from the answer of `member` for the VIP in the slot `answered`.
 * `member` may be SLOT_NONE. The record of that VIP must not have been changed yet. */
void holder_watch_handle_answer(struct core *core, const struct probe_round *round, unsigned answered,
                                int member, time_ns now);

/* Postpones the probes for second holders, because the announcements of a VIP that this node has just taken
 * are more urgent. They also make a second holder react. */
void holder_watch_record_taken_vip(struct core *core, time_ns now);

#endif
