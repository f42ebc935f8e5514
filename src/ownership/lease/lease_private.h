#ifndef VIPD_OWNERSHIP_LEASE_LEASE_PRIVATE_H
#define VIPD_OWNERSHIP_LEASE_LEASE_PRIVATE_H

/* Leases, promises, and what this node has heard from the others. Only ownership/ uses these functions. */

#include "base/rule.h"
#include "ownership/actions.h"
#include "ownership/core_state.h"

/* ---------------------------------------------------------------- delay.c */

void delay_record_loop_lag(struct core *core, time_ns late);
void delay_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat);
/* Records a voter's reply to this process's heartbeat `seq`, whether it is an ack or not. The voter has
 * kept it back for the time `kept`. */
void delay_record_reply(struct core *core, int voter, uint64_t seq, time_ns kept, uint32_t silence_ms);
/* Returns the `silence_ms` for a reply to the node. */
uint32_t delay_get_silence_ms(const struct core *core, int node, time_ns now);
/* Returns how much longer than usual this node waits for replies. The result is 0 with a fixed timing,
 * which an administrator has chosen to suit the network. */
time_ns delay_get_reply_wait(const struct core *core);
void delay_fill_heartbeat(const struct core *core, struct heartbeat *beat);

/* ---------------------------------------------------------------- disk.c */

void disk_note(struct core *core, time_ns writing_since, time_ns now, struct actions *actions);
bool disk_late(const struct core *core, int node, time_ns now); /* it leads nobody and is given nothing */
/* Returns whether the node's disk is so much better than the leader's that an election is worth its syncs. */
bool disk_good(const struct core *core, int node, int leader, time_ns now);
bool disk_replaces(const struct core *core, int leader, time_ns now, struct actions *actions); /* elect another one */
bool disk_dead(const struct core *core, int node, time_ns now); /* it is to hold nothing */
uint32_t disk_writing_ms(const struct core *core, time_ns now); /* of this node, for its heartbeat */
/* Returns whether the node's last test write has failed, or its disk is dead. Such a voter can commit nothing. */
bool disk_cannot_write(const struct core *core, int node, time_ns now);
/* Returns whether this node's disk is dead, and has been for so long that `other` would report a fault of its own disk by now. */
bool disk_hangs_alone(const struct core *core, int other, time_ns now);
/* Returns whether this node or a voter is writing, so that an entry may be about to be applied. */
bool disk_any_voter_writes(const struct core *core, time_ns now);
/* Returns whether the node's disk may be the reason why it has not applied an entry of the time `since`. */
bool disk_excuses(const struct core *core, int node, time_ns since, time_ns now);

/* ---------------------------------------------------------------- lease.c */

bool lease_is_admitted(const struct core *core); /* this node is, by its own table */
void lease_answer(struct core *core, const struct answer *answer, time_ns now);
void lease_ack(struct core *core, int voter, const struct ack *ack, time_ns now);
/* Returns the latest of the times that a majority of the table's voters reaches, or 0 if there is none (rule N1). */
time_ns lease_get_time_of_majority(const struct core *core, const time_ns at[NODES_MAX]);
void lease_update(struct core *core);
void lease_return_promises(struct core *core, uint32_t n_leased_vips, time_ns now);
/* Records when this node sent its newest heartbeat. A voter acks that heartbeat itself. */
void lease_record_sent_heartbeat(struct core *core, time_ns now);
/* Keeps the packet fence closed until a majority has acked a heartbeat that was sent after `at` (N6). */
void lease_require_ack_after(struct core *core, time_ns at);
/* Records a claim that may come from a member. Even in a pair, only a majority can then reopen the fence. */
void lease_record_claim_by_member(struct core *core);

/* ---------------------------------------------------------------- pace.c */

/* The timing, and what holds while it changes */
time_ns core_suspect(const struct core *core);
time_ns core_interval(const struct core *core); /* from one own heartbeat to the next */
time_ns core_promise(const struct core *core);
time_ns core_lease(const struct core *core); /* N1's `lease`, of a clock that is not slewed */
time_ns pace_get_suspect_timeout(const struct core *core, int node);  /* of that node, which may rest, or have yet to learn of a change */
time_ns pace_get_promise_length(const struct core *core, int node, time_ns now); /* V1: to that node */
time_ns pace_lease_for_promise(const struct core *core, time_ns promise); /* that such an ack is good for */
time_ns pace_get_longest_promise(const struct core *core); /* promise that may still run, of this node or another one (V2) */
time_ns pace_get_longest_lease(const struct core *core); /* that an earlier run of this node may have had (N4, V4) */
time_ns pace_get_release_timeout(const struct core *core, int node, time_ns now); /* L1: that a node has for it; a hook may have begun before the change */
time_ns pace_get_longest_base_promise(const struct core *core);
/* Returns the heartbeat timeout that the node has requested, within the bounds of the timing. */
time_ns pace_get_granted_timeout(const struct core *core, int node);
/* Returns by how much that timeout is longer than the timing's, or 0. */
time_ns pace_get_extra_time(const struct core *core, int node);
/* Returns whether that timeout is shorter than the timing's. */
bool pace_has_short_lease(const struct core *core, int node);
void pace_table_changed(struct core *core, time_ns now);
/* Decides whether heartbeats may be relaxed. The VIPs that can fail over early must be known by then. */
void pace_update_relaxing(struct core *core, time_ns now);
/* Keeps this node's heartbeats brisk for the next two seconds. */
void pace_postpone_relaxing(struct core *core, time_ns now);
/* Returns whether this node's heartbeats have the relaxed interval, instead of the timing's brisk one. */
bool pace_is_relaxed(const struct core *core);
/* Returns whether they have the slow interval, which is longer still. */
bool pace_is_slow(const struct core *core);
/* Records whether a voter's ack says that it watches this node's kernel. */
void pace_record_watcher(struct core *core, int voter, bool is_watching, time_ns now);
/* Returns the longest interval of this node's heartbeats for which acks may still arrive. */
time_ns pace_get_recent_interval(const struct core *core);
/* Returns the interval that the node's last heartbeat has announced. */
time_ns pace_get_interval_of_node(const struct core *core, int node);
time_ns pace_get_brisk_interval(const struct core *core);
/* Returns the interval that another node may use unless it announces the slow one, even if this node does not. */
time_ns pace_get_longest_interval(const struct core *core);
/* Returns whether the interval has just changed, so that a longer gap between heartbeats is no delay. */
bool pace_may_intervals_differ(const struct core *core, time_ns now);

/* ---------------------------------------------------------------- pair_lease.c */

/* Returns the slot of the pair's other voter. Returns SLOT_NONE if no takeover terms are set, or if this node
 * does not vote. */
int pair_get_peer(const struct core *core);
/* Returns the length of the lease that a reply of the gateway supports now. */
time_ns pair_get_gateway_lease_length(const struct core *core);
/* Returns whether this node's own ack is enough for a lease, now or after the wait that follows a pause. */
bool pair_may_continue_alone(const struct core *core, time_ns now);
/* Returns the time until which a node of a pair has a lease without the other node's acks, or 0 (rule P1). */
time_ns pair_get_continued_lease_end(const struct core *core);
/* These functions record that both voters support this node's lease, and that it is about to ack itself. */
void pair_record_majority_lease(struct core *core);
void pair_record_own_ack(struct core *core, time_ns now);
/* Returns whether this node may ack the heartbeat. A node of a pair that has taken over sends no acks until
 * the other node has applied the takeover (rule P4). */
bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat);
uint64_t pair_get_own_takeover_number(const struct core *core);
/* Returns whether this process has resigned under the pair's current terms (rule P6). */
bool pair_has_resigned(const struct core *core);
/* Returns the `resigned_number` for an answer. */
uint64_t pair_get_reported_resignation(const struct core *core, time_ns now);

/* ---------------------------------------------------------------- peer.c */

/* Whether a majority of the voters, this node among them if it is one, was heard within `suspect`. */
bool core_hears_majority(const struct core *core, time_ns now);
bool core_silent(const struct core *core, int node, time_ns now); /* not heard for `suspect` */
/* Returns what is left of the lease of another node, by its last heartbeat. */
uint32_t core_get_peer_lease_ms(const struct core *core, int node, time_ns now);
/* By its own word the voter hears no majority of the voters: as a leader it can commit nothing, nor keep a lease. */
bool core_peer_misses_majority(const struct core *core, int node);
/* When a node that says that it has been served by nobody for `suspect` is believed: by then it would have heard this node. NEVER: it is
 * served. */
time_ns core_get_no_acks_deadline(const struct core *core, int node);
/* When it is given up: it has returned the promises, and who hears asks for new ones within a round trip. NEVER: it has not. */
time_ns core_get_give_up_deadline(const struct core *core, int node);
/* When the promises of some majority of the voters to fenced `node` have run out (V3, L2, N2); NEVER = not known yet. */
time_ns core_get_promise_expiry(const struct core *core, int node);
/* Whether the last move of the VIP is settled as far as this node knows (N2, L3). */
bool core_previous_owner_has_released(const struct core *core, int vip, time_ns now);
/* Returns whether a node that reports `held` and `lacks` has the VIP that the move `moved` gave it. */
bool core_holds(uint64_t held, const struct lacks *lacks, int vip, uint64_t moved);

/* ---------------------------------------------------------------- replies.c */

/* Notes which voters this node cannot reach. */
void replies_update(struct core *core, uint64_t unconnected, time_ns now);

/* ---------------------------------------------------------------- restart.c */

/* Returns whether the node's last heartbeat announces a restart. */
bool restart_is_announced(const struct core *core, int node);
/* Restarts the heartbeat timeout of a node on which a new process has connected. */
void restart_note_new_process(struct core *core, int node, time_ns now);
/* Starts or ends the node's grace period. */
void restart_note_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now);
/* Returns how long the node may be silent after its last heartbeat because of an announced restart, or 0. */
time_ns restart_get_grace_period(const struct core *core, int node);
/* Returns whether voters may grant the lease for a restart without a log entry. */
bool restart_fits_ceiling(const struct core *core);
/* Returns whether a restart of the node needs a longer lease, for itself or for nodes that depend on its acks. */
bool restart_needs_longer_lease(const struct core *core, int node, time_ns now);

/* ---------------------------------------------------------------- slew.c */

void slew_note(struct core *core, const struct slew *seen, time_ns now, struct actions *actions);
uint32_t slew_slow_ppm(const struct core *core); /* the worst of the last two promises */
uint32_t slew_fast_ppm(const struct core *core);
bool slew_is_unfit(uint32_t slow_ppm, uint32_t fast_ppm);
bool slew_unfit(const struct core *core);     /* the clock measures nothing that others could rely on */
time_ns slew_lease(const struct core *core);  /* N1's `lease`; 0 = none */
time_ns slew_shorten(const struct core *core, time_ns lease); /* a lease on this clock; 0 = none */
time_ns slew_wait(const struct core *core);   /* by how much every promise lasts longer on this clock (V1, V3, L2, N2) */
time_ns slew_true(const struct core *core, time_ns own); /* what is at least left of `own` on any steady clock (V3) */

/* ---------------------------------------------------------------- voter.c */

/* Assumes that the previous process has promised the ceiling to each node that it can have known (V2). */
void voter_assume_requested_promises(struct core *core);
void voter_table_changed(struct core *core, time_ns now, struct actions *actions);
/* V1, also for this node's own heartbeat. Returns the lease that the ack is good for; 0: there is none. */
time_ns voter_ack(struct core *core, int node, uint64_t gen, time_ns now);
/* Records for this node what heartbeats and answers tell it about the others. */
void voter_hear_self(struct core *core, uint64_t applied, time_ns now);
void voter_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now);
/* Keeps the heartbeat that this node sends, like those that it receives. */
void voter_record_own_heartbeat(struct core *core, const struct heartbeat *beat);
/* Moves the ack that this voter owes `node`, if any, into a heartbeat for that node. */
void voter_attach_owed_ack(struct core *core, int node, struct heartbeat *beat, time_ns now);
/* Takes the ack that a recorded heartbeat carries. A voter then answers the heartbeat (V1, V4). */
void voter_answer_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now, struct actions *actions);
/* Answers a heartbeat whose epoch was not accepted, if its sender is behind. */
void voter_answer_other_epoch(struct core *core, const struct heartbeat *heartbeat, struct actions *actions);

/* Returns whether `node` is this node, or has sent a heartbeat recently. */
static inline bool core_hears_node(const struct core *core, int node, time_ns now)
{
    return node == core->slot || (core->hearing[node].heard && !core_silent(core, node, now));
}

/* Returns the flag `is_returning` for this node's heartbeats and answers. A node without a lease confirms no other one, unless it is
 * certain. Otherwise two such nodes would keep each other confirmed. */
static inline bool core_reports_returning(const struct core *core)
{
    return !core->roll_call.is_certain && !(core->roll_call.is_confirmed && core->agent.running);
}

#endif
