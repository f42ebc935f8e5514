/* Heartbeats: when the next one goes out, to whom, and what it says. */

#include "ownership/beat/beat_private.h"
#include "ownership/holder/stateless/stateless_decision.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/second_holders.h"
#include "ownership/holder/release.h"
#include "ownership/lease/acking_standbys.h"
#include "ownership/lease/epoch.h"
#include "ownership/lease/lease_request.h"
#include "ownership/lease/released.h"
#include "ownership/pair/pair.h"
#include "table/format.h"

/* A node that does not vote, has nothing of a VIP and is to have nothing is missed by nobody, and needs its lease only to be there when it
 * gets something: an entry that gives it a VIP has it speak at once. Returns by how much later than others it may speak; 0: it may not rest. */
static time_ns rest_of(const struct core *core)
{
    const struct table *table = core->table;
    time_ns interval = core_interval(core), rest = (REST_INTERVALS - 1) * interval;
    bool idle = !core->voted && !core->agent.n_present && !in_set(core->owners, core->slot) && !core->reach.n && !core->shutdown.has_begun;
    bool lasts = slew_lease(core) >= rest + 11 * interval / 4; /* so that a lost one can be made good: next_beat() */
    return idle && lasts && core->agent.running && !table->timing_change.open ? rest : 0;
}

/* Voters wait that long for a node that has told them. So it rests when the leader and a majority have acked a heartbeat that says so: one that is
 * lost on all ways would leave them with less patience than it takes. */
static time_ns known_rest(const struct core *core)
{
    time_ns since = core->beat.rests_since;
    int leader = table_node_by_id(core->table, core->lead.leader);
    bool known = since && core->lease.supported >= since && (leader == SLOT_NONE || core->lease.acked[leader] >= since);
    return known ? rest_of(core) : 0;
}

/* Voters ack a node with a short lease at once. Returns when the first ack is overdue, among those of the voters that have acked recently. */
static time_ns get_first_ack_deadline(const struct core *core, time_ns now)
{
    time_ns interval = core_interval(core);
    time_ns deadline = NEVER;

    FOR_BITS(voter, core->table->voters) {
        time_ns acked = core->lease.acked[voter];
        if (voter != core->slot && now < acked + core_suspect(core)) {
            time_ns wait = MAX(interval / 4, 2 * core->hearing[voter].round_trip);
            deadline = MIN(deadline, acked + interval + wait);
        }
    }
    return deadline;
}

/* When the next heartbeat is due. Nobody sends a lost datagram again, so a majority that has acked none of the last two is told more often
 * until the lease ends, and a leader that has not until it would fence for it (L1). */
static time_ns next_beat(const struct core *core, time_ns now)
{
    time_ns interval = core_interval(core), acked = core->lease.supported, at = core->beat.next_at;
    time_ns rest = known_rest(core);
    int leader = table_node_by_id(core->table, core->lead.leader);
    if (!rest) {
        at = MIN(at, core->beat.last_at + interval + core->beat.slack);
    }
    if (!core->agent.running || now >= core->lease.supported_until) { /* A node of a pair may go on without acks for days. */
        return at;
    }
    if (leader != SLOT_NONE && core->lease.acked[leader] < acked && now < core->lease.acked[leader] + 3 * core_suspect(core)) {
        acked = core->lease.acked[leader];
    }
    time_ns pressing = acked + core->lease.kept + rest + 9 * interval / 4 + delay_get_reply_wait(core), soon = core->beat.last_at + interval / 4;
    if (pace_has_short_lease(core, core->slot)) {
        pressing = MIN(pressing, get_first_ack_deadline(core, now));
    }
    soon = MAX(soon, pressing);
    return MIN(soon, at);
}

/* Nodes whose wall clocks agree speak at the same moments, an eighth of the interval after its multiples: a voter that wakes once for all of them
 * uses much less processor time. A heartbeat is never later for it, and a clock that is set costs a few early ones. */
static time_ns in_phase(const struct core *core, time_ns at)
{
    time_ns most = core_interval(core) / 4, aim = most / 2;
    time_ns late = core->phase > aim ? core->phase - aim : 0;
    return at - MIN(late, most);
}

/* A voter without VIPs whose heartbeat has carried the ack for a short lease waits a little longer with the next one, so that the other node is
 * first again. The voter then needs neither a timer nor a separate ack. */
static void schedule_next_heartbeat(struct core *core, time_ns now)
{
    time_ns interval = core_interval(core);

    core->beat.last_at = now;
    if (core->due.ack && !in_set(core->owners, core->slot)) {
        core->beat.slack = interval / 4;
        core->beat.next_at = now + interval + core->beat.slack;
        return;
    }
    core->beat.slack = 0;
    core->beat.next_at = in_phase(core, now + interval + known_rest(core));
}

/* The last entry of which others wait to hear that this node has done its part. */
static uint64_t awaited(const struct core *core)
{
    const struct table *table = core->table;
    const uint64_t entries[] = {core->moved, table->voters_index, table->timing_change.index, table->checks_index, table->maintenance.changed};
    uint64_t last = 0;
    FOR_ALL(entry, entries) {
        last = MAX(*entry, last);
    }
    return table->nodes[core->slot].status == NODE_ADMITTED ? last : NEVER;
}

/* How soon a heartbeat may follow on the last one to tell what has changed, 0 for nothing. Clients may add a thousand entries a second: heartbeats
 * for those that no other node waits for would take a fifth of the time of each change. */
static time_ns news_gap(const struct core *core, const struct heartbeat *beat)
{
    const struct heartbeat *told = &core->beat.told;
    time_ns seldom = core_interval(core) / HEARTBEATS_NEWS;
    if (core->due.heartbeat || beat->gen != told->gen) {
        return HEARTBEAT_GAP;
    }
    if (beat->applied == told->applied && beat->released == told->released && beat->held == told->held) {
        return 0;
    }
    uint64_t done = MIN(told->released, told->held);
    return done < awaited(core) || seldom < HEARTBEAT_GAP ? HEARTBEAT_GAP : seldom;
}

/* Returns whether the leader should give this node extra time because its kernel is slow (L1). Adopted addresses work only until
 * the previous process's lease expires, so a node that has some and cannot attach its packet fence gets no extra time after that. */
static bool needs_time_for_kernel(const struct core *core, time_ns now)
{
    if (core->agent.awaits_fence) {
        return core->agent.n_present == 0 || now < core->roll_call.inherited_lease_end;
    }
    return core->agent.waits || core->agent.n_interim > 0;
}

/* Counts the VIPs in the kernel. All that still lack their address together count as one, whether they have an interim route or wait for
 * the kernel. The leader then sees each added address as progress (L1), and 0 still means that the kernel has no VIP under a lease (T1). */
static uint32_t count_vips_in_kernel(const struct core *core)
{
    uint32_t n_incomplete = 0;

    for (unsigned word = 0; word < core->words; word++) {
        n_incomplete += (uint32_t)__builtin_popcountll(core->agent.late[word] & core->agent.present[word] & ~core->link.granted[word]);
    }
    return core->agent.n_present - link_decision_count_addresses(core) - n_incomplete + MIN(n_incomplete, 1);
}

/* Only the next step passes a node's own ack to the packet fence. An only voter gets no answer that would cause one, so a short lease
 * would end first. */
static bool needs_step_for_own_ack(const struct core *core, time_ns now)
{
    bool is_only_voter = core->slot != SLOT_NONE && core->table->voters == 1ull << core->slot;

    return is_only_voter && now < core->lease.end && core->lease.end < now + 2 * core_interval(core);
}

void beat_step(struct core *core, time_ns now, struct actions *actions)
{
    if (core->slot == SLOT_NONE || !core->table->voters) {
        return;
    }
    report_send(core, now, actions);
    if (core->beat.slack == 0 && !core->due.ack) {
        core_deadline(actions, now + core_interval(core)); /* also at rest: the clock may be slewed */
    }
    struct heartbeat beat = {
        .from = core->self,
        .run = core->run,
        .boot_id = core->boot_id,
        .kept = core->kept,
        .epoch = core->table->epoch.number,
        .gen = core->table->nodes[core->slot].gen,
        .applied = agent_get_reported_index(core),
        .released = core->agent.released,
        .partial = *released_get_partial(core, core->slot),
        .held = core->agent.held,
        .lacks = core->agent.lacks,
        .n_held = count_vips_in_kernel(core),
        .lease_ms = agent_get_kernel_lease_ms(core, now),
        .returns = core->lease.returned,
        .waits = needs_time_for_kernel(core, now),
        .leader = core->lead.leader,
        .missing = core->beat.missing,
        .checks = core->table->checks_index,
        .passing = core->health.passing,
        .failing = core->health.failing,
        .recovered = core_get_recovered_checks(core),
        .replicas = core->health.replicas,
        .unknown = core->health.unknown,
        .unconfirmed = health_get_unconfirmed_checks(core),
        .awaited_service = core->health.awaited_service,
        .doubted = doubt_get_own_checks(core, now),
        .stopped = core->health.stopped,
        .writing_ms = disk_writing_ms(core, now),
        .slow_ppm = slew_slow_ppm(core),
        .fast_ppm = slew_fast_ppm(core),
        .last_term = core->beat.last_term,
        .last_index = core->beat.last_index,
        .format = FORMAT_LAST,
        .sync_ms = core->disk.sync_ms,
        .disk_error = core->disk.error,
        .hands_over = core->release.awaits_next_owner || core_prepares_release(core),
        .starts_units = core->units.are_starting,
        .unit_starts = core->units.starts,
        .trial_index = core->trial_index,
        .restarts = core->restart_announced != 0,
        .has_unreported_errors = core->agent.has_unreported_errors,
        .unreachable = core->replies.unreachable,
        .is_returning = core_reports_returning(core),
        .awaits_members = core->roll_call.is_waiting,
        .supporting_standbys = acking_standbys_find_supporters(core, now),
    };
    time_ns gap = news_gap(core, &beat);
    bool freed = beat.released != core->beat.told.released && core->beat.told.released < core->wanted[core->slot];
    const struct release_set *sent = &core->beat.told.partial;
    freed |= beat.partial.index != sent->index || beat.partial.n_exceptions != sent->n_exceptions;
    time_ns at = next_beat(core, now);
    if (gap && core->beat.last_at + gap < at) {
        at = core->beat.last_at + gap;
    }
    if (now < at && !freed && !core->due.ack) {
        core_deadline(actions, at);
        return;
    }
    time_ns rest = rest_of(core);
    beat.rests = rest && now < core->lease.supported + rest + 9 * core_interval(core) / 4;
    beat.seq = ++core->beat.seq;
    beat.has_unleased_address = core->table->kinds.observed < core->table->kinds.last_revocation && right_has_unleased_address(core, now);
    reach_fill_heartbeat(core, &beat, now);
    link_reports_fill_heartbeat(core, &beat, now);
    delay_fill_heartbeat(core, &beat);
    lease_request_fill_heartbeat(core, &beat);
    pair_fill_heartbeat(core, &beat);
    voter_record_own_heartbeat(core, &beat);
    lease_record_sent_heartbeat(core, now);
    if (needs_step_for_own_ack(core, now)) {
        actions->more = true;
    }
    if (!pace_has_short_lease(core, core->slot)) {
        core->beat.unhurried_at = now;
    }
    if (!beat.rests) {
        core->beat.rests_since = 0;
    } else if (core->beat.rests_since == 0) {
        core->beat.rests_since = now;
    }
    if (beat.rests) {
        core->beat.rested_at = now;
    }
    if (beat.stateless.is_slow) {
        core->beat.slow_at = now;
    }
    uint64_t owners_to_tell = second_holders_list_recipients(core);
    core->beat.told = beat;
    schedule_next_heartbeat(core, now);
    core->due.heartbeat = core->due.ack = false;
    uint64_t to = core->table->voters | (freed ? core->waiters[core->slot] : 0);
    to |= released_get_awaited_nodes(core); /* They may be waiting for this node to apply the move. */
    to |= core->voter.acking_standbys | owners_to_tell;
    if (epoch_is_table_behind(core)) {
        to = 0; /* The heartbeat would name one epoch, and report the log indexes of another. */
    }
    for (int i = 0; i < core->nodes_end; i++) {
        if (in_set(to, i) && i != core->slot && core->table->nodes[i].used) {
            struct heartbeat *told = &core_act(actions, ACT_HEARTBEAT, core->table->nodes[i].id)->heartbeat;
            *told = beat;
            voter_attach_owed_ack(core, i, told, now);
        }
    }
    core_deadline(actions, next_beat(core, now));
    if (!core->agent.running && majority_of(core->table->voters) == 1) {
        actions->more = true; /* its own ack is all that it waits for */
    }
    if (pair_may_continue_alone(core, now) && core->agent.gate < now + 2 * core_interval(core)) {
        actions->more = true; /* No ack may come, and the kernel's lease would not last until the next step. */
    }
}
