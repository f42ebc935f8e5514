/* The moves that lead to the wanted placement, and the reason of each. */

#include "placement/plan_private.h"
#include "table/vip/blocked.h"
#include "table/vip/fallback.h"
#include "table/vip/last_resort.h"
#include "table/managed.h"
#include "table/vip/refusal.h"
#include "table/role.h"

/* Returns whether the move only records that another node has taken the unit from an owner that did not serve it. */
static bool follows_link_holder(const struct plan *plan, int slot)
{
    uint64_t holders = plan_find_link_holders(plan, plan_leader(plan, slot));

    return plan_in(holders, plan->scratch->target[slot]) && !plan_in(holders, plan->table->vips[slot].owner);
}

static enum reason reason_of(const struct plan *plan, int slot)
{
    const struct vip *vip = &plan->table->vips[slot];
    int unit = plan_leader(plan, slot);
    uint32_t flags = plan->scratch->aux[unit];

    if (vip->owner < 0) {
        return REASON_NEW;
    }
    const struct node *owner = &plan->table->nodes[vip->owner];
    if (!owner->used || owner->status != NODE_ADMITTED || plan_in(plan->input->excluded, vip->owner)) {
        return REASON_CRASH;
    }
    if (owner->draining || owner->leaving || plan_in(plan->input->drained, vip->owner)) {
        return REASON_DRAIN;
    }
    const struct link *link = table_link_for(plan->table, vip->owner, vip);
    if (link == NULL || !link->up || plan_in(plan->barred, vip->owner) || plan_outside(plan, slot, vip->owner) || plan_fails(plan, unit, vip->owner)) {
        return REASON_HEALTH;
    }
    if (plan_find_fallback_node(plan, unit) != SLOT_NONE || (flags & PLAN_EARLY) != 0) {
        return REASON_HEALTH;
    }
    if ((flags & PLAN_BY_PIN) != 0) {
        return REASON_MANUAL;
    }
    if ((flags & PLAN_CROWDED) != 0 && plan->scratch->target[slot] != SLOT_NONE &&
        plan_lowered(plan, unit, vip->owner) > plan_lowered(plan, unit, plan->scratch->target[slot])) {
        return REASON_HEALTH; /* a check with a weight */
    }
    if (follows_link_holder(plan, slot)) {
        return REASON_CRASH; /* The leader may learn of the new holder before it has fenced the owner. */
    }
    if (plan_has_returned(plan, unit)) {
        return REASON_RETURN;
    }
    if (owner->witness || !plan_in(vip->settings.nodes == 0 ? UINT64_MAX : vip->settings.nodes, vip->owner) ||
        (flags & PLAN_CROWDED) != 0 || (plan_size(plan, unit) > 1 && (flags & PLAN_EVENED) == 0)) {
        return REASON_PREFER;
    }
    return plan_in(vip_get_nodes_without_service(vip), vip->owner) && vip->obstacles.refusal.kind != REFUSAL_NONE ? REASON_HEALTH : REASON_REBALANCE;
}

/* The move that the VIP needs, if any. */
static bool move_of(const struct plan *plan, int slot, struct move *ret)
{
    const struct vip *vip = &plan->table->vips[slot];
    uint32_t flags = plan->scratch->aux[slot];
    int to = plan->scratch->target[slot];
    bool active = (flags & PLAN_ACTIVE) != 0;

    if (!vip_is_there(vip) || (flags & PLAN_FIXED) != 0) {
        return false;
    }
    if (!active) {
        if (vip->owner == SLOT_NONE ||
            (plan->input->unsettled != NULL && bitset_test(plan->input->unsettled, slot))) {
            return false;
        }
        to = SLOT_NONE;
    }
    if (to == vip->owner) {
        return false;
    }
    *ret = (struct move){
        .vip = (uint16_t)slot,
        .to = (int8_t)to,
        .reason = active ? reason_of(plan, slot) : REASON_DISABLED,
        .moved = vip->moved,
    };
    return true;
}

static bool ends_outage(const struct move *move)
{
    return move->reason == REASON_NEW || move->reason == REASON_CRASH || move->reason == REASON_HEALTH;
}

uint32_t plan_moves(const struct plan_input *input, struct plan_scratch *scratch, struct move *ret_moves, uint32_t max)
{
    struct plan plan;
    struct move move;
    uint32_t urgent = 0, others = 0, n = 0;

    plan_decide(input, scratch, &plan);
    FOR_PLANNED(slot, &plan) {
        if (move_of(&plan, slot, &move)) {
            urgent += ends_outage(&move);
        }
    }
    urgent = MIN(urgent, max);
    others = max - urgent;
    FOR_PLANNED(slot, &plan) {
        if (!move_of(&plan, slot, &move)) {
            continue;
        }
        uint32_t *room = ends_outage(&move) ? &urgent : &others;
        if (*room > 0) {
            --*room;
            ret_moves[n++] = move;
        }
    }
    plan_add_causes(&plan, ret_moves, n);
    return n;
}

/* Returns the nodes on which the VIP's units have failed, but may well start when they are tried after the owner's drain or failure. */
static uint64_t find_nodes_worth_retrying(const struct plan_input *input, const struct vip *vip)
{
    const struct table *table = input->table;

    if (!plan_in(input->excluded, vip->owner)) {
        return fallback_find_nodes_for_drain_to_retry(table, vip);
    }
    if (table->settings.unit_failure_expiry_ms == 0 || vip->refused == 0 || vip->obstacles.refusal.kind == REFUSAL_UNIT) {
        return 0;
    }
    return vip_get_refusing_nodes(vip, REFUSAL_UNIT) & ~blocked_find_nodes(table, (int)(vip - table->vips));
}

/* Clients reach it where it is, and would not there. */
static bool would_be_lost(const struct plan_input *input, const struct vip *vip, int to)
{
    const struct table *table = input->table;
    uint64_t failing = (vip->refused & ~find_nodes_worth_retrying(input, vip)) | vip->unreached;
    const struct link *from = vip->owner == SLOT_NONE ? NULL : table_link_for(table, vip->owner, vip), *there = table_link_for(table, to, vip);

    return (plan_in(failing, to) && !plan_in(vip_fails_at(vip), vip->owner)) || (there != NULL && there->alone_ms != 0 && from != NULL && from->answered);
}

static bool can_forward_services(const struct table *table, int node)
{
    return node_faults_find_effect(&table->nodes[node].faults, EFFECT_LAST_CHOICE_FOR_SERVICES) == CONDITION_NONE;
}

/* A drain does no harm if the VIP's services do not work on its present owner either. */
static bool services_would_be_lost(const struct plan_input *input, const struct move *move)
{
    const struct table *table = input->table;
    int owner = table->vips[move->vip].owner;

    if (can_forward_services(table, move->to) || table_service_of_vip(table, move->vip) == NULL) {
        return false;
    }
    return owner == SLOT_NONE || plan_in(input->excluded, owner) || can_forward_services(table, owner);
}

/* A node that is expected to fail the VIP's units does not replace a failed owner, even if they fail on that owner too. */
static bool units_would_be_lost(const struct plan_input *input, const struct move *move)
{
    const struct vip *vip = &input->table->vips[move->vip];
    uint64_t failing = vip_get_refusing_nodes(vip, REFUSAL_UNIT) & ~find_nodes_worth_retrying(input, vip);

    return plan_in(input->excluded, vip->owner) && plan_in(failing, move->to);
}

/* A last resort replaces a failed owner only if it is healthy, and is never a reason to permit a drain. */
static bool is_poor_last_resort(const struct plan_input *input, const struct move *move)
{
    const struct table *table = input->table;
    const struct vip *vip = &table->vips[move->vip];

    if (!vip->settings.stateless) {
        return false;
    }
    bool can_serve = table_passing(table, vip, 1ull << move->to) != 0;
    enum link_fitness fitness = last_resort_get_fitness(table, vip, move->to, input->drained, can_serve);
    return fitness > (plan_in(input->drained, vip->owner) ? LINK_FIT : LINK_DRAINED);
}

uint32_t plan_stranded(const struct plan_input *input, const struct move *moves, uint32_t n, uint64_t ret[VIPS_MAX / 64])
{
    uint64_t gone = input->excluded | input->drained;
    uint32_t stranded = 0;

    for (int word = 0; word < VIPS_MAX / 64; word++) {
        ret[word] = 0;
    }
    for (int slot = 0; slot < input->table->vips_end; slot++) {
        const struct vip *vip = &input->table->vips[slot];
        bool without = vip->owner == SLOT_NONE || plan_in(gone, vip->owner);

        if (plan_in(input->drained & ~input->excluded, vip->owner) && managed_is_vip_bound(input->table, vip)) {
            continue;
        }
        /* If a node fails, another one is expected to get its roles. A drain moves no role. */
        if (vip->owner != SLOT_NONE && plan_in(input->excluded, vip->owner) && role_can_move_vip(input->table, vip, input->usable & ~gone)) {
            continue;
        }
        ret[slot / 64] |= (uint64_t)(vip_is_there(vip) && vip->settings.enabled && without) << slot % 64;
    }
    FOR_FIRST(move, moves, n) {
        bool has_place = move->to != SLOT_NONE && !would_be_lost(input, &input->table->vips[move->vip], move->to) &&
                         !services_would_be_lost(input, move) && !units_would_be_lost(input, move) && !is_poor_last_resort(input, move);

        ret[move->vip / 64] &= ~((uint64_t)has_place << move->vip % 64);
    }
    for (int word = 0; word < VIPS_MAX / 64; word++) {
        stranded += (uint32_t)__builtin_popcountll(ret[word]);
    }
    return stranded;
}
