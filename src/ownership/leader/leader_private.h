#ifndef VIPD_OWNERSHIP_LEADER_LEADER_PRIVATE_H
#define VIPD_OWNERSHIP_LEADER_LEADER_PRIVATE_H

/* The leader's decisions. Only ownership/ uses these functions. */

#include "ownership/standing/standing_private.h"

/* ---------------------------------------------------------------- absent_owners.c */

/* Updates which stateless VIPs a silent or fenced owner still serves. */
void absent_owners_step(struct core *core, time_ns now);
void absent_owners_forget(struct core *core);

/* ---------------------------------------------------------------- admission.c */

/* L1, L2, L4; whether something was proposed */
bool admission_fence(struct core *core, time_ns now, struct actions *actions);
bool admission_clear_or_admit(struct core *core, time_ns now, struct actions *actions);
/* Returns whether the node owns units, and this node has only just begun to wait for it (lease/voter.c). */
bool admission_has_grace_for_units(const struct core *core, int node, time_ns now);

/* ---------------------------------------------------------------- dry_run_requests.c */

/* Removes the moves that wait for a dry run from the first `n` of core->lead.moves. Returns how many are left. */
uint32_t dry_run_defer_moves(struct core *core, uint32_t n);
/* Proposes to request or cancel dry runs, as the last plan needs. Returns whether there was a proposal. */
bool dry_run_propose_steps(struct core *core, struct actions *actions);

/* ---------------------------------------------------------------- election.c */

void election_step(struct core *core, time_ns now, struct actions *actions);
void election_reached(struct core *core, const struct event *event); /* a new connection to a node */

/* ---------------------------------------------------------------- fitness.c */

/* Looks who could hold VIPs now; a leader begins */
void fitness_update_all(struct core *core, const struct plan_input *input, time_ns now);
void fitness_reset_all(struct core *core);

/* ---------------------------------------------------------------- homes.c */

/* A leader begins; it goes on; it is about to propose the first n of its moves; it leads no more */
void homes_begin(struct core *core, time_ns now);
void homes_forget(struct core *core);
void homes_step(struct core *core, time_ns now);
void homes_moves(struct core *core, uint32_t n);

/* ---------------------------------------------------------------- leader.c */

void leader_role(struct core *core, const struct event *event, struct actions *actions);
void leader_proposed(struct core *core, const struct event *event);
void leader_step(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- lease_changes.c */

/* Proposes to confirm the changes of the VIPs' kinds (rules S4 and S5). Returns whether it proposed a command. */
bool kinds_propose_confirmation(struct core *core, struct actions *actions);

/* Proposes the timing that follows from the bounds of `timing: auto`. Returns whether it proposed a command. */
bool pace_propose_base_timing(struct core *core, struct actions *actions);
bool pace_propose_end_of_change(struct core *core, time_ns now, struct actions *actions); /* the leader ends a change; whether something was proposed */
/* Proposes a longer lease for a node that has announced its restart. Returns whether something was proposed. */
bool restart_propose_longer_lease(struct core *core, time_ns now, struct actions *actions);
/* On the leader, proposes to confirm the epoch once no awaited member has a lease or a VIP. */
void epoch_propose_confirmation(struct core *core, struct actions *actions);

/* ---------------------------------------------------------------- maintenance.c */

/* Whether something was proposed; whether a beginning is refused as unsafe. */
bool maintenance_lead(struct core *core, time_ns now, struct actions *actions);
bool maintenance_refuses(struct core *core, const struct maintenance_command *begin, time_ns now, char ret_why[192]);

/* ---------------------------------------------------------------- moves.c */

/* Whether something was proposed */
/* Notes which nodes serve stateless VIPs by the link's decision. Every plan reads that, also the one of a fence. */
void moves_collect_link_holdings(struct core *core, time_ns now);
bool moves_step(struct core *core, time_ns now, struct actions *actions);
bool moves_purge(struct core *core, struct actions *actions); /* deleted VIPs that nobody has any more */
/* Evening out can wait until nothing has changed for a while; without that, a row of changes, or a node that comes and goes,
 * would move VIPs to and fro. Removes those of the first n moves while it is too early; returns how many are left. */
uint32_t moves_urgent(struct core *core, uint32_t n, time_ns now);

/* ---------------------------------------------------------------- overview.c */

void overview_unsettled(struct core *core, time_ns now, struct actions *actions);
void overview_lacking(struct core *core, time_ns now, struct actions *actions);
/* Whether the next portion of planned moves had better wait: a node is still letting go of VIPs, or, as long as one is patient, the new
 * owners have more to take than one portion. */
bool overview_moving(const struct core *core, bool patient);
time_ns overview_patience(const struct core *core, int node); /* with a node that does not hold what it could */
void overview_plan_input(const struct core *core, time_ns now, struct plan_input *ret);
/* The first VIP that draining `node` would leave nowhere, or SLOT_NONE; scratch and VIPS_MAX moves to work in. */
int overview_left_nowhere(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves);

/* ---------------------------------------------------------------- pair_terms.c */

/* Proposes to withdraw the pair's takeover terms, if any are set. Returns whether it proposed a command. */
bool pair_propose_withdrawal(struct core *core, struct actions *actions);
/* Proposes to set the pair's takeover terms, to withdraw outdated ones, or to record a split brain.
 * `is_settled` says that every node has applied the last change of the voters and of the takeover terms.
 * Returns whether it proposed a command. */
bool pair_propose_terms(struct core *core, bool is_settled, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- propose.c */

/* A fresh command, and its way into the log as the leader's own decision. */
struct command *leader_command(struct core *core, enum command_type type);
void leader_propose(struct core *core, struct actions *actions);
bool leader_ready(const struct core *core); /* L6: its barrier, and its own last decision, stand in the table */

/* ---------------------------------------------------------------- reach.c */

/* What this node found out; what it says of that in a heartbeat; what one says */
void reach_queue_probe_results(struct core *core, const struct event *event);
void reach_fill_heartbeat(struct core *core, struct heartbeat *beat, time_ns now);
void reach_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now);
/* The leader: brings into the table what is and is not reached; whether something was proposed. */
bool reach_propose_changes(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- request.c */

void request_report(struct core *core, const struct report *report, struct actions *actions);
void request_change(struct core *core, const struct event *event, struct actions *actions);

/* ---------------------------------------------------------------- roster.c */

/* Whether it decided something */
bool roster_step(struct core *core, time_ns now, struct actions *actions);
/* What speaks against a change of a node; OUTCOME_DONE: nothing. */
enum outcome_code roster_refuses(const struct core *core, const struct command *command, bool force, time_ns now,
                                 char ret_why[192]);

/* ---------------------------------------------------------------- third_voter.c */

/* Returns the absent or drained member that is to be the third voter of a cluster with fewer voters, or SLOT_NONE. */
int third_voter_choose(const struct core *core, time_ns now);

/* ---------------------------------------------------------------- unit_trials.c */

/* Proposes the end of trials, or the expiry of failures. Returns whether it has proposed a command. */
bool unit_trials_step(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- unit_failures.c */

/* Notes on which nodes the VIP in `slot` has failed, and since when. */
void unit_failures_update(struct core *core, int slot, time_ns now);
/* Returns whether the table is to forget those failures now. */
bool unit_failures_have_expired(const struct core *core, int slot, time_ns now);

/* ---------------------------------------------------------------- slots.c */

/* Clears the leader's state about the deleted VIPs that the table still has. */
void slots_forget_deleted_vips(struct core *core);
/* Clears its state about all VIPs, because a follower may not see a VIP between its deletion and its purge. */
void slots_forget_all_vips(struct core *core);
/* Clears its state about the node that had this slot. */
void slots_forget_node(struct core *core, int node);

/* ---------------------------------------------------------------- transfer.c */

/* Returns whether the node is another voter that could take the leadership now, and would keep it. */
bool transfer_can_take_leadership(const struct core *core, int node, time_ns now);
/* Begins a transfer to the node, unless the last attempt is too recent. Returns whether it began. */
bool transfer_try(struct core *core, int node, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- upgrade.c */

/* Whether it decided something */
bool upgrade_propose_format(struct core *core, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- verdicts.c */

/* The leader: brings what a node says of its checks into the table; whether something was proposed. */
bool health_lead(struct core *core, time_ns now, struct actions *actions);
bool doubt_collect_from_nodes(struct core *core, time_ns now);
bool health_collect_stopped_servers(struct core *core);

#endif
