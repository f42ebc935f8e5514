/* What a node of a pair does when the other node is silent: it continues its lease, asks the arbiter, and
 * takes over. See pair.h. */

#include "ownership/core_private.h"
#include "ownership/pair.h"

/* After its start, a node gives the other one this long to connect before it asks the arbiter. */
#define START_GRACE_NS (2000 * MS)
#define ARBITER_RETRY_NS (1000 * MS)
#define SPLIT_BRAIN_ANNOUNCE_NS (1000 * MS)

int pair_get_peer(const struct core *core)
{
    if (core->table->pair.number == 0 || !in_set(core->table->voters, core->slot)) {
        return SLOT_NONE;
    }
    uint64_t others = core->table->voters & ~(1ull << core->slot);
    return __builtin_popcountll(others) == 1 ? __builtin_ctzll(others) : SLOT_NONE;
}

/* ---------------------------------------------------------------- The lease */

time_ns pair_get_continued_lease_end(const struct core *core, time_ns lease_end)
{
    const struct pair_terms *terms = &core->table->pair;
    time_ns from = 0;
    time_ns length = 0;

    if (pair_get_peer(core) == SLOT_NONE) {
        return 0;
    }
    switch (pair_get_arbiter_kind(terms)) {
    case ARBITER_NONE:
        from = core->agent.acked[core->slot];
        length = core->agent.granted[core->slot];
        break;
    case ARBITER_GATEWAY:
        from = core->pair.gateway_replied_to;
        length = pace_lease_for_promise(core, MIN(terms->promise_ms * MS, core_promise(core)));
        break;
    case ARBITER_PROGRAM:
        if (!RULE(P1_PROGRAM)) {
            from = core->agent.acked[core->slot];
            length = core->agent.granted[core->slot];
        }
        break;
    }
    if (from == 0 || (from >= lease_end && RULE(P1_CONTINUE))) {
        return 0;
    }
    return from + slew_shorten(core, length);
}

/* ---------------------------------------------------------------- After a takeover */

/* Returns the number of the terms under which this node took over, if that was the last takeover, or 0. */
static uint64_t get_own_takeover_number(const struct core *core)
{
    return core->table->takeover.node == core->self ? core->table->takeover.number : 0;
}

bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat)
{
    if (!RULE(P4)) {
        return true;
    }
    if (core->pair.taken_number != 0 && core->pair.taken_number == core->table->pair.number) {
        return false; /* The takeover is in the log, and not in the table yet. */
    }
    return get_own_takeover_number(core) == 0 || heartbeat->applied >= core->table->takeover.index;
}

/* Clients may have the other node's MAC address for a VIP, so every VIP is announced again. */
static void announce_vips_again(struct core *core, time_ns now)
{
    if (now < core->pair.announce_at) {
        return;
    }
    core->pair.announce_at = now + SPLIT_BRAIN_ANNOUNCE_NS;
    for (unsigned word = 0; word < core->words; word++) {
        core->agent.silent[word] |= core->agent.present[word];
    }
    core->agent.dirty = true;
}

bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions)
{
    uint64_t number = get_own_takeover_number(core);

    if (number == 0 || heartbeat->takeover_number != number) {
        return false;
    }
    bool is_winner = core->self < heartbeat->from;
    if (core->pair.split_brain_number != number) {
        core->pair.split_brain_number = number;
        core->agent.beat_now = true;
        core_log(actions, LOG_SPLIT_BRAIN, table_node_by_id(core->table, heartbeat->from), SLOT_NONE, 0);
        /* The loser releases its VIPs at once, and sends a few more heartbeats to inform the winner. */
        core->pair.yield_at = is_winner ? 0 : now + core_suspect(core);
    }
    if (is_winner) {
        announce_vips_again(core, now);
    }
    return true;
}

void pair_fill_heartbeat(const struct core *core, struct heartbeat *heartbeat)
{
    heartbeat->claimed_number = core->pair.claimed_number;
    heartbeat->takeover_number = get_own_takeover_number(core);
}

/* ---------------------------------------------------------------- Silence */

/* Returns since when this node has had no ack of the other one, not counting pauses of its own loop. */
static time_ns get_last_ack_time(const struct core *core, int peer)
{
    return MAX(core->agent.supported, core->hearing[peer].since);
}

/* Returns whether `at` has come, and otherwise has the core stepped then. */
static bool is_due(time_ns at, time_ns now, struct actions *actions)
{
    if (now < at) {
        core_deadline(actions, at);
        return false;
    }
    return true;
}

/* A node that could not go on alone must not win, because the other node could not take over then. */
static bool is_fit_to_take_over(const struct core *core, time_ns now)
{
    if (core->agent.shutdown || core->restart_announced != 0 || slew_unfit(core)) {
        return false;
    }
    if (core->slot == SLOT_NONE) {
        return true;
    }
    return !core->table->nodes[core->slot].witness && !disk_cannot_write(core, core->slot, now);
}

/* ---------------------------------------------------------------- An arbiter program */

void pair_handle_arbiter_event(struct core *core, const struct event *event)
{
    if (event->arbiter.number != 0) {
        core->pair.claimed_number = event->arbiter.number;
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
        return is_due(core->started + START_GRACE_NS, now, actions) && core_silent(core, peer, now);
    }
    if (core_silent(core, peer, now)) {
        return true;
    }
    if (!core->agent.running || core->agent.n_present == 0) {
        return false;
    }
    /* This node must be the only voter before its lease ends. By now it has repeated its heartbeat twice. */
    return is_due(get_last_ack_time(core, peer) + 11 * core_interval(core) / 4, now, actions);
}

static void ask_arbiter(struct core *core, time_ns now, struct actions *actions)
{
    if (core->pair.is_asking || !is_due(core->pair.ask_at, now, actions) || !is_fit_to_take_over(core, now)) {
        return;
    }
    core->pair.is_asking = true;
    core_act(actions, ACT_ASK_ARBITER, 0);
}

/* ---------------------------------------------------------------- The gateway as the arbiter */

void pair_handle_presence_event(struct core *core, const struct event *event)
{
    if (core->pair.solicited_at == 0) {
        return;
    }
    if (event->presence.is_gateway) {
        core->pair.gateway_replied_to = core->pair.solicited_at;
    } else {
        core->pair.peer_replied_to = core->pair.solicited_at;
    }
}

/* Evaluates the last round of solicitations. Returns whether the other node has been absent for so long that
 * its lease has ended (rule P5). */
static bool finish_round(struct core *core, int peer)
{
    time_ns round = core->pair.solicited_at;
    bool has_gateway = core->pair.gateway_replied_to == round || !RULE(P5_GATEWAY);
    bool has_peer = core->pair.peer_replied_to == round && RULE(P5_PEER);

    if (round == 0 || !has_gateway || has_peer || core->hearing[peer].heard > round ||
        core->hearing[peer].since > round) {
        core->pair.absent_since = 0;
        return false;
    }
    if (core->pair.absent_since == 0) {
        core->pair.absent_since = round;
    }
    time_ns wait = RULE(P5_WAIT) ? core->table->pair.promise_ms * MS + slew_wait(core) : 0;
    return round - core->pair.absent_since >= wait;
}

static void step_gateway(struct core *core, int peer, time_ns now, struct actions *actions)
{
    time_ns interval = core_interval(core);
    bool is_leased = core_is_leased(core, now) || !RULE(P5_LEASE);

    if (!is_leased || !is_due(core->agent.supported + 3 * interval / 2, now, actions)) {
        core->pair.solicited_at = 0;
        core->pair.absent_since = 0;
        return;
    }
    /* While the other node replies, the rounds only continue the lease, and can be less frequent. */
    time_ns pause = core->pair.peer_replied_to == core->pair.solicited_at ? interval : interval / 2;
    if (core->pair.solicited_at != 0 && !is_due(core->pair.solicited_at + pause, now, actions)) {
        return;
    }
    if (finish_round(core, peer) && is_fit_to_take_over(core, now) &&
        core->pair.taken_number != core->table->pair.number) {
        core_act(actions, ACT_TAKE_OVER, 0)->number = core->table->pair.number;
    }
    core->pair.solicited_at = now;
    core_act(actions, ACT_SOLICIT, core->table->nodes[peer].id);
    core_deadline(actions, now + interval / 2);
}

/* ---------------------------------------------------------------- The step */

static void note_new_terms(struct core *core)
{
    const struct pair_terms *terms = &core->table->pair;

    /* The terms were in the log at the start, so an earlier run may have claimed their number. */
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
        core->pair.absent_since = 0;
    }
}

void pair_step(struct core *core, time_ns now, struct actions *actions)
{
    int peer = pair_get_peer(core);

    note_new_terms(core);
    if (core->pair.yield_at != 0) {
        if (is_due(core->pair.yield_at, now, actions)) {
            core->pair.yield_at = NEVER;
            core_act(actions, ACT_YIELD, 0);
        }
        return;
    }
    if (!core->caught_up) {
        /* Without a leader this node applies nothing, so only its log says whether there is an arbiter. */
        if (core->pair.has_two_voters && core->lead.leader == 0 &&
            is_due(core->started + START_GRACE_NS, now, actions)) {
            ask_arbiter(core, now, actions);
        }
        return;
    }
    if (peer == SLOT_NONE) {
        return;
    }
    switch (pair_get_arbiter_kind(&core->table->pair)) {
    case ARBITER_NONE:
        break;
    case ARBITER_GATEWAY:
        step_gateway(core, peer, now, actions);
        break;
    case ARBITER_PROGRAM:
        if (is_peer_silent(core, peer, now, actions)) {
            ask_arbiter(core, now, actions);
        }
        break;
    }
}
