/* What a node of a pair does when the other node stops responding: it queries the arbiter, and
 * takes over, that is, becomes the only voter. See pair.h. */

#include "ownership/holder/holder_private.h"
#include "ownership/lease/epoch.h"
#include "ownership/pair/pair.h"
#include "ownership/pair/resignation.h"

/* After its start, a node gives the other one this long to connect before it asks the arbiter. */
#define START_GRACE_NS (2000 * MS)
/* A node that could hold no VIP gives the other one this long to win at the arbiter. */
#define UNABLE_DELAY_NS (2000 * MS)
#define PROBE_ROUND_MAX_NS (PAIR_PROBE_ROUND_MS * MS)
#define PROBE_ROUNDS_PER_PROMISE 5
#define ARBITER_RETRY_NS (1000 * MS)

/* ---------------------------------------------------------------- What heartbeats say of takeovers */

/* Returns whether this node may report its claim, upon which the leader withdraws the takeover terms (P2). If
 * the other node has failed, that entry can never commit, and leaves the leader without terms to take over
 * under. So the other node must first ack a heartbeat that was sent after the query. */
static bool may_report_claim(const struct core *core)
{
    int peer = pair_get_peer(core);

    if (peer == SLOT_NONE || !lease_is_admitted(core)) {
        return true; /* No ack can be expected. */
    }
    return core->lease.acked[peer] > core->pair.claimed_at || !RULE(P2_ACKED);
}

void pair_fill_heartbeat(const struct core *core, struct heartbeat *heartbeat)
{
    heartbeat->claimed_number = may_report_claim(core) ? core->pair.claimed_number : 0;
    heartbeat->takeover_number = pair_get_own_takeover_number(core);
    heartbeat->has_changes = pair_has_changes_since_takeover(core);
    heartbeat->revised_ms = pair_get_reported_revision_ms(core);
}

/* ---------------------------------------------------------------- Helpers for deciding when to take over */

/* Returns since when this node has had no ack from the pair's other node, not counting pauses of its own
 * event loop. */
static time_ns get_last_ack_time(const struct core *core, int peer)
{
    return MAX(core->lease.supported, core->hearing[peer].since);
}

/* Returns whether the time `at` has come. If not, requests a timer event for that time. */
static bool is_due_or_set_timer(time_ns at, time_ns now, struct actions *actions)
{
    if (now < at) {
        core_deadline(actions, at);
        return false;
    }
    return true;
}

/* Returns whether this node could run the cluster alone. A node that could not must not take over, because
 * that would keep the other node from taking over. */
static bool is_fit_to_take_over(const struct core *core, time_ns now)
{
    if (core->shutdown.has_begun || core->restart_announced != 0 || slew_unfit(core) ||
        epoch_suspends_leases(core) || pair_has_resigned(core)) {
        return false;
    }
    if (core->slot == SLOT_NONE) {
        return true;
    }
    return !core->table->nodes[core->slot].witness && !disk_cannot_write(core, core->slot, now);
}

/* ----------------------------------------------------- Taking over with the consent of an arbiter program */

void pair_handle_arbiter_event(struct core *core, const struct event *event)
{
    if (event->arbiter.number != 0) {
        core->pair.claimed_number = event->arbiter.number;
        core->pair.claimed_at = event->now;
    }
    if (event->arbiter.has_taken_over) {
        core->pair.taken_number = event->arbiter.number;
    }
    core->pair.is_asking = false;
    core->pair.ask_at = event->now + ARBITER_RETRY_NS;
}

static bool is_peer_silent(const struct core *core, int peer, time_ns now, struct actions *actions)
{
    if (core->hearing[peer].heard == 0) {
        return is_due_or_set_timer(core->started + START_GRACE_NS, now, actions) &&
               core_silent(core, peer, now);
    }
    if (core_silent(core, peer, now)) {
        return true;
    }
    if (!core->agent.running || core->agent.n_present == 0) {
        return false;
    }
    /* The takeover must finish before this node's lease ends, so the wait for an ack is only 2.75 heartbeat
     * intervals. By then this node has repeated its heartbeat twice. Most of a longer lease is for the
     * other node's stalls. */
    time_ns wait =
        11 * core->table->timing.interval_ms * MS / 4 + pace_get_extra_time(core, core->slot) * 3 / 4;
    return is_due_or_set_timer(get_last_ack_time(core, peer) + wait, now, actions);
}

static bool lets_peer_query_first(const struct core *core, int peer, time_ns now, struct actions *actions)
{
    time_ns silent_at =
        MAX(core->hearing[peer].heard, core->hearing[peer].since) + pace_get_granted_timeout(core, peer);
    bool is_drained = core->table->nodes[core->slot].draining && core->agent.n_present == 0;

    if (!is_drained && !core_lacks_all_links(core)) {
        return false;
    }
    return !is_due_or_set_timer(silent_at + UNABLE_DELAY_NS, now, actions);
}

static void query_arbiter_if_due(struct core *core, time_ns now, struct actions *actions)
{
    if (core->pair.is_asking || !is_due_or_set_timer(core->pair.ask_at, now, actions) ||
        !is_fit_to_take_over(core, now)) {
        return;
    }
    core->pair.is_asking = true;
    core_act(actions, ACT_ASK_ARBITER, 0);
}

/* ---------------------------------------------------------------- The gateway as the arbiter */

/* Returns whether the last heartbeat that the other node has received may have announced a restart. */
static bool may_peer_expect_restart(const struct core *core)
{
    int peer = pair_get_peer(core);

    if (core->restart_announced != 0) {
        return true;
    }
    return peer != SLOT_NONE && core->restart_cancelled != 0 &&
           core->lease.acked[peer] <= core->restart_cancelled;
}

void pair_handle_presence_event(struct core *core, const struct event *event)
{
    if (core->pair.solicited_at == 0) {
        return;
    }
    if (!event->presence.is_gateway) {
        core->pair.peer_replied_to = core->pair.solicited_at;
        return;
    }
    core->pair.gateway_replied_to = core->pair.solicited_at;
    if (may_peer_expect_restart(core)) {
        return; /* The other node relies on this in has_restart_failed(). */
    }
    /* If the lease has ended since the round, the other node may have taken over before the request left. */
    if (core_is_leased(core, event->now) || pair_may_continue_alone(core, event->now)) {
        core->pair.gateway_lease_from = core->pair.credited_at;
        core->pair.gateway_lease_length = pair_get_gateway_lease_length(core);
    }
}

/* Returns whether the other node has announced a restart, and no new process has followed in time. Its host
 * may then reply to probes, but neither process can get a lease without this node's ack (P1). */
static bool has_restart_failed(const struct core *core, int peer, time_ns now)
{
    const struct hearing *hearing = &core->hearing[peer];

    return hearing->last.restarts && now >= hearing->restart_until;
}

/* Evaluates the last round of ARP or ND probes to the gateway and to the pair's other node. Returns whether
 * only the gateway has replied for so long that the other node's lease has ended (rule P5). */
static bool evaluate_probe_round(struct core *core, int peer)
{
    time_ns round = core->pair.solicited_at;
    bool has_gateway = core->pair.gateway_replied_to == round || !RULE(P5_GATEWAY);
    bool has_peer =
        core->pair.peer_replied_to == round && !has_restart_failed(core, peer, round) && RULE(P5_PEER);

    if (round == 0 || !has_gateway || has_peer || core->hearing[peer].heard > round ||
        core->hearing[peer].since > round) {
        core->pair.absent_since = 0;
        return false;
    }
    if (core->pair.absent_since == 0) {
        core->pair.absent_since = round;
    }
    time_ns promise = core->table->pair.promise_ms * MS;
    if (RULE(P5_TIMING)) {
        promise = MAX(promise, pace_get_longest_base_promise(core));
    }
    /* While the lease that the other node has requested lasts, a reply of the gateway can still extend it. */
    if (timing_is_per_node(core->table) || core->table->timing_change.ceiling_ms != 0) {
        if (round < core->voter.promised[peer] + slew_wait(core)) {
            return false;
        }
    }
    time_ns wait = RULE(P5_WAIT) ? promise + slew_wait(core) : 0;
    return round - core->pair.absent_since >= wait;
}

static void begin_probe_round(struct core *core, int peer, time_ns now, struct actions *actions)
{
    time_ns previous = core->pair.solicited_at;
    time_ns pause = core->table->pair.promise_ms * MS / PROBE_ROUNDS_PER_PROMISE;

    /* A reply does not name its request, so it may be a late one to the previous round. */
    bool is_reply_pending = previous != 0 && core->pair.gateway_replied_to != previous;
    core->pair.credited_at = is_reply_pending ? previous : now;
    core->pair.solicited_at = now;
    core->pair.solicit_at = now + MIN(pause, PROBE_ROUND_MAX_NS);
    core_act(actions, ACT_SOLICIT, core->table->nodes[peer].id);
    core_deadline(actions, core->pair.solicit_at);
}

static void probe_gateway_and_take_over_if_due(struct core *core, int peer, time_ns now,
                                               struct actions *actions)
{
    time_ns interval = core_interval(core);
    bool is_leased = core_is_leased(core, now) || pair_may_continue_alone(core, now) || !RULE(P5_LEASE);

    if (!is_leased || !is_due_or_set_timer(core->lease.supported + 3 * interval / 2 +
                                               MIN(delay_get_reply_wait(core), PROBE_ROUND_MAX_NS),
                                           now, actions)) {
        core->pair.solicited_at = 0;
        core->pair.absent_since = 0;
        return;
    }
    if (!is_due_or_set_timer(core->pair.solicit_at, now, actions)) {
        return;
    }
    if (evaluate_probe_round(core, peer) && is_fit_to_take_over(core, now) &&
        core->pair.taken_number != core->table->pair.number) {
        core_act(actions, ACT_TAKE_OVER, 0)->number = core->table->pair.number;
    }
    begin_probe_round(core, peer, now, actions);
}

/* -------------------------------------------------- Choosing what to do in each step of the state machine */

static void reset_state_for_new_takeover_terms(struct core *core)
{
    const struct pair_terms *terms = &core->table->pair;

    /* If takeover terms were in the log when the daemon started, its previous process may already have
     * claimed their number at the arbiter program. */
    if (core->caught_up && !core->pair.has_seen_first_terms) {
        core->pair.has_seen_first_terms = true;
        if (pair_get_arbiter_kind(terms) == ARBITER_PROGRAM) {
            core->pair.claimed_number = terms->number;
        }
    }
    if (core->pair.number != terms->number) {
        core->pair.number = terms->number;
        core->pair.ask_at = 0;
        core->pair.solicited_at = 0;
        core->pair.gateway_replied_to = 0;
        core->pair.gateway_lease_from = 0;
        core->pair.absent_since = 0;
    }
}

/* A program must still be queried, because it would grant the number to the other node's next process. */
static void take_over_from_resigned_peer(struct core *core, int peer, time_ns now, struct actions *actions)
{
    if (pair_get_arbiter_kind(&core->table->pair) == ARBITER_PROGRAM) {
        query_arbiter_if_due(core, now, actions);
    } else {
        core_act(actions, ACT_TAKE_OVER, core->table->nodes[peer].id)->number = core->table->pair.number;
    }
}

void pair_step(struct core *core, time_ns now, struct actions *actions)
{
    int peer = pair_get_peer(core);

    reset_state_for_new_takeover_terms(core);
    if (core->pair.yield_at != 0) {
        if (is_due_or_set_timer(core->pair.yield_at, now, actions)) {
            pair_yield(core, actions);
        }
        return;
    }
    if (!core->caught_up) {
        /* Without a leader this node applies no entries, so only its Raft log shows whether the pair has an
         * arbiter. */
        if (core->pair.has_two_voters && core->lead.leader == 0 &&
            is_due_or_set_timer(core->started + START_GRACE_NS, now, actions)) {
            query_arbiter_if_due(core, now, actions);
        }
        return;
    }
    if (peer == SLOT_NONE) {
        return;
    }
    resignation_offer_if_due(core, peer, now, actions);
    if (is_fit_to_take_over(core, now) && resignation_accept(core, peer, now)) {
        take_over_from_resigned_peer(core, peer, now, actions);
        return;
    }
    switch (pair_get_arbiter_kind(&core->table->pair)) {
    case ARBITER_NONE:
        break;
    case ARBITER_GATEWAY:
        probe_gateway_and_take_over_if_due(core, peer, now, actions);
        break;
    case ARBITER_PROGRAM:
        if (is_peer_silent(core, peer, now, actions) && !lets_peer_query_first(core, peer, now, actions)) {
            query_arbiter_if_due(core, now, actions);
        }
        break;
    }
}
