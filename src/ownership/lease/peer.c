/*
 * What this node knows about its peers from their heartbeats: whose heartbeats have stopped, which peers
 * receive heartbeats from a majority of the voters, and whether the previous owner of a VIP has released it.
 */

#include "ownership/lease/lease_private.h"
#include "ownership/lease/released.h"

/*
 * Returns whether no heartbeat of `node` has arrived within its `suspect` timeout. Always returns false for
 * this node itself.
 */
bool core_silent(const struct core *core, int node, time_ns now)
{
    const struct hearing *h = &core->hearing[node];
    time_ns silent_since = MAX(h->heard, h->since);
    return node != core->slot && now > silent_since &&
           now - silent_since > pace_get_suspect_timeout(core, node);
}

/* Returns whether this node receives heartbeats from a majority of the voters. It counts itself if
 * it votes. */
bool core_hears_majority(const struct core *core, time_ns now)
{
    int n_alive = 0;
    for (int i = 0; i < core->nodes_end; i++) {
        if (in_set(core->table->voters, i) && (i == core->slot || !core_silent(core, i, now))) {
            n_alive++;
        }
    }
    return n_alive > 0 && n_alive >= majority_of(core->table->voters);
}

/*
 * Returns whether `node` reported in its last heartbeat that it receives heartbeats from fewer than a
 * majority of the voters.
 */
bool core_peer_misses_majority(const struct core *core, int node)
{
    uint64_t received_from = core->table->voters & ~core->hearing[node].last.missing;
    return __builtin_popcountll(received_from) < majority_of(core->table->voters);
}

/*
 * For a node that reports that it gets no acks from a majority, returns the time from which this node acts
 * on that report. That is one heartbeat interval after the first such report, by when it would have received
 * a message from this node. Returns NEVER if the node gets acks.
 */
time_ns core_get_no_acks_deadline(const struct core *core, int node)
{
    return core->hearing[node].unserved ? core->hearing[node].unserved + core->table->timing.interval_ms * MS
                                        : NEVER;
}

/*
 * Returns the time at which the leader stops waiting for a node to regain its lease. This applies to a node
 * that gets no acks and has released the voters from their promises; for any other node the result is NEVER.
 * The wait is short, because a node that can receive messages would request new promises within one round
 * trip.
 */
time_ns core_get_give_up_deadline(const struct core *core, int node)
{
    time_ns returned = core->hearing[node].returned;
    time_ns at = core_get_no_acks_deadline(core, node);
    if (!returned || at == NEVER) {
        return NEVER;
    }
    returned += core->table->timing.interval_ms * MS / 4;
    return MAX(returned, at);
}

/* Returns the time at which the promises of a majority of the voters to the fenced `node` have expired, or
 * NEVER if that is not known yet (rules V3, L2 and N2 in docs/reference/safety.md). */
time_ns core_get_promise_expiry(const struct core *core, int node)
{
    const struct node *fenced = &core->table->nodes[node];
    time_ns at[VOTERS_MAX + 1]; /* expiry times that voters have reported, in ascending order */
    int n = 0;
    for (int v = 0; v < core->nodes_end && n < VOTERS_MAX; v++) {
        const struct runout *r = &core->runout[node][v];
        if (in_set(core->table->voters, v) && r->fence && (r->fence == fenced->fence || !RULE(L2_APPLIED))) {
            int i = n;
            n++;
            for (; i > 0 && at[i - 1] > r->at; i--) {
                at[i] = at[i - 1];
            }
            at[i] = RULE(L2_PROMISE) ? r->at : 0;
        }
    }
    int need = RULE(L2_MAJORITY) ? majority_of(core->table->voters) : 1;
    if (need <= 0 || n < need || slew_unfit(core)) {
        return NEVER;
    }
    return at[need - 1] + slew_wait(core);
}

/*
 * Returns whether the previous owner of the VIP certainly does not hold it any more. That is so if that node
 * has reported the release, if the table records that its lease has ended (NODE_CLEARED), or if it is fenced
 * and the voters' promises to it have expired (rules N2 and L3 in docs/reference/safety.md).
 */
bool core_previous_owner_has_released(const struct core *core, int vip, time_ns now)
{
    const struct vip *v = &core->table->vips[vip];
    if (v->prev == SLOT_NONE || v->prev == v->owner) {
        return true;
    }
    const struct node *prev = &core->table->nodes[v->prev];
    const struct hearing *h = &core->hearing[v->prev];
    if (h->id == prev->id && released_get_index(core, v->prev, (unsigned)vip) >= v->moved) {
        return true;
    }
    if (prev->status == NODE_CLEARED) {
        return true;
    }
    return prev->status == NODE_FENCED && core_get_promise_expiry(core, v->prev) <= now;
}

uint64_t core_node_run(const struct core *core, int node)
{
    return node == core->slot ? core->run : core->hearing[node].last.run;
}

uint64_t core_get_node_boot_id(const struct core *core, int node)
{
    return node == core->slot ? core->boot_id : core->hearing[node].last.boot_id;
}

bool core_holds(uint64_t held, const struct lacks *lacks, int vip, uint64_t moved)
{
    for (unsigned i = 0; i < lacks->n; i++) {
        if (lacks->vips[i] == vip) {
            return false;
        }
    }
    return held >= moved;
}

uint32_t core_get_peer_lease_ms(const struct core *core, int node, time_ns now)
{
    const struct hearing *hearing = &core->hearing[node];

    if (hearing->heard == 0 || hearing->last.gen != core->table->nodes[node].gen) {
        return 0;
    }
    /* The heartbeat of a resting node has renewed its lease. */
    time_ns lease_ms = hearing->last.rests ? core_lease(core) / MS : hearing->last.lease_ms;
    time_ns age_ms = (now - hearing->heard) / MS;
    return lease_ms > age_ms ? (uint32_t)(lease_ms - age_ms) : 0;
}
