/* Lets the node of a pair whose disk hangs resign, and the other node accept that. See resignation.h. */

#include "ownership/pair/resignation.h"

#include "ownership/holder/holder_private.h"
#include "ownership/lease/epoch.h"

static bool can_peer_hold_own_vips(const struct core *core, int peer)
{
    /* No entry can commit, so only heartbeats show the checks that have begun to fail. */
    if ((core->hearing[peer].last.failing & ~core->health.failing) != 0) {
        return false;
    }
    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->owner == core->slot && !table_may_own(core->table, peer, vip)) {
            return false;
        }
    }
    return true;
}

/* A node that has resigned cannot keep its VIPs alone, so it must be likely that the other one takes over. */
static bool can_peer_take_over(const struct core *core, int peer, time_ns now)
{
    const struct node *member = &core->table->nodes[peer];
    const struct heartbeat *last = &core->hearing[peer].last;

    if (!core_hears_node(core, peer, now) || last->applied < core->table->pair.number || last->restarts) {
        return false;
    }
    if (member->status != NODE_ADMITTED || member->witness || member->leaving) {
        return false;
    }
    return !slew_is_unfit(last->slow_ppm, last->fast_ppm);
}

void resignation_offer_if_due(struct core *core, int peer, time_ns now, struct actions *actions)
{
    uint64_t number = core->table->pair.number;

    if (!RULE(P6) || pair_has_resigned(core) || !disk_hangs_alone(core, peer, now)) {
        return;
    }
    if (core->pair.taken_number == number || core->pair.is_asking || epoch_suspends_leases(core)) {
        return;
    }
    if (!can_peer_take_over(core, peer, now) || !can_peer_hold_own_vips(core, peer)) {
        return;
    }
    core->pair.resigned_number = number;
    /* By then, the kernel has no lease left that rests on this node's own ack alone. */
    core->pair.resignation_valid_at = now + pace_get_longest_promise(core) + slew_wait(core);
    /* If the disk recovers before a takeover, the leader sets new terms, as it does after a claim (P2). */
    core->pair.claimed_number = number;
    core->pair.claimed_at = now;
    core_log(actions, LOG_RESIGNED, peer, SLOT_NONE, number);
}

void resignation_record_answer(struct core *core, const struct answer *answer)
{
    int peer = pair_get_peer(core);

    if (peer == SLOT_NONE || answer->resigned_number != core->table->pair.number) {
        return;
    }
    if (answer->from != core->table->nodes[peer].id || answer->to != core->self ||
        answer->epoch != core->table->epoch.number) {
        return;
    }
    if (answer->run != core->run || answer->seq == 0 || answer->seq > core->beat.seq ||
        core->beat.seq - answer->seq >= SEND_RING) {
        return;
    }
    core->pair.peer_resigned_number = answer->resigned_number;
    core->pair.peer_resigned_after = core->lease.sent[answer->seq % SEND_RING];
}

bool resignation_accept(struct core *core, int peer, time_ns now)
{
    uint64_t number = core->pair.peer_resigned_number;

    core->pair.peer_resigned_number = 0;
    if (number != core->table->pair.number || number == core->pair.taken_number ||
        disk_late(core, core->slot, now)) {
        return false;
    }
    /* The process that resigned was running at `peer_resigned_after`. A later process knows nothing of the
     * resignation, and one ack from this node would give it the right to continue alone (P1). */
    if (core->voter.supported[peer].since >= core->pair.peer_resigned_after && RULE(P6_RUN)) {
        return false;
    }
    core->pair.accepted_number = number;
    return true;
}
