/* The lease: what a node makes of the voters' answers. What a majority acked says until when it lasts (N1); when it has
 * ended, the promises behind it are returned (V4). The answers also tell what is left of promises to fenced nodes (V3), and what was
 * released (N2). What a node may do with a lease is in agent.c. */

#include <string.h>

#include "ownership/lease/epoch.h"
#include "ownership/lease/lease_private.h"
#include "ownership/lease/released.h"

/* How long a lease the ack is good for: what the voter has promised, not what this node's own table would have it promise, but no longer than
 * any timing of that table allows: a faulty voter says anything. */
static time_ns granted_by(const struct core *core, uint32_t lease_us)
{
    time_ns lease = lease_us * 1000ull, longest = pace_get_longest_lease(core);
    return MIN(lease, longest);
}

/* An ack of this run's heartbeat `seq`, which is good for `lease` from when that was sent. Returns whether it counts. */
static bool take_ack(struct core *core, int voter, uint64_t seq, time_ns lease, time_ns now)
{
    bool counts = (seq > core->lease.returned_seq && !core->lease.returned) || !RULE(V4_VOID);
    if (counts && seq != 0 && seq <= core->beat.seq && core->beat.seq - seq < SEND_RING) {
        time_ns sent = RULE(N1_SEND) ? core->lease.sent[seq % SEND_RING] : now;
        if (sent > core->lease.acked[voter] && lease > 0) {
            core->lease.acked[voter] = sent;
            core->lease.granted[voter] = lease;
            return true;
        }
    }
    return false;
}

void lease_ack(struct core *core, int voter, const struct ack *ack, time_ns now)
{
    if (ack->run == core->run || !RULE(N1_RUN)) {
        time_ns kept = ack->kept_us * 1000ull, interval = pace_get_recent_interval(core);
        core->lease.kept = MIN(kept, interval);
        pace_record_watcher(core, voter, ack->is_watching, now);
        delay_record_reply(core, voter, ack->seq, core->lease.kept, 0);
        (void)take_ack(core, voter, ack->seq, granted_by(core, ack->lease_us), now);
    }
}

void lease_answer(struct core *core, const struct answer *answer, time_ns now)
{
    int voter = table_node_by_id(core->table, answer->from);
    if (voter == SLOT_NONE || answer->to != core->self || voter == core->slot) {
        return;
    }
    if (!epoch_accept_datagram(core, answer->epoch, now)) {
        return;
    }
    core->replies.replied_at[voter] = now;
    if (answer->run == core->run) {
        pace_record_watcher(core, voter, answer->is_watching, now);
        delay_record_reply(core, voter, answer->seq, 0, answer->silence_ms);
    }
    if (answer->run == core->run && answer->seq > core->lease.returned_seq) {
        core->lease.answered |= 1ull << voter;
    }
    if (answer->acked && (answer->run == core->run || !RULE(N1_RUN))) {
        core->lease.kept = 0;
        (void)take_ack(core, voter, answer->seq, granted_by(core, answer->lease_us), now);
    }
    FOR_FIRST(p, answer->promises, answer->n_promises) {
        int fenced = table_node_by_id(core->table, p->node);
        if (fenced == SLOT_NONE || !p->fence || p->left_us > 3600ull * 1000000) {
            continue;
        }
        struct runout *r = &core->runout[fenced][voter];
        time_ns at = now + p->left_us * 1000;
        if (r->fence != p->fence || at < r->at) {
            if (r->fence > p->fence) {
                continue; /* late: about an earlier fence */
            }
            *r = (struct runout){p->fence, at};
            core->due.settling = true;
        }
    }
    if (!RULE(V3_NAMED)) {
        for (int i = 0; i < NODES_MAX; i++) {
            const struct node *n = &core->table->nodes[i];
            if (n->used && n->status == NODE_FENCED && core->runout[i][voter].fence != n->fence) {
                core->runout[i][voter] = (struct runout){n->fence, now};
            }
        }
    }
    released_record_relayed(core, voter, answer, now);
}

time_ns lease_get_time_of_majority(const struct core *core, const time_ns at[NODES_MAX])
{
    time_ns times[VOTERS_MAX + 1];
    int n = 0;
    for (int v = 0; v < core->nodes_end && n < VOTERS_MAX; v++) {
        if (in_set(core->table->voters, v) && at[v]) {
            int i = n++;
            for (; i > 0 && times[i - 1] < at[v]; i--) {
                times[i] = times[i - 1];
            }
            times[i] = at[v];
        }
    }
    int need = RULE(N1_MAJORITY) ? majority_of(core->table->voters) : 1;
    return need > 0 && n >= need ? times[need - 1] : 0;
}

/* N6: returns whether the lease has been confirmed since another host claimed a VIP. A node of a pair that has no majority confirms
 * it alone, unless the claim may mean that the other node has taken over. */
static bool is_confirmed_since_claim(const struct core *core)
{
    if (core->lease.supported > core->lease.foreign || !RULE(N6_LATER)) {
        return true;
    }
    if (core->lease.is_claimed_by_member || core->last_now < core->lease.supported_until) {
        return false;
    }
    return pair_may_continue_alone(core, core->last_now) && core->lease.acked[core->slot] > core->lease.foreign && RULE(P1_CLAIM);
}

void lease_update(struct core *core)
{
    if (epoch_suspends_leases(core)) {
        memset(core->lease.acked, 0, sizeof core->lease.acked);
        core->lease.end = MIN(core->lease.end, core->last_now);
        core->lease.supported_until = 0;
        core->pair_lease.number = 0;
        return;
    }
    time_ns ends[NODES_MAX], full[NODES_MAX], acked = lease_get_time_of_majority(core, core->lease.acked);
    time_ns before = core->lease.end;
    for (int v = 0; v < core->nodes_end; v++) {
        time_ns sent = core->lease.acked[v], lease = RULE(N1_GRANTED) ? core->lease.granted[v] : core_lease(core);
        ends[v] = sent ? sent + slew_shorten(core, lease) : 0;
        full[v] = sent ? sent + lease : 0;
    }
    time_ns majority_end = lease_get_time_of_majority(core, ends);
    if (core->last_now < majority_end) {
        pair_record_majority_lease(core);
    }
    core->lease.end = MAX(majority_end, pair_get_continued_lease_end(core));
    if (!RULE(N1_NOW) && before > core->lease.end) {
        core->lease.end = before;
    }
    core->lease.supported = acked;
    core->lease.supported_until = lease_get_time_of_majority(core, full);
    if (core->lease.foreign && is_confirmed_since_claim(core)) {
        core->lease.is_claimed_by_member = false;
        core->lease.foreign = 0;
        core->due.vips = core->due.defence = true;
    }
}

/* V4: a lease that has ended leaves promises behind for which others would wait. A node whose heartbeats are heard says that it makes
 * nothing of them any more; one that hears nobody would otherwise be promised support for ever. */
void lease_return_promises(struct core *core, uint32_t n_leased_vips, time_ns now)
{
    core->lease.leased = core->lease.leased || core->agent.running;
    bool ended = core->lease.leased && now >= core->lease.end && now >= core->started + pace_get_longest_lease(core);
    if (core->slot == SLOT_NONE) {
        return;
    }
    if (!core->lease.returned && ended && n_leased_vips == 0 && !pair_may_continue_alone(core, now)) {
        core->lease.leased = false;
        core->lease.returned = core->due.heartbeat = true;
        core->lease.returned_seq = core->beat.seq;
        core->lease.answered = core->lease.end = 0;
        core->voter.promised[core->slot] = 0;
        memset(core->lease.acked, 0, sizeof core->lease.acked);
    }
    uint64_t hears = (core->lease.answered | 1ull << core->slot) & core->table->voters;
    if (core->lease.returned && __builtin_popcountll(hears) >= majority_of(core->table->voters)) {
        core->lease.returned = false;
        core->lease.returned_seq = core->beat.seq;
        core->due.heartbeat = true;
    }
}

bool lease_is_admitted(const struct core *core)
{
    return core->slot != SLOT_NONE && (core->table->nodes[core->slot].status == NODE_ADMITTED || !RULE(N2_ADMIT));
}

bool core_is_leased(const struct core *core, time_ns now)
{
    if (core->pair.yield_at != 0 || epoch_suspends_leases(core)) {
        return false;
    }
    return (core->caught_up || !RULE(N2_CATCH)) && lease_is_admitted(core) && now < core->lease.end;
}

void lease_record_sent_heartbeat(struct core *core, time_ns now)
{
    core->lease.sent[core->beat.seq % SEND_RING] = now;
    if (core->slot == SLOT_NONE || core->lease.returned) {
        return;
    }
    time_ns lease = voter_ack(core, core->slot, core->table->nodes[core->slot].gen, now);
    if (lease > 0) {
        pair_record_own_ack(core, now);
        core->lease.acked[core->slot] = now;
        core->lease.granted[core->slot] = lease;
    }
}

void lease_require_ack_after(struct core *core, time_ns at)
{
    core->lease.foreign = at;
}

void lease_record_claim_by_member(struct core *core)
{
    core->lease.is_claimed_by_member = true;
}
