/* How leases and acks differ in a pair, which is a cluster of two voters (rules P1, P4 and P6, and
 * docs/design/pairs.md). */

#include "ownership/lease/lease_private.h"

/* `vipctl takeover` needs a second without heartbeats, so none can have happened during a shorter pause. */
#define LONG_PAUSE_NS (800 * MS)
/* After a long pause, the other node has this long to report that it has taken over. */
#define RESUME_WAIT_NS (2000 * MS)

int pair_get_peer(const struct core *core)
{
    if (core->table->pair.number == 0 || !in_set(core->table->voters, core->slot)) {
        return SLOT_NONE;
    }
    uint64_t others = core->table->voters & ~(1ull << core->slot);
    return __builtin_popcountll(others) == 1 ? __builtin_ctzll(others) : SLOT_NONE;
}

static time_ns get_lease_length_of_terms(const struct core *core)
{
    uint32_t promise_ms = core->table->pair.promise_ms;

    /* The margin belongs to the timing, and need not fit the promise of the terms. */
    return core->table->timing.margin_ms <= promise_ms / 2 ? pace_lease_for_promise(core, promise_ms * MS)
                                                           : 0;
}

time_ns pair_get_gateway_lease_length(const struct core *core)
{
    int peer = pair_get_peer(core);
    time_ns length = get_lease_length_of_terms(core);

    /* The other node waits for the longest promise that it knows of (P5). */
    if (peer == SLOT_NONE || core->hearing[peer].applied < core->table->timing_change.index) {
        return length;
    }
    return MAX(length, core_lease(core));
}

static time_ns get_lease_end(const struct core *core, time_ns from, time_ns length)
{
    return from != 0 ? from + slew_shorten(core, length) : 0;
}

/* Returns the time before which the other node cannot have taken over by the gateway. */
static time_ns get_gateway_lease_end(const struct core *core, int peer)
{
    time_ns by_ack = get_lease_end(core, core->lease.acked[peer], get_lease_length_of_terms(core));
    time_ns by_reply = get_lease_end(core, core->pair.gateway_lease_from, core->pair.gateway_lease_length);

    return MAX(by_ack, by_reply);
}

bool pair_has_resigned(const struct core *core)
{
    return core->pair.resigned_number != 0 && core->pair.resigned_number == core->table->pair.number;
}

uint64_t pair_get_reported_resignation(const struct core *core, time_ns now)
{
    if (!pair_has_resigned(core) || now < core->pair.resignation_valid_at ||
        !disk_dead(core, core->slot, now)) {
        return 0;
    }
    return core->pair.resigned_number;
}

/* Returns the time until which this node's own ack is enough for a lease. */
static time_ns get_own_ack_limit(const struct core *core)
{
    const struct pair_terms *terms = &core->table->pair;
    int peer = pair_get_peer(core);

    if (peer == SLOT_NONE || (core->pair_lease.number != terms->number && RULE(P1_CONTINUE))) {
        return 0;
    }
    if (pair_has_resigned(core) && RULE(P6_LEASE)) {
        return 0;
    }
    switch (pair_get_arbiter_kind(terms)) {
    case ARBITER_NONE:
        return NEVER;
    case ARBITER_GATEWAY:
        return get_gateway_lease_end(core, peer);
    case ARBITER_PROGRAM:
        break;
    }
    return RULE(P1_PROGRAM) ? 0 : NEVER;
}

bool pair_may_continue_alone(const struct core *core, time_ns now)
{
    return now < get_own_ack_limit(core) && lease_is_admitted(core);
}

time_ns pair_get_continued_lease_end(const struct core *core)
{
    time_ns limit = get_own_ack_limit(core);

    if (limit == 0 || core->lease.acked[core->slot] < core->pair_lease.resumes_at) {
        return 0;
    }
    /* The kernel never gets a lease of more than the usual length. */
    time_ns own_end = get_lease_end(core, core->lease.acked[core->slot], core->lease.granted[core->slot]);
    return MIN(own_end, limit);
}

void pair_record_majority_lease(struct core *core)
{
    core->pair_lease.number = core->table->pair.number;
    core->pair_lease.resumes_at = 0;
}

void pair_record_own_ack(struct core *core, time_ns now)
{
    if (core->pair_lease.number == 0 || now < core->lease.end) {
        return;
    }
    if (!RULE(P1_RESUME)) {
        core->pair_lease.number = 0;
        return;
    }
    /* With a slow timing, the heartbeats during the wait must not count as further pauses. */
    time_ns usual_gap = core->pair_lease.resumes_at > core->lease.acked[core->slot] ? core_interval(core) : 0;
    if (now - core->lease.acked[core->slot] >= usual_gap + LONG_PAUSE_NS && RULE(P1_ASK)) {
        core->pair_lease.resumes_at = now + RESUME_WAIT_NS;
    }
}

/* Returns the number of the pair's takeover terms under which the last takeover happened, if this node made
 * that takeover. Returns 0 otherwise. */
uint64_t pair_get_own_takeover_number(const struct core *core)
{
    return core->table->takeover.node == core->self ? core->table->takeover.number : 0;
}

/* Returns whether the heartbeat is from a successor of the process whose resignation this node has accepted.
 */
static bool is_from_later_process(const struct core *core, const struct heartbeat *heartbeat)
{
    int peer = pair_get_peer(core);

    if (peer == SLOT_NONE || core->pair.accepted_number != core->table->pair.number) {
        return false;
    }
    return heartbeat->from == core->table->nodes[peer].id &&
           heartbeat->run != core->voter.supported[peer].run;
}

bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat)
{
    if (is_from_later_process(core, heartbeat) && RULE(P6_RUN)) {
        return false;
    }
    if (!RULE(P4)) {
        return true;
    }
    if (core->pair.taken_number != 0 && core->pair.taken_number == core->table->pair.number) {
        return false; /* This node has taken over, but has not applied that log entry yet. */
    }
    return pair_get_own_takeover_number(core) == 0 || heartbeat->applied >= core->table->takeover.index;
}
