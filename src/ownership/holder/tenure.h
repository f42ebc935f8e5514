#ifndef VIPD_OWNERSHIP_HOLDER_TENURE_H
#define VIPD_OWNERSHIP_HOLDER_TENURE_H

/*
 * A tenure is the time for which this node owns a VIP by one move. Three state machines track the obstacles
 * (table/vip/obstacle.h) during a tenure: address_conflict.c, refusal.c and attach.c. Each writes only its
 * own member of struct tenure. tenure.c starts and steps them, and reports their state to the leader.
 *
 * In all functions, `vip` is the slot of a VIP, and `n_actions` counts the step's actions on addresses.
 */

#include "ownership/core.h"

struct link_frame;

#define TENURE_RESULT_TIMEOUT_NS (2000 * MS) /* A probe's or program's result that is so late is lost. */

/* ---------------------------------------------------------------- tenure.c */

/* Starts a tenure for each VIP that has moved, and applies changed attributes to the other ones. */
void tenure_handle_table_change(struct core *core, time_ns now);

/* Continues the tenures of this node's previous daemon, once the table is up to date. */
void tenure_resume_all(struct core *core, time_ns now);

/* Handles EV_KERNEL for the VIP's address. */
void tenure_handle_kernel_result(struct core *core, unsigned vip, const struct event *event,
                                 struct actions *actions);

/* Runs the timers of all watched VIPs. */
void tenure_step(struct core *core, time_ns now, struct actions *actions);

/* Returns whether the address may be added now. If not, it starts the probe or program that is due. */
bool tenure_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                        struct actions *actions);

/* Returns whether both this node and the table know of an obstacle that excuses a missing address (rule L1).
 */
bool tenure_is_excused(const struct core *core, unsigned vip);

/* Writes the obstacles that differ from the table's to `report`. Returns whether there are any. */
bool tenure_report_obstacles(struct core *core, struct report *report);

/* ---------------------------------------------------------------- tenure_watch.c */

/* Returns whether this node owns the VIP by the move that its struct tenure is about. */
bool tenure_is_current(const struct core *core, unsigned vip);

/* Returns the obstacles that this node has found. */
struct obstacles tenure_get_obstacles(const struct core *core, unsigned vip);

/* Sets whether tenure_step() visits the VIP. */
void tenure_set_watched(struct core *core, unsigned vip, bool is_watched);

/* Has the VIP's obstacles reported, and its address reconsidered. */
void tenure_mark_changed(struct core *core, unsigned vip);

/* Requests a step at `due`. Work that is overdue waits for a lease or a link, and is polled. */
void tenure_set_deadline(time_ns due, time_ns now, struct actions *actions);

/*
 * Each of the three state machines has these functions:
 *
 * - reset() discards its state, and adopts its member of `known`.
 * - handle_table_change() applies changed attributes of the VIP.
 * - prepare_add() is its part of tenure_prepare_add().
 * - step() runs its timer, and returns whether it needs further steps.
 */

/* ---------------------------------------------------------------- address_conflict.c */

void address_conflict_reset(struct core *core, unsigned vip, const struct obstacles *known, time_ns now);
void address_conflict_handle_table_change(struct core *core, unsigned vip);
bool address_conflict_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                                  struct actions *actions);
bool address_conflict_step(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Lets the address be added without a probe, unless a conflict is known. */
void address_conflict_waive_probe(struct core *core, unsigned vip);

/* Starts the probes of adopted addresses (rival.h). Returns whether any adopted address is still waiting for
 * its result. */
bool address_conflict_probe_adopted_vips(struct core *core, time_ns now, struct actions *actions);

/* Applies rule N6 to a frame by which another host may have the address. */
void address_conflict_handle_claim(struct core *core, const struct link_frame *frame,
                                   struct actions *actions);

/* Shows a rival that probes for the VIP that this node is taking it. */
void address_conflict_answer_probe(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Closes the packet fence (N6) if a rival claims an address that this node has. The VIP is not defended. */
void address_conflict_handle_rival(struct core *core, const struct link_frame *frame);

/* Handles the EV_PROBE that has ended the owner's round. */
void address_conflict_handle_probe_end(struct core *core, const struct event *event, struct actions *actions);

/* Announces the addresses that other hosts have claimed. The packet fence must be open. */
void address_conflict_defend(struct core *core, time_ns now, struct actions *actions);

/* Returns whether another host keeps this node from holding the VIP. */
bool address_conflict_blocks_vip(const struct core *core, unsigned vip);

/* ---------------------------------------------------------------- refusal.c */

void refusal_reset(struct core *core, unsigned vip, const struct obstacles *known, time_ns now);
void refusal_handle_table_change(struct core *core, unsigned vip);
bool refusal_prepare_add(struct core *core, unsigned vip, time_ns now);
bool refusal_step(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Records that the VIP fails on this node, or updates the details. Does nothing unless this node owns it. */
void refusal_begin(struct core *core, unsigned vip, struct refusal refusal, time_ns now);

/* Ends the refusal of the given kind, if there is one. */
void refusal_end(struct core *core, unsigned vip, enum refusal_kind kind);

/* Lets the VIP try the other nodes again if it has been refused here for at least `duration`. */
void refusal_give_up_after(struct core *core, unsigned vip, time_ns duration, time_ns now);

/* Returns whether this node lacks the VIP's address because of a refusal. */
bool refusal_withholds_address(const struct core *core, unsigned vip);

/* These functions handle the kernel's reply to the addition of the address. */
void refusal_handle_address_added(struct core *core, unsigned vip);
void refusal_handle_kernel_error(struct core *core, unsigned vip, const struct event *event,
                                 struct actions *actions);

/* ---------------------------------------------------------------- attach.c */

void attach_reset(struct core *core, unsigned vip, const struct obstacles *known);
void attach_handle_table_change(struct core *core, unsigned vip, time_ns now);
bool attach_prepare_add(struct core *core, unsigned vip, unsigned *n_actions, time_ns now,
                        struct actions *actions);
bool attach_step(struct core *core, unsigned vip, time_ns now, struct actions *actions);

/* Handles EV_HOOK for an attach program. */
void attach_handle_result(struct core *core, const struct event *event);

/* These functions handle the kernel's reply to the addition of the address. Call them before refusal.c's. */
void attach_handle_address_added(struct core *core, unsigned vip, time_ns now);
void attach_handle_kernel_error(struct core *core, unsigned vip);

/* Returns whether the VIP's attach program runs, other than in a dry run. */
bool attach_is_running(const struct core *core, unsigned vip);

/* Kills the VIP's attach program, if it runs. */
void attach_stop_program(struct core *core, unsigned vip, struct actions *actions);

#endif
