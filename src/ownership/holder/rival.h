#ifndef VIPD_OWNERSHIP_HOLDER_RIVAL_H
#define VIPD_OWNERSHIP_HOLDER_RIVAL_H

/* A returning node (roll_call.h) probes every VIP first (rule N8). Any host that replies then is a rival,
 * which may have taken over, unless it is a member that has responded in this node's branch.
 * address_conflict.c requests the probes. In all functions, `vip` is the slot of a VIP. */

#include "ownership/holder/link_watcher.h"

/* Returns how long a returning node probes a VIP. */
uint32_t rival_get_probe_ms(const struct timing *timing);

/* Returns whether the VIP must be probed before it is added now. */
bool rival_needs_probe(const struct core *core, unsigned vip, time_ns now);

/* Returns whether a rival answers for the VIP, or this node is returning and has not probed it yet. */
bool rival_may_have_vip(const struct core *core, unsigned vip);

/* Returns whether this node is returning, and has yet to probe the address that it has adopted. */
bool rival_delays_adopted_vip(const struct core *core, unsigned vip);

/* Returns whether this node is returning, has probed the VIP without a reply, and does not have the address
 * yet. Its kernel then answers no probe, so a rival that starts now would find the VIP free too. */
bool rival_is_vip_being_taken(const struct core *core, unsigned vip);

/* Returns whether the sender of this probe may be a rival, and this node has already asked its kernel for the
 * address. It cannot withdraw that request, so it must show the rival that the VIP is taken. */
bool rival_must_answer_probe(const struct core *core, const struct link_frame *frame);

/* Returns whether this node looks for a rival, so that the frame is no ordinary claim. */
bool rival_judges_frame(const struct core *core, const struct link_frame *frame);

/* Applies rule N8 to such a frame. */
void rival_record_claim(struct core *core, const struct link_frame *frame, struct actions *actions);

/* Notes a frame of any meaning, which may show that an absent member is on the link. */
void rival_note_frame(struct core *core, const struct link_frame *frame);

/* Handles a probe that has got no reply. Returns whether a switch may have dropped it, and schedules the next
 * one in that case. */
bool rival_repeat_doubtful_probe(struct core *core, unsigned vip, time_ns now);

/* Returns whether a conflict with a rival outlasts a probe that has got no reply. */
bool rival_may_be_pausing(const struct conflict_watch *watch, time_ns now);

/* Returns whether this node owns the VIP, and leaves it to a rival. */
bool rival_has_vip(const struct core *core, unsigned vip);

/* Ends such a conflict. A node that is still returning probes the VIP once more before it takes it. */
void rival_forget(struct core *core, unsigned vip, struct actions *actions);

/* Lets the running or the next probe end each conflict with a rival, because another branch has just lost. */
void rival_expect_release(struct core *core, time_ns now);

/* Ends the search for a rival once this node is confirmed, or the rival has joined its branch. */
void rival_forget_if_due(struct core *core, unsigned vip, struct actions *actions);

#endif
