#include <string.h>

#include "ownership/core_private.h"
#include "ownership/holder/link_watcher.h"
#include "ownership/holder/release.h"
#include "ownership/holder/roll_call.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "ownership/holder/stateless/stateless_requests.h"
#include "ownership/holder/stateless/stateless_sightings.h"
#include "ownership/holder/stateless/stateless_watch.h"
#include "ownership/holder/successor.h"
#include "ownership/lease/epoch.h"
#include "ownership/lease/lease_request.h"
#include "ownership/pair/pair.h"
#include "ownership/pair/resignation.h"

size_t core_size(void)
{
    return sizeof(struct core);
}

void *core_get_scratch(struct core *core, size_t *ret_size)
{
    *ret_size = sizeof core->lead.scratch;
    return &core->lead.scratch;
}

/* How far there is anything to look at in what is kept by slot. It never shrinks: what is left of one that went is to be found. */
static void note_ends(struct core *core)
{
    unsigned words = ((unsigned)core->table->vips_end + 63) / 64;
    core->words = MAX(words, core->words);
    for (int i = core->nodes_end; i < NODES_MAX; i++) {
        core->nodes_end = core->table->nodes[i].used ? i + 1 : core->nodes_end;
    }
}

void core_init(struct core *core, uint64_t self, uint64_t run, const struct table *table, time_ns now)
{
    core->table = table;
    core->self = self;
    core->run = run;
    core->slot = SLOT_NONE;
    core->started = core->last_now = now;
    core->due.vips = core->due.settling = true;
    core->seen_changed = core->hook.due = NEVER;
    core->release.due = core->release.overflow = NEVER;
    for (int i = 0; i < NODES_MAX; i++) {
        core->hearing[i].since = now;
    }
    note_ends(core);
}

void core_assume_silent(struct core *core, uint64_t nodes)
{
    FOR_BITS(node, nodes) {
        core->hearing[node].since = 0;
    }
}

void core_replace_table(struct core *core, const struct table *table)
{
    core->table = table;
    if (core->has_stored_table) {
        core->has_stored_table = false;
        core->seen_changed = NEVER;
    }
    note_ends(core);
}

bool core_has_stored_table(const struct core *core)
{
    return core->has_stored_table;
}

/* Only the holder may learn of a table with uncommitted entries. */
static void stored_table_changed(struct core *core)
{
    core->slot = table_node_by_id(core->table, core->self);
    core->seen_changed = core->table->changed;
    core->due.vips = true;
    agent_table_changed(core);
    health_table_changed(core);
    link_decision_table_changed(core);
}

void core_use_stored_table(struct core *core, const struct table *table, const struct addr *earlier, uint32_t n_earlier, time_ns now)
{
    core->table = table;
    core->has_stored_table = true;
    note_ends(core);
    stored_table_changed(core);
    agent_adopt_by_link(core, earlier, n_earlier, now);
}

/* Returns whether the event would make the core rely on its table for a promise, a lease or a log entry. */
static bool needs_live_table(const struct event *event)
{
    return event->type == EV_HEARTBEAT || event->type == EV_ANSWER || event->type == EV_REPORT;
}

/* What follows from a changed table for what this node remembers of others. */
static void table_changed(struct core *core, time_ns now, struct actions *actions)
{
    const struct table *table = core->table;
    note_ends(core);
    core->slot = table_node_by_id(table, core->self);
    memset(core->waiters, 0, sizeof core->waiters);
    memset(core->wanted, 0, sizeof core->wanted);
    core->parted = core->owners = core->moved = 0;
    FOR_FIRST(v, table->vips, table->vips_end) {
        if (v->used && core->slot != SLOT_NONE && (v->prev == core->slot || v->owner == core->slot) && v->moved > core->moved) {
            core->moved = v->moved;
        }
        core->parted |= v->used && v->prev != SLOT_NONE ? 1ull << v->prev : 0;
        core->owners |= v->used && v->owner != SLOT_NONE ? 1ull << v->owner : 0;
        if (v->used && v->prev != SLOT_NONE && v->owner != SLOT_NONE) {
            core->waiters[v->prev] |= 1ull << v->owner;
            core->wanted[v->prev] = MAX(v->moved, core->wanted[v->prev]);
        }
    }
    pace_table_changed(core, now);
    /* V2: whatever an earlier run of this voter promised has run out by then, but see voter_assume_requested_promises() */
    time_ns earlier = RULE(V2_PROMISE) ? core->started + pace_get_longest_base_promise(core) : 0;
    for (int i = 0; i < core->nodes_end; i++) {
        uint64_t id = table->nodes[i].used ? table->nodes[i].id : 0;
        if (core->hearing[i].id != id) {
            memset(&core->hearing[i], 0, sizeof core->hearing[i]);
            memset(core->runout[i], 0, sizeof core->runout[i]);
            for (int f = 0; f < NODES_MAX; f++) {
                core->runout[f][i] = (struct runout){0, 0};
            }
            core->hearing[i].id = id;
            core->hearing[i].since = now;
            core->lease.acked[i] = 0;
            slots_forget_node(core, i);
            core->voter.promised[i] = earlier;
            core->voter.supported[i] = (struct supported){0};
        }
        if (!core->caught_up && core->voter.promised[i] < earlier) {
            core->voter.promised[i] = earlier; /* the log has had a longer promise since */
        }
    }
    bool votes = in_set(table->voters, core->slot);
    if (votes && !core->voted) {
        for (int i = 0; i < NODES_MAX; i++) {
            core->hearing[i].since = now; /* nobody spoke to it before */
        }
    }
    core->voted = votes;
    core->seen_changed = table->changed;
    core->due.vips = core->due.settling = true;
    core->due.plan = core->due.plan || !core->lead.n_planned || table->changed != core->lead.own;
    core->lead.calm_at = now + 2 * core_promise(core);
    epoch_table_changed(core);
    lease_request_table_changed(core);
    agent_table_changed(core);
    roll_call_table_changed(core);
    tenure_handle_table_change(core, now);
    link_decision_table_changed(core);
    pace_update_relaxing(core, now);
    dry_run_table_changed(core);
    health_table_changed(core);
    stages_table_changed(core, now);
    voter_table_changed(core, now, actions);
}

/* Returns whether the node had been missing for a further heartbeat timeout when this node last ran. */
static bool was_long_missing(const struct core *core, const struct hearing *hearing)
{
    return hearing->missed_at != 0 && hearing->heard < hearing->missed_at && core->last_now >= hearing->missed_at + core_suspect(core);
}

/* A stalled process has not listened: what it did not listen for gets a fresh `suspect` (L6). A node that was gone before stays so,
 * because its last heartbeat would otherwise count as current. */
static void notice_stall(struct core *core, time_ns now)
{
    time_ns gap = now > core->last_now ? now - core->last_now : 0;
    time_ns bound = 2 * core_interval(core) > core_suspect(core) / 2 ? 2 * core_interval(core) : core_suspect(core) / 2;
    if (core->table->cluster_id && gap > bound) {
        roll_call_record_pause(core, gap, now);
        for (int i = 0; i < NODES_MAX; i++) {
            if (!was_long_missing(core, &core->hearing[i])) {
                core->hearing[i].since = now;
            }
            core->lead.unreleased[i].since = now;
            core->lead.lacking[i].since = core->lead.lacking[i].since ? now : 0;
        }
        core->lead.awake_at = now + 2 * core_suspect(core);
    }
    time_ns due = core->more ? core->last_now : core->latest;
    core->last_now = now;
    delay_record_loop_lag(core, now > due ? now - due : 0);
}

/* Logs the beginning and the end of a node's silence. Only a heartbeat ends it, although a stall of this node
 * restarts the timeout. */
static void log_silence(struct core *core, int node, time_ns now, struct actions *actions)
{
    struct hearing *hearing = &core->hearing[node];

    if (hearing->missed && hearing->missed_at == 0) {
        hearing->missed_at = now;
        if (hearing->heard != 0) {
            core_log(actions, LOG_MISSING, node, SLOT_NONE, 0);
        }
    } else if (hearing->missed_at != 0 && hearing->heard >= hearing->missed_at) {
        hearing->missed_at = 0;
        core_log(actions, LOG_HEARD, node, SLOT_NONE, 0);
    }
}

static void missing_changed(struct core *core, time_ns now, struct actions *actions)
{
    uint64_t missing = 0;
    for (int i = 0; i < core->nodes_end; i++) {
        if (!core->table->nodes[i].used || i == core->slot) {
            continue;
        }
        struct hearing *h = &core->hearing[i];
        if (!core->voted) { /* nobody speaks to a node that does not vote */
            h->missed = false;
            h->missed_at = 0;
            continue;
        }
        bool missed = core_silent(core, i, now);
        if (missed != h->missed) {
            h->missed = missed;
            core->due.plan = true;
        }
        log_silence(core, i, now, actions);
        time_ns from = MAX(h->heard, h->since);
        if (missed) {
            missing |= 1ull << i;
            if (now <= from + 2 * pace_get_suspect_timeout(core, i)) {
                core_deadline(actions, from + 2 * pace_get_suspect_timeout(core, i) + 1); /* then the leader fences it alone */
            }
        } else {
            core_deadline(actions, from + pace_get_suspect_timeout(core, i) + 1);
        }
    }
    if (missing != core->beat.missing) {
        core->beat.missing = missing;
        core->due.heartbeat = true;
    }
}

static void dispatch(struct core *core, const struct event *event, struct actions *actions)
{
    switch (event->type) {
    case EV_TIMER:
    case EV_CONTINUE:
    case EV_APPLIED:
        return;
    case EV_HEARTBEAT:
        beat_receive(core, event->heartbeat, event->now, actions);
        return;
    case EV_ANSWER:
        lease_answer(core, event->answer, event->now);
        roll_call_record_answer(core, event->answer);
        resignation_record_answer(core, event->answer);
        return;
    case EV_DISK:
        core->beat.last_term = event->disk.last_term;
        core->beat.last_index = event->disk.last_index;
        if (event->disk.caught_up && !core->caught_up) {
            core->caught_up = core->due.vips = core->due.heartbeat = true;
            core->start_index = event->disk.target;
            voter_assume_requested_promises(core);
            agent_caught_up(core, event->disk.earlier, event->disk.n_earlier);
            tenure_resume_all(core, event->now);
            roll_call_begin(core, event->now);
        }
        return;
    case EV_ROLE:
        leader_role(core, event, actions);
        return;
    case EV_PROPOSED:
        leader_proposed(core, event);
        return;
    case EV_KERNEL:
        agent_kernel(core, event, actions);
        return;
    case EV_LINKS:
        report_copy(&core->agent.report, event->report);
        core->agent.report.leaving |= core->shutdown.has_begun; /* The daemon's report does not have this flag. */
        core->agent.has_report = core->due.vips = true;
        core->agent.report_at = 0;
        return;
    case EV_REPORT:
        request_report(core, event->report, actions);
        return;
    case EV_REQUEST:
        request_change(core, event, actions);
        return;
    case EV_FOREIGN:
        link_watcher_handle_frame(core, event, actions);
        return;
    case EV_PROBE:
        link_watcher_handle_result(core, event, actions);
        return;
    case EV_BEACON:
        link_sightings_record_beacon(core, event);
        return;
    case EV_ECHO:
        link_requests_record_echo(core, event);
        return;
    case EV_WATCH:
        link_watch_record_replying(core, event->replying);
        return;
    case EV_HEALTH:
        health_result(core, event, actions);
        return;
    case EV_HOOK:
        hook_ended(core, event);
        return;
    case EV_RESET:
        release_end_stage(core, event->reset.vip, event->reset.moved, RELEASE_RESETS);
        core->due.vips = true;
        return;
    case EV_UNITS:
        units_handle_event(core, event);
        return;
    case EV_ISOLATION:
        core->is_isolated = event->is_isolated;
        core->due.vips = true;
        return;
    case EV_REACHED:
        core->due.heartbeat = true; /* it may wait for one: the first lease, the admission */
        election_reached(core, event);
        return;
    case EV_ASKED:
        reach_queue_probe_results(core, event);
        return;
    case EV_ARBITER:
        pair_handle_arbiter_event(core, event);
        return;
    case EV_PRESENCE:
        pair_handle_presence_event(core, event);
        return;
    case EV_EPOCH:
        pair_handle_epoch_event(core, event, actions);
        return;
    case EV_SHUTDOWN:
        core->shutdown.has_begun = core->due.vips = true;
        core->shutdown.idle_since = core->shutdown.since = event->now;
        core->shutdown.n_leaving = core->agent.n_present;
        core->agent.report.leaving = true;
        core->agent.report_at = 0;
        core->shutdown.by = event->now + 4 * (core_promise(core) + delay_get_reply_wait(core));
        return;
    }
    __builtin_trap(); /* The caller has passed a value that is no event type. */
}

static void step_all_parts(struct core *core, const struct event *event, time_ns now, struct actions *actions)
{
    missing_changed(core, now, actions);
    replies_update(core, event->unconnected, now);
    agent_step(core, event->type == EV_CONTINUE || event->type == EV_TIMER, now, actions);
    shutdown_step(core, now, actions);
    election_step(core, now, actions);
    pair_step(core, now, actions);
    leader_step(core, now, actions);
    beat_step(core, now, actions);
    stages_step(core, now);
}

void core_step(struct core *core, const struct event *event, struct actions *actions)
{
    actions->n = actions->n_logs = 0;
    actions->more = false;
    actions->deadline = NEVER;
    actions->latest = NEVER;
    core->wall_ms = event->wall_ms;
    core->phase = event->phase;
    time_ns now = MAX(event->now, core->last_now);
    notice_stall(core, now);
    slew_note(core, &event->slew, now, actions);
    disk_note(core, event->writing_since, now, actions);
    core->agent.waits = event->waits;
    core->agent.has_unreported_errors = event->has_unreported_errors;
    core->health.awaited_service = event->awaited_service;
    core->request.has_exact_fence = event->has_exact_fence;
    core->request.is_realtime = event->is_realtime;
    core->units.are_starting = event->starts_units;
    core->units.starts = event->unit_starts;
    core->due.heartbeat |= core->trial_index != event->trial_index;
    core->trial_index = event->trial_index;
    core->pair.has_two_voters = event->has_two_voters;
    bool changed = core->seen_changed != core->table->changed;
    if (changed && core->has_stored_table) {
        stored_table_changed(core);
    } else if (changed) {
        table_changed(core, now, actions);
    }
    if (!core->has_stored_table || !needs_live_table(event)) {
        dispatch(core, event, actions);
    }
    /* Only EV_LINKS may end the wait for the packet fence, because it says on which interfaces the fence is attached. */
    if (event->awaits_fence || event->type == EV_LINKS) {
        core->agent.awaits_fence = event->awaits_fence && (core->caught_up || core->has_stored_table);
    }
    bool more = (event->type == EV_KERNEL && event->kernel.more) || (event->type == EV_RESET && event->reset.more);
    bool echo = event->type == EV_KERNEL && !core->agent.results && !changed; /* whatever else is due has its time already */
    if (more || echo) {
        actions->deadline = more ? now : core->deadline;
        actions->latest = actions->deadline;
        actions->more = core->more;
        return;
    }
    if (core->has_stored_table) {
        agent_step_without_lease(core, event->type == EV_CONTINUE || event->type == EV_TIMER, now, actions);
        pair_step(core, now, actions);
    } else {
        step_all_parts(core, event, now, actions);
    }
    successor_step(core, now, actions);
    core->deadline = actions->deadline;
    core->latest = actions->latest;
    core->more = actions->more;
}

void core_set_kept_count(struct core *core, struct kept_count count)
{
    core->kept = count;
}

void core_set_boot_id(struct core *core, uint64_t boot_id)
{
    core->boot_id = boot_id;
}
