/* The timing, and how it changes while some nodes go by the new one and others by an earlier one (docs/design/leases.md).
 *
 * Nobody has to agree with anybody on it. An ack says how long a lease it is good for, and that is less than what the voter promised with it,
 * whatever the timing of either table (N1). What a voter promised is forgotten with its run: the next one waits for the longest
 * promise that the run before may have made (V2). So the table keeps the earlier times until every member has applied the change,
 * and until what was promised by then has run out.
 *
 * For service: who has yet to learn of the change is missed, and promised, by the longer time of both; and heartbeats keep the
 * shorter interval for two promises. */

#include "ownership/core_private.h"

static const struct timing_change *change_of(const struct core *core)
{
    return &core->table->timing_change;
}

time_ns core_suspect(const struct core *core)
{
    return core->table->timing.suspect_ms * MS;
}

time_ns core_interval(const struct core *core)
{
    bool brisk = core->last_now < core->pace.brisk_by && change_of(core)->open;
    return (brisk ? change_of(core)->lenient.interval_ms : core->table->timing.interval_ms) * MS;
}

time_ns core_promise(const struct core *core)
{
    return core->table->timing.promise_ms * MS;
}

time_ns pace_lease(const struct core *core, time_ns promise)
{
    if (!RULE(N1_LENGTH)) {
        return promise;
    }
    /* lease = promise * (1 - drift) / (1 + drift) - margin, drift 1 % */
    return promise * 99 / 101 - core->table->timing.margin_ms * MS;
}

time_ns core_lease(const struct core *core)
{
    return pace_lease(core, core_promise(core));
}

time_ns pace_longest(const struct core *core)
{
    return RULE(V2_LONGEST) ? timing_in_transit(core->table).promise_ms * MS : core_promise(core);
}

time_ns pace_longest_lease(const struct core *core)
{
    return change_of(core)->open ? pace_longest(core) : core_lease(core);
}

/* By its last heartbeat the node has not applied the change. */
static bool has_yet_to_learn(const struct core *core, int node)
{
    const struct timing_change *change = change_of(core);

    return change->open && !change->is_for_restart && node != core->slot && core->hearing[node].last.applied < change->index;
}

time_ns pace_suspect(const struct core *core, int node)
{
    time_ns suspect = has_yet_to_learn(core, node) ? change_of(core)->lenient.suspect_ms * MS : core_suspect(core);
    if (core->hearing[node].last.rests) {
        suspect *= REST_INTERVALS; /* as many heartbeats may be lost */
    }
    return MAX(suspect, restart_grace(core, node));
}

time_ns pace_promise(const struct core *core, int node, time_ns now)
{
    bool restarts = change_of(core)->open && restart_is_announced(core, node);
    bool lenient = now < core->pace.lenient_by && (has_yet_to_learn(core, node) || restarts);
    return lenient ? change_of(core)->lenient.promise_ms * MS : core_promise(core);
}

time_ns pace_release(const struct core *core, time_ns now)
{
    return now < core->pace.lenient_by ? pace_longest_lease(core) : core_lease(core);
}

/* A run that begins with the change is lenient with nobody, or there would be no end of the longer promises. */
void pace_table_changed(struct core *core, time_ns now)
{
    const struct timing_change *change = change_of(core);
    if (change->index != core->pace.index) {
        core->pace.index = change->index;
        core->pace.lenient_by = core->caught_up ? now + change->lenient.promise_ms * MS : 0;
        core->pace.brisk_by = now + 2 * change->lenient.promise_ms * MS;
    }
}

/* Whether every member has applied the change at some time. One that is away is waited for: it may come back with promises that it made a
 * moment before. */
uint64_t core_timing_awaits(const struct core *core)
{
    uint64_t unaware = 0;
    for (int i = 0; change_of(core)->open && i < core->nodes_end; i++) {
        bool knows = core->hearing[i].applied >= change_of(core)->index;
        unaware |= (uint64_t)(core->table->nodes[i].used && !knows) << i;
    }
    return unaware;
}

/* By then a voter has been lenient for one promise, and the last of these has run out: two, on clocks of which one may be a quarter slower
 * and the other a quarter faster than they should be (SLEW_MAX_PPM). */
bool pace_lead(struct core *core, time_ns now, struct actions *actions)
{
    const struct timing_change *change = change_of(core);
    if (!change->open || (core_timing_awaits(core) && RULE(L7))) {
        return false;
    }
    if (core->pace.learned != change->index) {
        core->pace.learned = change->index;
        core->pace.learned_at = now;
    }
    time_ns at = core->pace.learned_at + (RULE(L7) ? 4 * change->lenient.promise_ms * MS : 0);
    if (now < at) {
        core_deadline(actions, at);
        return false;
    }
    leader_command(core, COMMAND_TIMING_DONE)->timing_done.index = change->index;
    leader_propose(core, actions);
    return true;
}
