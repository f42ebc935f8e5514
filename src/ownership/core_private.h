#ifndef VIPD_CORE_CORE_PRIVATE_H
#define VIPD_CORE_CORE_PRIVATE_H

/* Within ownership: what its files call of each other. */

#include "base/rule.h"
#include "ownership/core_state.h"
#include "ownership/holder/tenure.h"
#include "ownership/view/standing.h"
#include "table/upgrade.h"

/* core.c */
struct action *core_act(struct actions *actions, enum action_type type, uint64_t to);
void core_log(struct actions *actions, enum log_id id, int node, int vip, uint64_t value);
void core_deadline(struct actions *actions, time_ns at);
void core_deadline_with_slack(struct actions *actions, time_ns at, time_ns slack);

/* pace.c: the timing, and what holds while it changes */
time_ns core_suspect(const struct core *core);
time_ns core_interval(const struct core *core); /* from one own heartbeat to the next */
time_ns core_promise(const struct core *core);
time_ns core_lease(const struct core *core); /* N1's `lease`, of a clock that is not slewed */
time_ns pace_get_suspect_timeout(const struct core *core, int node);  /* of that node, which may rest, or have yet to learn of a change */
time_ns pace_get_promise_length(const struct core *core, int node, time_ns now); /* V1: to that node */
time_ns pace_lease_for_promise(const struct core *core, time_ns promise); /* that such an ack is good for */
time_ns pace_get_longest_promise(const struct core *core); /* promise that may still run, of this node or another one (V2) */
time_ns pace_get_longest_lease(const struct core *core); /* that an earlier run of this node may have had (N4, V4) */
time_ns pace_get_release_timeout(const struct core *core, time_ns now); /* L1: that a node has for it; a hook may have begun before the change */
void pace_table_changed(struct core *core, time_ns now);
bool pace_propose_end_of_change(struct core *core, time_ns now, struct actions *actions); /* the leader ends a change; whether something was proposed */

/* delay.c: how late the step is that begins; a heartbeat, before it is kept; the newest send time that a majority has acked was `before` */
void delay_record_loop_lag(struct core *core, time_ns late);
void delay_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat);
void delay_record_majority_ack(struct core *core, time_ns before, time_ns acked);
void delay_fill_heartbeat(const struct core *core, struct heartbeat *beat);
/* tune.c: the leader chooses the timing; whether something was proposed */
bool tune_propose_timing(struct core *core, time_ns now, struct actions *actions);

/* Whether a majority of the voters, this node among them if it is one, was heard within `suspect`. */
bool core_hears_majority(const struct core *core, time_ns now);
bool core_silent(const struct core *core, int node, time_ns now); /* not heard for `suspect` */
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

/* standing.c: notes which voters this node cannot reach. */
void standing_update(struct core *core, uint64_t unconnected, time_ns now);

/* slew.c */
void slew_note(struct core *core, const struct slew *seen, time_ns now, struct actions *actions);
uint32_t slew_slow_ppm(const struct core *core); /* the worst of the last two promises */
uint32_t slew_fast_ppm(const struct core *core);
bool slew_is_unfit(uint32_t slow_ppm, uint32_t fast_ppm);
bool slew_unfit(const struct core *core);     /* the clock measures nothing that others could rely on */
time_ns slew_lease(const struct core *core);  /* N1's `lease`; 0 = none */
time_ns slew_shorten(const struct core *core, time_ns lease); /* a lease on this clock; 0 = none */
time_ns slew_wait(const struct core *core);   /* by how much every promise lasts longer on this clock (V1, V3, L2, N2) */
time_ns slew_true(const struct core *core, time_ns own); /* what is at least left of `own` on any steady clock (V3) */

/* disk.c */
void disk_note(struct core *core, time_ns writing_since, time_ns now, struct actions *actions);
bool disk_late(const struct core *core, int node, time_ns now); /* it leads nobody and is given nothing */
/* Returns whether the node's disk is so much better than the leader's that an election is worth its syncs. */
bool disk_good(const struct core *core, int node, int leader, time_ns now);
bool disk_replaces(const struct core *core, int leader, time_ns now, struct actions *actions); /* elect another one */
bool disk_dead(const struct core *core, int node, time_ns now); /* it is to hold nothing */
uint32_t disk_writing_ms(const struct core *core, time_ns now); /* of this node, for its heartbeat */
/* Returns whether the node's last test write has failed, or its disk is dead. Such a voter can commit nothing. */
bool disk_cannot_write(const struct core *core, int node, time_ns now);
/* Returns whether this node or a voter is writing, so that an entry may be about to be applied. */
bool disk_any_voter_writes(const struct core *core, time_ns now);
/* Returns whether the node's disk may be the reason why it has not applied an entry of the time `since`. */
bool disk_excuses(const struct core *core, int node, time_ns since, time_ns now);

/* units.c */
void units_handle_event(struct core *core, const struct event *event);
/* Returns whether the VIP has units that are not known to have stopped on this node. */
bool units_may_be_running(const struct core *core, unsigned vip);

/* restart.c */
/* Returns whether the node's last heartbeat announces a restart. */
bool restart_is_announced(const struct core *core, int node);
/* Proposes a longer lease for a node that has announced its restart. Returns whether something was proposed. */
bool restart_propose_longer_lease(struct core *core, time_ns now, struct actions *actions);
/* Starts or ends the node's grace period. */
void restart_note_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now);
/* Returns how long the node may be silent after its last heartbeat because of an announced restart, or 0. */
time_ns restart_get_grace_period(const struct core *core, int node);

/* voter.c */
void voter_heartbeat(struct core *core, const struct heartbeat *heartbeat, time_ns now, struct actions *actions);
void voter_table_changed(struct core *core, time_ns now, struct actions *actions);
/* V1, also for this node's own heartbeat. Returns the lease that the ack is good for; 0: there is none. */
time_ns voter_ack(struct core *core, int node, uint64_t gen, time_ns now);

/* right.c: N2 */
bool core_lacks_all_links(const struct core *core); /* There are VIPs, but none has an interface that is up. */
bool right_admitted(const struct core *core); /* this node is, by its own table */
bool right_denied(const struct core *core, unsigned vip); /* by the table alone; `released` is about that */
bool right_permitted(const struct core *core, unsigned vip, time_ns now); /* N2 but for the lease */
bool right_allowed(const struct core *core, unsigned vip, time_ns now); /* ... and no other host has it (N6): it may be in the kernel */

/* agent.c */
void agent_table_changed(struct core *core);
void agent_caught_up(struct core *core, const struct addr *earlier, uint32_t n);
/* Returns the log index that this node reports as applied (N7). */
uint64_t agent_get_reported_index(const struct core *core);
/* Returns for how many more milliseconds the kernel passes the packets of VIPs under this process's lease. */
uint32_t agent_get_kernel_lease_ms(const struct core *core, time_ns now);
/* Returns whether this process's packet fence is attached and open. */
bool agent_is_fence_open(const struct core *core, time_ns now);
void agent_kernel(struct core *core, const struct event *event, struct actions *actions);
/* `turned`: the loop has turned since the step before. */
void agent_step(struct core *core, bool turned, time_ns now, struct actions *actions);

/* lease.c */
void lease_answer(struct core *core, const struct answer *answer, time_ns now);
void lease_ack(struct core *core, int voter, const struct ack *ack, time_ns now);
/* Returns the latest of the times that a majority of the table's voters reaches, or 0 if there is none (rule N1). */
time_ns lease_get_time_of_majority(const struct core *core, const time_ns at[NODES_MAX]);
void lease_update(struct core *core);
void lease_return_promises(struct core *core, time_ns now);

/* beat.c */
void beat_step(struct core *core, time_ns now, struct actions *actions);

/* reach.c: what this node found out; what it says of that in a heartbeat; what one says */
void reach_queue_probe_results(struct core *core, const struct event *event);
void reach_fill_heartbeat(struct core *core, struct heartbeat *beat);
void reach_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat);
/* The leader: brings into the table what is and is not reached; whether something was proposed. */
bool reach_propose_changes(struct core *core, time_ns now, struct actions *actions);

/* report.c */
void report_send(struct core *core, time_ns now, struct actions *actions);
/* Whether the table has what the node says of itself, conflicts aside. */
bool report_known(const struct table *table, int node, const struct report *report);

/* dry_run.c */

/* Removes the moves that wait for a dry run from the first `n` of core->lead.moves. Returns how many are left. */
uint32_t dry_run_defer_moves(struct core *core, uint32_t n);

/* Proposes to request or cancel dry runs, as the last plan needs. Returns whether there was a proposal. */
bool dry_run_propose_steps(struct core *core, struct actions *actions);

/* Notes the dry runs that the table requests from this node. */
void dry_run_table_changed(struct core *core);

/* Starts and stops the programs of this node's dry runs. */
void dry_run_step(struct core *core, time_ns now, struct actions *actions);

/* Handles the end of an attach program, if it belongs to a dry run. */
void dry_run_handle_result(struct core *core, const struct event *event);

/* Appends the results that the table lacks to the report's conflicts. */
void dry_run_add_results(const struct core *core, struct report *report);

/* hook.c. Whether a VIP that this node owns may be added; if not, what it waits for is asked
 * for, and counted in `n`, and hook.due is when it is waited for no longer. */
bool hook_prepare_take(struct core *core, unsigned vip, unsigned *n, time_ns now, struct actions *actions);
void hook_ended(struct core *core, const struct event *event);
/* Requests the run of a hook, which may take the time `within`. */
void hook_request(unsigned vip, enum hook_point point, enum hook_cause cause, uint64_t moved, time_ns within, struct actions *actions);
/* The hooks of what was taken and released since. */
void hook_step(struct core *core, time_ns now, struct actions *actions);

/* health.c */
void health_table_changed(struct core *core);
/* Returns the set of checks that have yet to pass after this node's maintenance command. It is empty at other times. */
uint64_t health_get_unconfirmed_checks(const struct core *core);
void health_result(struct core *core, const struct event *event, struct actions *actions);
/* The leader: brings what a node says of its checks into the table; whether something was proposed. */
bool health_lead(struct core *core, time_ns now, struct actions *actions);
void doubt_record_run(struct core *core, int check, const struct damping *before, time_ns now);
uint64_t doubt_get_own_checks(const struct core *core, time_ns now);
bool doubt_collect_from_nodes(struct core *core, time_ns now);

/* outage.c: what bears on how long VIPs are without a holder, as this node learns of it. */
void outage_table_changed(struct core *core, time_ns now);
void outage_start_on_release(struct core *core, int vip, time_ns now); /* this node is to have it, and the one before has it no more */
void outage_end_on_hold(struct core *core, int vip, time_ns now);     /* this node has it */
void outage_record_lease_change(struct core *core, bool running, time_ns now); /* this node's own has begun, or ended */
void outage_defer_to_other_leader(struct core *core); /* by another node: it knows more */
/* The leader: has it written down when nobody held VIPs, once that is over; whether something was proposed. */
bool outage_propose_history_entry(struct core *core, time_ns now, struct actions *actions);
bool serving_watch_scan_vips(struct core *core, time_ns now, struct actions *actions);

/* stages.c */
void stages_table_changed(struct core *core, time_ns now);
void stages_step(struct core *core, time_ns now);
/* state.c: whether a node that says so much has the VIP that the move `moved` gave it; and whether its owner has it, as this node hears */
bool core_holds(uint64_t held, const struct lacks *lacks, int vip, uint64_t moved);
bool state_held(const struct core *core, int vip, time_ns now);

/* leader.c: a fresh command, and its way into the log as the leader's own decision. */
struct command *leader_command(struct core *core, enum command_type type);
void leader_propose(struct core *core, struct actions *actions);
bool leader_ready(const struct core *core); /* L6: its barrier, and its own last decision, stand in the table */
/* overview.c */
void overview_unsettled(struct core *core, time_ns now, struct actions *actions);
void overview_lacking(struct core *core, time_ns now, struct actions *actions);
/* Whether the next portion of planned moves had better wait: a node is still letting go of VIPs, or, as long as one is patient, the new
 * owners have more to take than one portion. */
bool overview_moving(const struct core *core, bool patient);
time_ns overview_patience(const struct core *core, int node); /* with a node that does not hold what it could */
void overview_plan_input(const struct core *core, time_ns now, struct plan_input *ret);
/* fitness.c: looks who could hold VIPs now; a leader begins */
void fitness_update_all(struct core *core, const struct plan_input *input, time_ns now);
void fitness_reset_all(struct core *core);
/* homes.c: a leader begins; it goes on; it is about to propose the first n of its moves; it leads no more */
void homes_begin(struct core *core, time_ns now);
void homes_forget(struct core *core);
void homes_step(struct core *core, time_ns now);
void homes_moves(struct core *core, uint32_t n);
/* leader.c */
void leader_role(struct core *core, const struct event *event, struct actions *actions);
void leader_proposed(struct core *core, const struct event *event);
/* request.c */
void request_report(struct core *core, const struct report *report, struct actions *actions);
void request_change(struct core *core, const struct event *event, struct actions *actions);
/* overview.c: the first VIP that draining `node` would leave nowhere, or SLOT_NONE; scratch and VIPS_MAX moves to work in. */
int overview_left_nowhere(const struct core *core, int node, time_ns now, struct plan_scratch *scratch, struct move *moves);
/* maintenance.c: whether something was proposed; whether a beginning is refused as unsafe. */
bool maintenance_lead(struct core *core, time_ns now, struct actions *actions);
bool maintenance_refuses(struct core *core, const struct maintenance_command *begin, time_ns now, char ret_why[192]);
/* admission.c: L1, L2, L4; whether something was proposed */
bool admission_fence(struct core *core, time_ns now, struct actions *actions);
bool admission_clear_or_admit(struct core *core, time_ns now, struct actions *actions);
/* moves.c; likewise */
bool moves_step(struct core *core, time_ns now, struct actions *actions);
bool moves_purge(struct core *core, struct actions *actions); /* deleted VIPs that nobody has any more */
/* Evening out can wait until nothing has changed for a while; without that, a row of changes, or a node that comes and goes,
 * would move VIPs to and fro. Removes those of the first n moves while it is too early; returns how many are left. */
uint32_t moves_urgent(struct core *core, uint32_t n, time_ns now);
/* leader.c */
void leader_step(struct core *core, time_ns now, struct actions *actions);
/* roster.c; whether it decided something */
bool roster_step(struct core *core, time_ns now, struct actions *actions);
/* What speaks against a change of a node; OUTCOME_DONE: nothing. */
enum outcome_code roster_refuses(const struct core *core, const struct command *command, bool force, time_ns now,
                                 char ret_why[192]);
/* upgrade.c; whether it decided something */
bool upgrade_propose_format(struct core *core, time_ns now, struct actions *actions);
/* election.c */
void election_step(struct core *core, time_ns now, struct actions *actions);
void election_reached(struct core *core, const struct event *event); /* a new connection to a node */

/* Returns whether `node` is this node, or has sent a heartbeat recently. */
static inline bool core_hears_node(const struct core *core, int node, time_ns now)
{
    return node == core->slot || (core->hearing[node].heard && !core_silent(core, node, now));
}

#endif
