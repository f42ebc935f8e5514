/* How leases and acks differ in a pair, which is a cluster of two voters (rules P1 and P4, and
 * docs/design/pairs.md). */

#include "ownership/lease/lease_private.h"

int pair_get_peer(const struct core *core)
{
    if (core->table->pair.number == 0 || !in_set(core->table->voters, core->slot)) {
        return SLOT_NONE;
    }
    uint64_t others = core->table->voters & ~(1ull << core->slot);
    return __builtin_popcountll(others) == 1 ? __builtin_ctzll(others) : SLOT_NONE;
}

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
        from = core->lease.acked[core->slot];
        length = core->lease.granted[core->slot];
        break;
    case ARBITER_GATEWAY:
        from = core->pair.gateway_replied_to;
        length = pace_lease_for_promise(core, MIN(terms->promise_ms * MS, core_promise(core)));
        break;
    case ARBITER_PROGRAM:
        if (!RULE(P1_PROGRAM)) {
            from = core->lease.acked[core->slot];
            length = core->lease.granted[core->slot];
        }
        break;
    }
    if (from == 0 || (from >= lease_end && RULE(P1_CONTINUE))) {
        return 0;
    }
    return from + slew_shorten(core, length);
}

/* Returns the number of the pair's takeover terms under which the last takeover happened, if this node made
 * that takeover. Returns 0 otherwise. */
uint64_t pair_get_own_takeover_number(const struct core *core)
{
    return core->table->takeover.node == core->self ? core->table->takeover.number : 0;
}

bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat)
{
    if (!RULE(P4)) {
        return true;
    }
    if (core->pair.taken_number != 0 && core->pair.taken_number == core->table->pair.number) {
        return false; /* This node has taken over, but has not applied that log entry yet. */
    }
    return pair_get_own_takeover_number(core) == 0 || heartbeat->applied >= core->table->takeover.index;
}
