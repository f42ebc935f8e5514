/*
 * Announced restarts: a daemon that is about to be restarted reports that in its last heartbeats.
 *
 * The other nodes then tolerate missing heartbeats for a grace period, so that its VIPs do not move. That
 * only delays the fencing of the node. The voters also give the node a lease that lasts for the grace period,
 * so that its kernel goes on answering for its VIPs. If the timing allows no such promise, the leader first
 * adds a log entry. It is handled as a change of the timing, whose rules make the promise safe (pace.c).
 */

#include "ownership/lease/lease_private.h"

#include "table/bgp.h"
#include "table/timing.h"

#define RESTART_GRACE_NS (TIMING_RESTART_MS * MS)
/*
 * If a disk's sync takes longer than this, the leader does not propose the longer lease for a restart. The
 * restarting daemon waits only one second for that lease, and the log entry may have to wait for one other
 * write.
 */
#define ENTRY_SYNC_MAX_MS 400

void core_announce_restart(struct core *core, time_ns now)
{
    core->restart_announced = now;
    core->due.heartbeat = true;
}

void core_cancel_restart(struct core *core)
{
    core->restart_announced = 0;
    core->restart_cancelled = core->lease.sent[core->beat.seq % SEND_RING];
    core->due.heartbeat = true;
}

bool restart_is_announced(const struct core *core, int node)
{
    return node == core->slot ? core->restart_announced != 0 : core->hearing[node].last.restarts;
}

/* Returns whether one of `nodes` has a disk that is too slow for the log entry of a restart. The daemon
 * would exit before the entry is written, and could hold no VIP after its restart until the entry is
 * committed. */
static bool has_slow_disk(const struct core *core, uint64_t nodes, time_ns now)
{
    FOR_BITS(node, nodes) {
        if (core_get_disk(core, node, now).sync_ms > ENTRY_SYNC_MAX_MS || disk_late(core, node, now)) {
            return true;
        }
    }
    return false;
}

bool restart_fits_ceiling(const struct core *core)
{
    return timing_get_ceiling_ms(core->table) >= TIMING_RESTART_MS;
}

/* Returns whether the node owns a VIP, or forwards for an anycast VIP. Both end with its lease. */
static bool serves_clients(const struct core *core, int node)
{
    return in_set(core->owners, node) || bgp_get_vip_families(core->table, node) != 0;
}

bool restart_needs_longer_lease(const struct core *core, int node, time_ns now)
{
    if (core_get_promise_ms(core, node) >= TIMING_RESTART_MS || !serves_clients(core, node)) {
        return false;
    }
    return restart_fits_ceiling(core) || !has_slow_disk(core, core->table->voters | 1ull << node, now);
}

bool core_restart_has_longer_lease(const struct core *core, time_ns now)
{
    if (!core_is_leased(core, now) || !restart_needs_longer_lease(core, core->slot, now)) {
        return true;
    }
    return core->lease.end > now + MAX(core_promise(core), core_get_promise_ms(core, core->slot) * MS);
}

bool core_restart_is_known(const struct core *core, time_ns now)
{
    if (!core_is_leased(core, now)) {
        return true; /* A node without a lease cannot expect an ack of its restart announcement. */
    }
    int leader = table_node_by_id(core->table, core->lead.leader);
    if (leader != SLOT_NONE && core->lease.acked[leader] < core->restart_announced) {
        return false;
    }
    return core->lease.supported >= core->restart_announced;
}

void restart_note_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now)
{
    struct hearing *hearing = &core->hearing[node];

    if (heartbeat->restarts) {
        hearing->restart_until = now + RESTART_GRACE_NS;
    } else if (heartbeat->lease_ms > 0) {
        hearing->restart_until = 0;
    }
}

time_ns restart_get_grace_period(const struct core *core, int node)
{
    const struct hearing *hearing = &core->hearing[node];

    return hearing->restart_until > hearing->heard ? hearing->restart_until - hearing->heard : 0;
}

void restart_note_new_process(struct core *core, int node, time_ns now)
{
    struct hearing *hearing = &core->hearing[node];

    /* This happens only once, so that a daemon which keeps restarting without a heartbeat counts as silent.
     */
    if (hearing->since <= hearing->heard) {
        hearing->since = now;
    }
}
