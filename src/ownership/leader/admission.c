/* Who may hold VIPs: the leader fences, clears and admits nodes (L1, L2, L4). */

#include "ownership/leader/leader_private.h"
#include "ownership/lease/acking_standbys.h"
#include "table/vip/units.h"

/* After an outage of the network, the owner of suspended units has this long to be heard and to get its lease. */
static constexpr time_ns UNIT_OWNER_GRACE_NS = 1000 * MS;

/* Whether a majority of the voters, this one among them, misses the node. When it died they all do, at the same time,
 * and say so at once; lost datagrams are missed by one at a time. */
static bool missed_by_majority(const struct core *core, int node, time_ns now)
{
    int missed = 0;
    for (int v = 0; v < core->nodes_end; v++) {
        if (!in_set(core->table->voters, v)) {
            continue;
        }
        bool heard = v != core->slot && core->hearing[v].heard && !core_silent(core, v, now);
        missed += v == core->slot || (heard && in_set(core->hearing[v].last.missing, node));
    }
    return missed >= majority_of(core->table->voters);
}

/* A node that others hear, but not the leader, is out, too, but with more patience. */
static bool long_silent(const struct core *core, int node, time_ns now)
{
    const struct hearing *h = &core->hearing[node];
    return now > MAX(h->heard, h->since) + 2 * pace_get_suspect_timeout(core, node);
}

bool admission_has_grace_for_units(const struct core *core, int node, time_ns now)
{
    if (now >= core->hearing[node].since + UNIT_OWNER_GRACE_NS) {
        return false;
    }
    FOR_USED_VIPS(slot, vip, core->table) {
        if (vip->owner == node && units_follow_vip(core->table, vip)) {
            return true;
        }
    }
    return false;
}

static bool must_fence(const struct core *core, int i, time_ns now)
{
    if (!core->table->nodes[i].used || core->table->nodes[i].status != NODE_ADMITTED) {
        return false;
    }
    if (RULE(L1_SILENCE) && core_silent(core, i, now) && !admission_has_grace_for_units(core, i, now) &&
        (missed_by_majority(core, i, now) || long_silent(core, i, now))) {
        return true;
    }
    if (RULE(L1_RELEASE) && core->lead.unreleased[i].index != NEVER &&
        now > core->lead.unreleased[i].since + pace_get_release_timeout(core, i, now)) {
        return true;
    }
    if (!RULE(L1_DEAF) || !core->lead.lacking[i].since) {
        return false;
    }
    return now >= core_get_give_up_deadline(core, i) || now > core->lead.lacking[i].since + overview_patience(core, i);
}

/* Returns whether the voters can change only after this node, whose disk is dead, has been fenced. Either L5 waits for it, or a standby
 * could take its vote. */
static bool delays_change_of_voters(const struct core *core, int node)
{
    if (core->hearing[node].applied < core->table->voters_index) {
        return true;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        if (in_set(core->table->voters, node) && acking_standbys_is_eligible(core, slot)) {
            return true;
        }
    }
    return false;
}

/* Whether each VIP of the node is given to another one by the moves. */
static bool all_go_elsewhere(const struct core *core, int node, uint32_t n_moves)
{
    uint32_t owned = 0, moved = 0;
    FOR_FIRST(vip, core->table->vips, core->table->vips_end) {
        owned += vip->used && vip->owner == node;
    }
    FOR_FIRST(move, core->lead.moves, n_moves) {
        moved += core->table->vips[move->vip].owner == node && move->to != SLOT_NONE;
    }
    return moved == owned && (owned > 0 || delays_change_of_voters(core, node));
}

/* Hosts die together, and who rests is missed later: for a fence those count that spoke when they were to, if there are any. What they cannot be
 * given is left for the next plan. */
static uint64_t punctual(const struct core *core, uint64_t usable, time_ns now)
{
    uint64_t late = 0;
    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        late |= (uint64_t)(h->last.rests && now > h->heard + (REST_INTERVALS + 1) * pace_get_longest_interval(core)) << i;
    }
    return usable & ~late ? usable & ~late : usable;
}

/* A node whose disk is dead applies no move: what it has it loses by a fence, but only if there is a better place for it. */
static bool may_leave(const struct core *core, int i, time_ns now)
{
    return core->table->nodes[i].used && core->table->nodes[i].status == NODE_ADMITTED && disk_dead(core, i, now);
}

bool admission_fence(struct core *core, time_ns now, struct actions *actions)
{
    time_ns leave_at = core->lead.disk_leave_at; /* for all of them: who has nowhere to go does not keep the next one */
    for (int i = 0; i < core->nodes_end; i++) {
        bool must = must_fence(core, i, now);
        if (!must && !may_leave(core, i, now)) {
            continue;
        }
        if (!must && now < leave_at) {
            core_deadline(actions, leave_at);
            continue;
        }
        struct plan_input input;
        overview_plan_input(core, now, &input);
        input.excluded = 1ull << i;
        input.usable = punctual(core, input.usable, now);
        struct command *command = leader_command(core, COMMAND_FENCE);
        command->fence.node = (int8_t)i;
        command->fence.gen = core->table->nodes[i].gen;
        command->fence.moves = core->lead.moves;
        command->fence.n_moves = moves_urgent(
            core, plan_moves(&input, &core->lead.scratch, core->lead.moves, VIPS_MAX), now);
        if (!must && !all_go_elsewhere(core, i, command->fence.n_moves)) {
            core->lead.disk_leave_at = now + core_suspect(core);
            core_deadline(actions, core->lead.disk_leave_at);
            continue;
        }
        if (!must) {
            core_log(actions, LOG_DISK_DEAD, i, SLOT_NONE, 0);
        }
        homes_moves(core, command->fence.n_moves);
        core->lead.flaps[i].n = backoff_count_failure(plan_hold_down(core->table), core->lead.flaps[i].n, (now - core->lead.flaps[i].last) / MS);
        core->lead.flaps[i].last = now;
        core_log(actions, LOG_FENCE, i, SLOT_NONE, command->fence.n_moves);
        leader_propose(core, actions);
        return true;
    }
    return false;
}

/* L4's hold-down: none for the first few fences in a row, then longer and longer. */
static time_ns admit_at(const struct core *core, int i)
{
    uint32_t hold_ms = backoff_delay_ms(plan_hold_down(core->table), core->lead.flaps[i].n);
    return hold_ms == 0 || !RULE(L4_HOLD) ? 0 : core->lead.flaps[i].last + hold_ms * MS;
}

uint32_t core_hold_down_ms(const struct core *core, int node, time_ns now)
{
    time_ns at = core->table->nodes[node].status == NODE_ADMITTED || !core_is_leader(core) ? 0 : admit_at(core, node);
    return at > now ? (uint32_t)((at - now) / MS) + 1 : 0;
}

static bool may_admit(const struct core *core, int i, time_ns now, struct actions *actions)
{
    const struct node *n = &core->table->nodes[i];
    const struct hearing *h = &core->hearing[i];
    /* A node that is shutting down takes no VIP, but needs a lease for the connections that it still keeps. */
    bool has_left = n->leaving && (n->leaving_run != h->last.run || h->last.kept.n_connections == 0);
    if (n->status == NODE_ADMITTED || core_silent(core, i, now) || !h->heard || h->last.returns || has_left ||
        n->removing || !n->identity ||
        (RULE(L4_RELEASED) && (h->last.applied < n->fence || h->last.released < n->fence))) {
        return false;
    }
    if (i == core->slot && core->shutdown.has_begun) {
        return false;
    }
    core_deadline(actions, admit_at(core, i) > now ? admit_at(core, i) : NEVER);
    return admit_at(core, i) <= now;
}

bool admission_clear_or_admit(struct core *core, time_ns now, struct actions *actions)
{
    FOR_MEMBERS_OF(i, n, core) {
        bool admit = may_admit(core, i, now, actions);
        if (admit || (n->status == NODE_FENCED && core_get_promise_expiry(core, i) <= now)) {
            struct command *command = leader_command(core, admit ? COMMAND_ADMIT : COMMAND_CLEAR);
            command->node.node = (int8_t)i;
            command->node.fence = n->fence;
            command->node.since = n->since;
            core_log(actions, admit ? LOG_ADMIT : LOG_CLEAR, i, SLOT_NONE, 0);
            leader_propose(core, actions);
            return true;
        }
    }
    return false;
}
