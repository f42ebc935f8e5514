/* The leader's judgement: fence, clear, move, admit (L1-L4), and what becomes of clients' changes.
 *
 * One decision at a time: nothing is judged before the table has reached the leader's own last entry, so every entry
 * names a state that this leader has seen (L0, L6). Whatever is lost with a leadership is judged anew by the next. */

#include <string.h>

#include "ownership/leader/leader_private.h"
#include "ownership/leader/pauses.h"
#include "ownership/standing/departure.h"

/* It was there, whatever was heard of it. Told once more when it leads no more: after a start its id may be known before the table. */
static void has_led(struct core *core)
{
    int leader = core->lead.leader ? table_node_by_id(core->table, core->lead.leader) : SLOT_NONE;
    core->lead.led |= leader == SLOT_NONE ? 0 : 1ull << leader;
}

void leader_role(struct core *core, const struct event *event, struct actions *actions)
{
    has_led(core);
    bool won = event->role.role == RAFT_ROLE_LEADER &&
               (core->lead.role != RAFT_ROLE_LEADER || core->lead.term != event->role.term);
    bool lost = event->role.role != RAFT_ROLE_LEADER && core->lead.role == RAFT_ROLE_LEADER;
    if (event->role.leader && (event->role.leader != core->lead.leader || event->role.term != core->lead.term)) {
        /* One that has just been elected may have to catch up before it says a word: a row of elections would keep it
         * from ever getting there. */
        core->lead.elect_at = event->now + core_suspect(core) + delay_get_reply_wait(core);
        core->lead.led_since = event->now;
        core->lead.restarted = false;
    }
    if (event->role.leader != 0 && event->role.leader != core->self && core->lead.has_led) {
        core->lead.has_led = false;
        slots_forget_all_vips(core);
    }
    core->lead.has_led |= won;
    if (won || lost) {
        homes_forget(core);
        absent_owners_forget(core);
    }
    core->lead.role = event->role.role;
    core->lead.term = event->role.term;
    core->lead.leader = event->role.leader;
    has_led(core);
    report_cancel_delay(core);
    if (won) {
        core->lead.barrier = 0;
        core->lead.own = NEVER;
        core->lead.try_at = core->lead.roster_at = core->lead.transfer_retry_at = 0;
        core->lead.configuring = false;
        core->lead.departure_since = 0;
        memset(core->lead.lost_since, 0, sizeof core->lead.lost_since);
        core->due.plan = core->due.settling = true;
        fitness_reset_all(core);
        core->lead.usable = 0; /* whoever is usable has been so from now on, as far as this leader knows */
        core->lead.ripe_at = core->lead.planned_by = core->lead.awaited_by = 0;
        core->lead.n_planned = 0;
        core->dry_run_requests.n_next_steps = 0;
        core->lead.fresh = true;
        core->lead.told = false;
        for (int i = 0; i < NODES_MAX; i++) {
            core->lead.unreleased[i].index = NEVER;
        }
        memset(core->lead.lacking, 0, sizeof core->lead.lacking);
        memset(&core->lead.maintenance, 0, sizeof core->lead.maintenance);
        core_log(actions, LOG_LEADER, core->slot, SLOT_NONE, event->role.term);
    } else if (lost) {
        core->lead.barrier = 0;
        core_log(actions, LOG_FOLLOWER, core->slot, SLOT_NONE, event->role.term);
    }
}

void leader_proposed(struct core *core, const struct event *event)
{
    if (event->proposed.token) {
        return;
    }
    if (event->proposed.index) {
        core->lead.roster_at = core->lead.configuring ? 0 : core->lead.roster_at;
        core->lead.configuring = false;
        core->lead.own = RULE(L6) || core->lead.barrier ? event->proposed.index : core->table->applied;
        if (core->lead.barrier == 0) {
            core->lead.barrier = event->proposed.index;
        }
        core->due.plan |= event->proposed.index != core->table->applied + 1; /* what comes before it is not known yet */
        return;
    }
    if (core->lead.configuring) { /* it comes back to that by itself */
        core->lead.configuring = false;
        core->lead.own = core->table->applied;
        return;
    }
    core->lead.try_at = event->now + (core_interval(core) ? core_interval(core) : 100 * MS);
    core->due.plan = true;
    core->lead.own = core->lead.barrier ? core->table->applied : NEVER;
}

/* Hands over the leadership of a node that is drained or shutting down.
 * A leader that shuts down first commits its stop, because Raft accepts no entry during a transfer. */
static void hand_over(struct core *core, time_ns now, struct actions *actions)
{
    if (core->slot == SLOT_NONE) {
        return;
    }
    bool is_due = core->shutdown.has_begun ? departure_is_own_stop_recorded(core) : core->table->nodes[core->slot].draining;
    if (!is_due) {
        return;
    }
    int best = SLOT_NONE;
    for (int i = 0; i < NODES_MAX; i++) {
        if (!transfer_can_take_leadership(core, i, now)) {
            continue;
        }
        if (best == SLOT_NONE || core->hearing[i].last.last_index > core->hearing[best].last.last_index) {
            best = i;
        }
    }
    if (best != SLOT_NONE) {
        (void)transfer_try(core, best, now, actions);
    }
}

/* A leader that hears no majority of the voters, while Raft still reaches them (or it would soon lead no more), is deaf
 * itself: it would fence them all and could hold nothing. It judges nobody, and the next voter leads. Likewise one whose
 * clock measures nothing: it could never clear anybody. */
static void hand_on(struct core *core, time_ns now, struct actions *actions)
{
    core_deadline(actions, now + core_suspect(core));
    for (int i = 1; i <= NODES_MAX; i++) {
        int heir = (core->lead.heir + i) % NODES_MAX;
        if (!in_set(core->table->voters, heir) || heir == core->slot) {
            continue;
        }
        if (transfer_try(core, heir, now, actions)) {
            core->lead.heir = heir;
        }
        return;
    }
}

/* Runs the leader's tasks in the order of their priority, until one makes a decision. Returns whether one did. */
static bool make_next_decision(struct core *core, time_ns now, struct actions *actions)
{
    if (admission_fence(core, now, actions)) {
        return true;
    }
    if (health_lead(core, now, actions)) {
        return true;
    }
    if (reach_propose_changes(core, now, actions)) {
        return true;
    }
    if (admission_clear_or_admit(core, now, actions)) {
        return true;
    }
    if (moves_step(core, now, actions)) {
        return true;
    }
    if (dry_run_propose_steps(core, actions)) {
        return true;
    }
    if (kinds_propose_confirmation(core, actions)) {
        return true;
    }
    if (upgrade_propose_format(core, now, actions)) {
        return true;
    }
    if (restart_propose_longer_lease(core, now, actions)) {
        return true;
    }
    if (pace_propose_end_of_change(core, now, actions)) {
        return true;
    }
    if (pace_propose_base_timing(core, actions)) {
        return true;
    }
    if (roster_step(core, now, actions)) {
        return true;
    }
    if (maintenance_lead(core, now, actions)) {
        return true;
    }
    if (pauses_propose_clock(core, now, actions)) {
        return true;
    }
    return unit_trials_step(core, now, actions);
}

void leader_step(struct core *core, time_ns now, struct actions *actions)
{
    bool settle = core->due.settling;
    core->due.settling = false;
    pauses_follow_clock(core, now);
    if (core->lead.role != RAFT_ROLE_LEADER) {
        return;
    }
    if (now < core->lead.try_at) {
        core_deadline(actions, core->lead.try_at);
        core->due.settling = settle;
        return;
    }
    if (!core->lead.barrier) {
        core_act(actions, ACT_BARRIER, 0);
        core->due.settling = settle;
        return;
    }
    if (!leader_ready(core) || !core->caught_up) {
        core->due.settling = settle;
        return;
    }
    if (core->table->epoch.awaited != 0) {
        epoch_propose_confirmation(core, actions);
        core->due.settling = settle;
        return;
    }
    if (!core_hears_majority(core, now) || slew_unfit(core)) {
        hand_on(core, now, actions);
        core->due.settling = settle;
        return;
    }
    if (now < core->lead.look_at) {
        core_deadline(actions, core->lead.look_at);
        core->due.settling = settle;
        return;
    }
    core->lead.look_at = look_again(core->table, now);
    if (core->lead.fresh) {
        core->lead.fresh = false;
        homes_begin(core, now);
    }
    if (settle || core->lead.any_unsettled || core->due.plan) {
        overview_unsettled(core, now, actions);
    }
    overview_lacking(core, now, actions);
    absent_owners_step(core, now);
    moves_collect_link_holdings(core, now);
    if (make_next_decision(core, now, actions)) {
        return;
    }
    if (settle || core->seen_changed != core->lead.purged) {
        core->lead.purged = core->seen_changed;
        if (moves_purge(core, actions)) {
            return;
        }
    }
    hand_over(core, now, actions);
}
