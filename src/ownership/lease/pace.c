/*
 * The cluster's timing is its heartbeat interval, its `suspect` timeout and the length of a promise. A
 * promise is the time for which a voter, by acking a heartbeat, supports the sender's lease. This file
 * handles a change of the timing, during which some nodes use the new values and others the previous ones
 * (docs/design/leases.md).
 *
 * The nodes need not agree on the timing. Each ack carries the length of the lease that it supports, which
 * is shorter than the voter's promise, whatever timing either node uses (rule N1 in
 * docs/reference/safety.md). A voter forgets its promises when it restarts, so it then waits for the longest
 * promise that it may have made before (V2). For that, the table keeps the previous timing until every member
 * has applied the change and the promises made until then have expired. Until then the change is "open".
 *
 * For availability, a node that has not applied the change yet gets the longer of the two `suspect` timeouts
 * and the longer of the two promises. Heartbeats keep the shorter interval for the length of two promises.
 */

#include "ownership/lease/lease_private.h"
#include "table/format.h"

#define RELAXED_INTERVALS 3
constexpr time_ns SLOW_INTERVAL_NS = TIMING_SLOW_INTERVAL_MS * MS;
constexpr time_ns SLOW_TIMEOUT_NS = TIMING_SLOW_TIMEOUT_MS * MS;
/* By this time, the voters have the node's request for a lease that allows relaxed heartbeats. */
#define RELAX_AFTER_NS (2000 * MS)

static const struct timing_change *get_timing_change(const struct core *core)
{
    return &core->table->timing_change;
}

/*
 * Returns the `suspect` timeout: how long a node may send no heartbeat before it is suspected to have
 * failed.
 */
time_ns core_suspect(const struct core *core)
{
    return core->table->timing.suspect_ms * MS;
}

/* Just after a change of the timing, this is the shorter of the old and the new interval. */
time_ns pace_get_brisk_interval(const struct core *core)
{
    bool keeps_short_interval = core->last_now < core->pace.brisk_by && get_timing_change(core)->open;

    return (keeps_short_interval ? get_timing_change(core)->lenient.interval_ms
                                 : core->table->timing.interval_ms) *
           MS;
}

static time_ns get_relaxed_interval(const struct core *core)
{
    return RELAXED_INTERVALS * core->table->timing.interval_ms * MS;
}

void pace_record_watcher(struct core *core, int voter, bool is_watching, time_ns now)
{
    if (is_watching) {
        core->pace.watcher = voter;
        core->pace.watched_until = now + SLOW_TIMEOUT_NS;
    } else if (voter == core->pace.watcher) {
        core->pace.watched_until = 0;
    }
}

bool pace_is_relaxed(const struct core *core)
{
    time_ns now = core->last_now;

    /* Without a watcher, only its heartbeats show the successors that an owner is alive. */
    if (in_set(core->link.early_owners, core->slot) && now >= core->pace.watched_until) {
        return false;
    }
    return core->pace.may_relax && now < core->lease.end && now >= core->pace.relax_at;
}

bool pace_is_slow(const struct core *core)
{
    return core->pace.may_slow_down && pace_is_relaxed(core) &&
           core->lease.supported_until >= core->lease.supported + SLOW_TIMEOUT_NS;
}

void pace_postpone_relaxing(struct core *core, time_ns now)
{
    core->pace.relax_at = now + RELAX_AFTER_NS;
}

/* Returns the interval between this node's heartbeats. */
time_ns core_interval(const struct core *core)
{
    if (pace_is_slow(core)) {
        return SLOW_INTERVAL_NS;
    }
    return pace_is_relaxed(core) ? get_relaxed_interval(core) : pace_get_brisk_interval(core);
}

time_ns pace_get_recent_interval(const struct core *core)
{
    bool was_slow = core->beat.slow_at != 0 && core->last_now < core->beat.slow_at + SLOW_TIMEOUT_NS;

    return was_slow ? MAX(SLOW_INTERVAL_NS, core_interval(core)) : core_interval(core);
}

time_ns pace_get_interval_of_node(const struct core *core, int node)
{
    const struct heartbeat *last = &core->hearing[node].last;

    if (last->stateless.is_slow) {
        return SLOW_INTERVAL_NS;
    }
    /* An earlier version counts its repeats of a heartbeat, which this one ignores. */
    if (last->format < WATCH_FORMAT) {
        return pace_get_longest_interval(core);
    }
    return last->stateless.is_relaxed ? get_relaxed_interval(core) : pace_get_brisk_interval(core);
}

time_ns pace_get_longest_interval(const struct core *core)
{
    return core->pace.may_relax ? get_relaxed_interval(core) : pace_get_brisk_interval(core);
}

uint32_t core_get_interval_ms(const struct core *core)
{
    return (uint32_t)(core_interval(core) / MS);
}

bool pace_may_intervals_differ(const struct core *core, time_ns now)
{
    return now < core->pace.brisk_by ||
           (core->pace.relax_changed_at != 0 && now < core->pace.relax_changed_at + 2 * RELAX_AFTER_NS);
}

/*
 * Returns the length of a promise in the current timing: how long a voter is bound by its ack of a
 * heartbeat.
 */
time_ns core_promise(const struct core *core)
{
    return core->table->timing.promise_ms * MS;
}

/* Returns the length of the lease that a promise of the given length supports (rule N1). */
time_ns pace_lease_for_promise(const struct core *core, time_ns promise)
{
    if (!RULE(N1_LENGTH)) {
        return promise;
    }
    /* The lease is promise * (1 - drift) / (1 + drift) - margin, for a clock drift of 1 %. */
    return promise * 99 / 101 - core->table->timing.margin_ms * MS;
}

/* Returns the length of a lease in the current timing, on a clock that is not slewed. */
time_ns core_lease(const struct core *core)
{
    return pace_lease_for_promise(core, core_promise(core));
}

/* Returns the longest promise of any timing that a voter may still use, without the nodes' requests. */
time_ns pace_get_longest_base_promise(const struct core *core)
{
    return RULE(V2_LONGEST) ? timing_get_effective(core->table).promise_ms * MS : core_promise(core);
}

/* Returns the length of the longest promise that any voter may still be bound by (rule V2). */
time_ns pace_get_longest_promise(const struct core *core)
{
    return RULE(V2_LONGEST) ? timing_get_longest_promise_ms(core->table) * MS : core_promise(core);
}

/* Returns an upper bound for the length of any lease that this node may have had, also before it was
 * restarted (rules N4 and V4). */
time_ns pace_get_longest_lease(const struct core *core)
{
    bool leases_differ = get_timing_change(core)->open || timing_is_per_node(core->table);

    return leases_differ ? pace_get_longest_promise(core) : core_lease(core);
}

static uint32_t get_granted_timeout_ms(const struct core *core, int node)
{
    uint32_t requested_ms = node == SLOT_NONE ? 0 : core->hearing[node].last.timeout_ms;

    return timing_grant_timeout_ms(core->table, requested_ms);
}

time_ns pace_get_granted_timeout(const struct core *core, int node)
{
    return get_granted_timeout_ms(core, node) * MS;
}

time_ns pace_get_extra_time(const struct core *core, int node)
{
    return MAX(pace_get_granted_timeout(core, node), core_suspect(core)) - core_suspect(core);
}

bool pace_has_short_lease(const struct core *core, int node)
{
    return pace_get_granted_timeout(core, node) < core_suspect(core);
}

uint32_t core_get_promise_ms(const struct core *core, int node)
{
    return timing_get_promise_for_timeout_ms(core->table, get_granted_timeout_ms(core, node));
}

/*
 * Returns whether a change of the timing is in progress, and the node's last heartbeat shows that it has not
 * applied that change.
 */
static bool uses_previous_timing(const struct core *core, int node)
{
    const struct timing_change *change = get_timing_change(core);

    return change->open && !change->is_for_restart && node != core->slot &&
           core->hearing[node].last.applied < change->index;
}

/*
 * Returns the `suspect` timeout for one node. The timeout is longer if the node is a standby without VIPs,
 * still uses the previous timing, or has announced a restart.
 */
time_ns pace_get_suspect_timeout(const struct core *core, int node)
{
    time_ns base = core_suspect(core);
    time_ns suspect = pace_get_granted_timeout(core, node);

    if (uses_previous_timing(core, node)) {
        base = get_timing_change(core)->lenient.suspect_ms * MS;
        suspect = MAX(suspect, base);
    }
    if (core->hearing[node].last.stateless.is_slow) {
        suspect =
            MAX(suspect, SLOW_TIMEOUT_NS); /* The node may not know yet that the settings have changed. */
    }
    if (core->hearing[node].last.rests) {
        /*
         * A standby without VIPs sends heartbeats less often. Its timeout is scaled, so that it may lose as
         * many of them as any other node.
         */
        suspect += (REST_INTERVALS - 1) * base;
    }
    return MAX(suspect, restart_get_grace_period(core, node));
}

/* Returns the promise that the node has requested, which is never above the ceiling (rule V1). */
static time_ns get_requested_promise(const struct core *core, int node, time_ns now)
{
    /* Until the table has this voter's identity, it could return with an empty data directory, and would
     * then assume only the promises of the base timing (rule V2). */
    if (core->table->nodes[core->slot].identity == 0) {
        return core_promise(core);
    }
    /* The next process of this voter has to assume the ceiling anyway (rule V2). */
    bool bridges_restart = restart_is_announced(core, core->slot) ||
                           (restart_is_announced(core, node) && restart_needs_longer_lease(core, node, now));
    if (bridges_restart && restart_fits_ceiling(core)) {
        return timing_get_ceiling_ms(core->table) * MS;
    }
    return core_get_promise_ms(core, node) * MS;
}

/* Returns the length of the promise that this voter makes to `node` now (rule V1). */
time_ns pace_get_promise_length(const struct core *core, int node, time_ns now)
{
    bool restarts = get_timing_change(core)->open &&
                    (restart_is_announced(core, node) || restart_is_announced(core, core->slot));
    bool lenient = now < core->pace.lenient_by && (uses_previous_timing(core, node) || restarts);
    time_ns requested = get_requested_promise(core, node, now);

    return lenient ? MAX(requested, get_timing_change(core)->lenient.promise_ms * MS) : requested;
}

/* Returns how long a node may take to release a VIP before the leader fences it (rule L1). Just after a
 * change of the timing the longer limit applies, because a user hook may have started before the change. */
time_ns pace_get_release_timeout(const struct core *core, int node, time_ns now)
{
    bool is_lenient = now < core->pace.lenient_by && get_timing_change(core)->open;

    return (is_lenient ? pace_get_longest_base_promise(core) : core_lease(core)) +
           pace_get_extra_time(core, node);
}

/*
 * When the table has a new change of the timing, starts the periods in which this node makes the longer
 * promises and keeps the shorter heartbeat interval. A daemon that finds the change while it replays the log
 * after a start makes none of the longer promises. Otherwise repeated restarts could extend that period for
 * ever.
 */
void pace_table_changed(struct core *core, time_ns now)
{
    const struct timing_change *change = get_timing_change(core);

    if (change->index != core->pace.index) {
        core->pace.index = change->index;
        core->pace.lenient_by = core->caught_up ? now + change->lenient.promise_ms * MS : 0;
        core->pace.brisk_by = now + 2 * change->lenient.promise_ms * MS;
    }
}

/* A stateless VIP that cannot fail over early needs a short lease, and so brisk heartbeats of all nodes. */
static bool are_long_leases_harmless(const struct core *core)
{
    bool has_vips = false;

    FOR_VIPS(slot, vip, core->table) {
        if (vip->settings.enabled && vip->settings.stateless && !bit_get(core->link.early, (unsigned)slot)) {
            return false;
        }
        has_vips |= vip->settings.enabled;
    }
    return has_vips;
}

static bool do_all_vips_fail_over_early(const struct core *core)
{
    FOR_VIPS(slot, vip, core->table) {
        if (vip->settings.enabled && !bit_get(core->link.early, (unsigned)slot)) {
            return false;
        }
    }
    return true;
}

void pace_update_relaxing(struct core *core, time_ns now)
{
    bool may_relax = timing_allows_relaxed_heartbeats(core->table) && are_long_leases_harmless(core);
    bool may_slow_down =
        may_relax && timing_allows_slow_lease(core->table) && do_all_vips_fail_over_early(core);

    if (may_relax != core->pace.may_relax || may_slow_down != core->pace.may_slow_down) {
        core->pace.may_slow_down = may_slow_down;
        core->pace.may_relax = may_relax;
        core->pace.relax_changed_at = now;
        pace_postpone_relaxing(core, now);
    }
}

/*
 * Returns the set of members that are not known to have applied the change of the timing that is in
 * progress. A member that is down is included, because it may come back still bound by promises that it made
 * just before it went down.
 */
uint64_t core_get_nodes_on_old_timing(const struct core *core)
{
    const struct timing_change *change = get_timing_change(core);
    uint64_t awaited = 0;

    if (!change->open) {
        return 0;
    }
    for (int i = 0; i < core->nodes_end; i++) {
        if (core->table->nodes[i].used && core->hearing[i].applied < change->index) {
            awaited |= 1ull << i;
        }
    }
    return awaited;
}
