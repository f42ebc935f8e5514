/*
 * Announced restarts: a daemon that is about to be restarted reports that in its last heartbeats.
 *
 * The other nodes then tolerate missing heartbeats for a grace period, so that its VIPs do not move. That
 * only delays the fencing of the node. The voters also give the node a lease that lasts for the grace period,
 * so that its kernel goes on answering for its VIPs. A voter that restarts makes the same promise to all
 * nodes, whose leases then do without its acks. If the timing allows no such promise, the leader first adds a
 * log entry. It is handled as a change of the timing, whose rules make the promise safe (pace.c).
 */

#include "ownership/lease/restart.h"

#include "ownership/lease/lease_private.h"
#include "table/bgp.h"
#include "table/timing.h"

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

bool core_has_restarted_without_leader(const struct core *core, int node)
{
    return restart_is_announced(core, node) && core->lead.leader == 0;
}

bool core_is_node_restarting(const struct core *core, int node, time_ns now)
{
    const struct hearing *hearing = &core->hearing[node];

    /* A new process may report the lease that it has found, and then none while it loads its packet fence. */
    bool has_new_gap =
        hearing->has_restarted && hearing->unserved != 0 && now < hearing->unserved + TIMING_RESTART_MS * MS;
    return node != core->slot && (now < hearing->restart_until || has_new_gap);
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

/* Returns whether the other voters that run are no majority without this node. */
static bool is_needed_for_quorum(const struct core *core, int node, time_ns now)
{
    int n_others = 0;

    FOR_BITS(voter, core->table->voters) {
        n_others += voter != node && !core_silent(core, voter, now);
    }
    return in_set(core->table->voters, node) && n_others < majority_of(core->table->voters);
}

/* Returns the nodes whose usual lease would end in a restart of `restarting`. A node that serves no client
 * is not worth a log entry, and needs no lease for its own restart. */
static uint64_t find_endangered_nodes(const struct core *core, int restarting, time_ns now)
{
    bool ends_quorum = is_needed_for_quorum(core, restarting, now);
    uint64_t nodes = 0;

    FOR_MEMBERS_OF(node, member, core) {
        bool is_running = member->status == NODE_ADMITTED && !core_silent(core, node, now);
        bool is_affected = node == restarting || (ends_quorum && is_running);

        /* A promise that a node has requested stays a little below the ceiling. */
        bool is_short = core_get_promise_ms(core, node) + core->table->timing.interval_ms <=
                        timing_get_restart_ms(core->table);
        bool needs_no_entry = node != restarting && restart_fits_ceiling(core);
        if (is_affected && is_short && (needs_no_entry || serves_clients(core, node))) {
            nodes |= UINT64_C(1) << node;
        }
    }
    return nodes;
}

bool restart_needs_longer_lease(const struct core *core, int node, time_ns now)
{
    if (find_endangered_nodes(core, node, now) == 0) {
        return false;
    }
    return restart_fits_ceiling(core) || !has_slow_disk(core, core->table->voters | 1ull << node, now);
}

/* Another node has its longer promise once this voter has answered one of its heartbeats with it. */
static bool has_longer_lease(const struct core *core, int node, time_ns now)
{
    time_ns usual_end = now + MAX(core_promise(core), core_get_promise_ms(core, node) * MS);

    if (node == core->slot) {
        return core->lease.end > usual_end;
    }
    return core->hearing[node].heard >= core->restart_announced && core->voter.promised[node] > usual_end;
}

bool core_restart_has_longer_lease(const struct core *core, time_ns now)
{
    if (!core_is_leased(core, now) || !restart_needs_longer_lease(core, core->slot, now)) {
        return true;
    }
    FOR_BITS(node, find_endangered_nodes(core, core->slot, now)) {
        if (!has_longer_lease(core, node, now)) {
            return false;
        }
    }
    return true;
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
        hearing->restart_until = now + timing_get_restart_ms(core->table) * MS;
        hearing->before_restart.held = heartbeat->held;
        hearing->before_restart.lacks = heartbeat->lacks;
        hearing->before_restart.lease_end = MAX(hearing->restart_until, now + heartbeat->lease_ms * MS);
    } else if (heartbeat->lease_ms > 0) {
        hearing->restart_until = 0;
        hearing->before_restart.lease_end = 0;
    }
}

bool restart_is_vip_served_by_earlier_fence(const struct core *core, int slot, time_ns now)
{
    const struct vip *vip = &core->table->vips[slot];

    if (vip->owner == SLOT_NONE || core->table->nodes[vip->owner].status != NODE_ADMITTED) {
        return false;
    }
    if (vip->owner == core->slot) {
        return core->agent.awaits_fence && core->agent.adopted[slot] == vip->moved &&
               now < core->started + pace_get_longest_lease(core);
    }
    const struct hearing *owner = &core->hearing[vip->owner];
    bool has_adopted = !owner->last.restarts && owner->last.n_held > 0;
    return has_adopted && now < owner->before_restart.lease_end &&
           core_holds(owner->before_restart.held, &owner->before_restart.lacks, slot, vip->moved);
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
