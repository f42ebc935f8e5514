/* Placement, as a ladder. What is placed as one is a unit: a VIP of its own, or a group. For each unit the first step
 * that decides is the last:
 *
 *      1. A disabled VIP goes to nobody. A VIP whose last move is not settled stays (L3), whatever else is wished.
 *         A VIP whose move has failed at its provider or in its units belongs where it worked (plan_provider.c).
 *         A managed VIP whose only allowed node is drained goes there all the same (table/managed.h).
 *         A stateless VIP stays with a silent or fenced owner that still serves it (plan_absent.c).
 *         A paused VIP stays with an owner that can hold it, unless somebody has asked for a move (table/vip/pause.h).
 *      2. Only nodes that are able come into question: admitted, no witness, staying (neither drained nor leaving), in
 *         the VIP's set of nodes, with an interface for the address that is up, and passing each check that the VIP
 *         requires (its owner: not failing one); nor did its kernel refuse the address, nor was the VIP out of reach there, and somebody in its subnet has
 *         answered the node since its interface came up (its owner excepted), unless that is so of none. A node that cannot forward
 *         services is able to hold a VIP that has one only if no other node is, and so is a node whose interface
 *         keeps going down or, for a stateless VIP, whose gateway has stopped replying. For a new place, also
 *         usable: heard by the leader and with a lease. Nor may it be a node that has a VIP which this one must be apart from.
 *         A VIP does not flee from a failing check to a node on which that check has failed a moment ago.
 *         A stateless VIP avoids a node whose server has stopped listening, if it has a better place (plan_early.c).
 *         A failing port can drive a VIP away, and a VIP that need not move does not go where one fails (plan_ports.c).
 *         A group is asked as one; when no node can have all of it, its VIPs go their own ways.
 *      3. The node that it is pinned to (`vip move --to`).
 *      4. The node that is serving a stateless VIP by the link's decision, so that the return of a quorum moves nothing.
 *         Where a check with a weight fails that makes it prefer another node where less fails: that one.
 *         With failback: a node that it prefers to the one where it is, once that could have held it for as long as failback
 *         says, and for its hold-down: the group's, else the most cautious of the unit's VIPs', else the cluster's. Without (never), a preference
 *         draws nothing back.
 *         After the whole cluster was started: the node that it was on before, when that comes later than others. After a
 *         maintenance: the node that it was taken from.
 *         Else where it is. A group that is scattered gathers on one of its owners: the most preferred one, else the one
 *         with most of it.
 *      5. The nodes with the fewest failing ports, and of these the one with the greatest preference, less the weights of its failing checks.
 *      6. The node with the fewest VIPs for its capacity, counting what was placed before.
 *      7. The first node, by slot.
 *
 * Units are decided in this order, so that each knows what it has to be apart from: what cannot be moved, those that
 * are where they are pinned, those that stay, those that follow a pin, those that are drawn back, scattered groups, groups that need a place, VIPs
 * that need one; each by slot. One that finds none only because of what it must be apart from is made room for, when those
 * can go elsewhere (plan_room.c). Then the loads are evened out (plan_spread.c), among VIPs that move anyway or,
 * when that is asked for, all. A unit that needs a place and finds none
 * keeps its owner: it is held again as soon as that one is able again, and a move to nobody would help no one. Only where a
 * failing check says so (`all-failed: release`) it goes to nobody. A stateless VIP goes to a drained or failing node instead
 * (plan_last_resort.c). */

#include "placement/plan.h"

#include "placement/plan_private.h"
#include "table/condition.h"

#define COST_SCALE_MAX ((uint64_t)1 << 24) /* times twice the VIPs times LOAD_COST fits 64 bits many times over */

/* Step 1. */
static void put_fixed(struct plan *plan)
{
    struct plan_scratch *scratch = plan->scratch;

    FOR_PLANNED(slot, plan) {
        int owner = plan->table->vips[slot].owner;

        if ((scratch->aux[slot] & PLAN_FIXED) != 0) {
            scratch->target[slot] = (int8_t)owner;
            if (owner != SLOT_NONE) {
                scratch->load[owner]++;
            }
            plan_bar(plan, slot);
        }
    }
}

static bool is_decided(const struct plan *plan, int unit)
{
    FOR_UNIT(vip, plan, unit) {
        if (plan->scratch->target[vip] == UNDECIDED) {
            return false;
        }
    }
    return true;
}

/* A home that is not usable now keeps what it has, and is given nothing; with no home at all, every VIP keeps its
 * owner. */
static void put_home(struct plan *plan, int unit, int home)
{
    if (plan_in(plan->open, home)) {
        plan_put(plan, unit, home);
        return;
    }
    FOR_UNIT(vip, plan, unit) {
        if (plan->scratch->target[vip] == UNDECIDED) {
            int owner = plan_released(plan, vip) ? SLOT_NONE : plan->table->vips[vip].owner;

            plan->scratch->target[vip] = (int8_t)owner;
            if (owner != SLOT_NONE) {
                plan->scratch->load[owner]++;
            }
            plan_bar(plan, vip);
        }
    }
}

static void put_at_fallback_node(struct plan *plan, int unit)
{
    int node = plan_find_fallback_node(plan, unit);

    if (node != SLOT_NONE) {
        plan_put(plan, unit, node);
        plan->scratch->aux[unit] |= PLAN_KEPT;
    }
}

static void put_on_drained_node(struct plan *plan, int unit)
{
    uint64_t nodes = plan->table->vips[unit].settings.nodes & plan->input->usable & ~plan->base;

    if (nodes == 0) {
        return;
    }
    int node = __builtin_ctzll(nodes);
    if (!plan_is_exempt_from_drain(plan, unit, node) || plan_in(plan_forbidden(plan, unit), node)) {
        return;
    }
    enum condition_kind condition = plan_find_condition(plan, unit, node);
    if (condition == CONDITION_NONE || condition_has_effect(condition, EFFECT_LAST_CHOICE)) {
        plan_put(plan, unit, node);
    }
}

static void put_with_owner(struct plan *plan, int unit)
{
    plan_put(plan, unit, plan->table->vips[unit].owner);
    plan->scratch->aux[unit] |= PLAN_KEPT;
}

/* What no node can be given, nor keep, stays where it is: known before others are placed next to it. */
static void put_stuck(struct plan *plan, int unit)
{
    if (plan_home(plan, unit) == SLOT_NONE && (plan->scratch->able[unit] & plan->open) == 0) {
        put_home(plan, unit, SLOT_NONE);
    }
}

/* Step 3. */
static void put_pinned(struct plan *plan, int unit)
{
    int pin = plan_pin(plan, unit);
    uint64_t nodes = plan->scratch->able[unit] & plan->open;

    if (pin == plan_home(plan, unit) && pin != SLOT_NONE) {
        nodes |= 1ull << pin;
    }
    if (plan_in(nodes & ~plan_forbidden(plan, unit), pin)) {
        put_home(plan, unit, pin);
        plan->scratch->aux[unit] |= PLAN_BY_PIN;
    }
}

/* All of it is where it stays if nothing asks it to move. */
static bool is_at_home(const struct plan *plan, int unit)
{
    int home = plan_home(plan, unit);

    FOR_UNIT(vip, plan, unit) {
        if (plan->table->vips[vip].owner != home) {
            return false;
        }
    }
    return home != SLOT_NONE;
}

static bool is_where_pinned(const struct plan *plan, int unit)
{
    return is_at_home(plan, unit) && plan_pin(plan, unit) == plan_home(plan, unit);
}

/* The unit, or its group, says which nodes it prefers. */
static bool prefers_any(const struct plan *plan, int unit)
{
    int group = plan->table->vips[unit].group;
    bool any = group != SLOT_NONE && plan->table->groups[group].n_prefers > 0;

    FOR_UNIT(vip, plan, unit) {
        any |= plan->table->vips[vip].settings.n_prefers > 0;
    }
    return any;
}

/* Step 4, a check with a weight fails where the unit is: the most preferred node now where less fails, or SLOT_NONE. */
static int driven_to(const struct plan *plan, int unit)
{
    int home = plan_home(plan, unit);
    int32_t lowered = home == SLOT_NONE ? 0 : plan_lowered(plan, unit, home);
    uint64_t better = 0;

    if (lowered == 0 || !prefers_any(plan, unit)) {
        return SLOT_NONE;
    }
    FOR_BITS(node, plan_candidates(plan, unit)) {
        bool is_better = plan_weight(plan, unit, node) > plan_weight(plan, unit, home) && plan_lowered(plan, unit, node) < lowered;

        better |= (uint64_t)is_better << node;
    }
    return better == 0 ? SLOT_NONE : plan_best(plan, unit, better);
}

/* Step 4, failback: where the unit is drawn to, or SLOT_NONE. Notes when one that is not steady yet may be. */
static int drawn_to(const struct plan *plan, int unit)
{
    enum plan_failback of;
    int driven = driven_to(plan, unit);

    if (driven != SLOT_NONE) {
        return driven;
    }
    uint32_t failback_ms = plan_failback_ms(plan, unit, &of);
    int home = plan_home(plan, unit);
    uint64_t better = 0;

    if (failback_ms == 0 || home == SLOT_NONE) {
        return SLOT_NONE;
    }
    int32_t weight = plan_weight(plan, unit, home);
    FOR_BITS(node, plan_candidates(plan, unit)) {
        if (plan_weight(plan, unit, node) > weight && plan_is_ripe(plan, unit, node, failback_ms == 1 ? 0 : failback_ms)) {
            better |= 1ull << node;
        }
    }
    return better == 0 ? SLOT_NONE : plan_best(plan, unit, better);
}

static bool has_preference(const struct plan *plan, int unit)
{
    const struct vip *vip = &plan->table->vips[unit];

    return vip->group != SLOT_NONE || vip->settings.n_prefers > 0;
}

static bool is_drawn(const struct plan *plan, int unit)
{
    return has_preference(plan, unit) && drawn_to(plan, unit) != SLOT_NONE;
}

static void put_drawn(struct plan *plan, int unit)
{
    plan_put(plan, unit, drawn_to(plan, unit));
    plan->scratch->aux[unit] |= PLAN_CROWDED; /* the same reason: a rule asks for it */
}

/* Step 4: where the unit was before, or SLOT_NONE: nowhere else than it is, or it cannot go there now. */
static int returns_to(const struct plan *plan, int unit)
{
    FOR_UNIT(vip, plan, unit) {
        int was = plan_was_on(plan, vip);

        if (was != SLOT_NONE) {
            bool away = was != plan_home(plan, unit) && plan_in(plan_candidates(plan, unit), was);

            return away && plan_is_ripe(plan, unit, was, 0) ? was : SLOT_NONE;
        }
    }
    return SLOT_NONE;
}

static bool is_returning(const struct plan *plan, int unit)
{
    return returns_to(plan, unit) != SLOT_NONE;
}

static void put_returning(struct plan *plan, int unit)
{
    plan_put(plan, unit, returns_to(plan, unit));
    plan->scratch->aux[unit] |= PLAN_KEPT | PLAN_CROWDED; /* it is not sent elsewhere, as it moves anyway */
}

bool plan_has_returned(const struct plan *plan, int unit)
{
    uint32_t both = PLAN_KEPT | PLAN_CROWDED;

    FOR_UNIT(vip, plan, unit) {
        if (plan_was_on(plan, vip) != SLOT_NONE) {
            return (plan->scratch->aux[unit] & both) == both && plan->scratch->target[unit] == plan_was_on(plan, vip);
        }
    }
    return false;
}

/* Step 4: the candidates that serve the unit by the link's decision. */
static uint64_t find_serving_candidates(const struct plan *plan, int unit)
{
    uint64_t holders = plan_find_link_holders(plan, unit);

    return holders == 0 ? 0 : holders & plan_candidates(plan, unit);
}

static bool has_link_holdings(const struct plan_input *input)
{
    return input->link_holdings != NULL && input->link_holdings->nodes != 0;
}

static bool is_served_by_link(const struct plan *plan, int unit)
{
    return find_serving_candidates(plan, unit) != 0;
}

static void put_where_served(struct plan *plan, int unit)
{
    uint64_t holders = find_serving_candidates(plan, unit);
    int home = plan_home(plan, unit);

    plan_put(plan, unit, plan_in(holders, home) ? home : plan_best(plan, unit, holders));
    plan->scratch->aux[unit] |= PLAN_KEPT | PLAN_CROWDED;
}

/* A role check with a weight drives the unit away, and the pause does not excuse that check. */
static bool follows_role(const struct plan *plan, int unit)
{
    uint64_t unexcused = 0;

    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &plan->table->vips[slot];

        unexcused |= table_checks_of(plan->table, vip) & ~pause_get_ignored_checks(plan->table, vip);
    }
    FOR_BITS(check, unexcused & plan->table->roles) {
        if (plan_in(plan->table->checks[check].failing, plan_home(plan, unit))) {
            return driven_to(plan, unit) != SLOT_NONE;
        }
    }
    return false;
}

static bool stays_for_pause(const struct plan *plan, int unit)
{
    bool is_paused = false;

    FOR_UNIT(vip, plan, unit) {
        is_paused |= vip_is_paused(&plan->table->vips[vip]);
    }
    if (!is_paused || !is_at_home(plan, unit) || follows_role(plan, unit)) {
        return false;
    }
    uint64_t others = plan->scratch->able[unit] & plan->open & ~(1ull << plan_home(plan, unit));
    return !plan_in(others, plan_pin(plan, unit)) && !plan_in(plan_forbidden(plan, unit), plan_home(plan, unit)) &&
           !is_returning(plan, unit) && !(has_link_holdings(plan->input) && is_served_by_link(plan, unit));
}

static bool is_at_rest(const struct plan *plan, int unit)
{
    return is_at_home(plan, unit) && !plan_in(plan->scratch->able[unit] & plan->open, plan_pin(plan, unit)) &&
           !is_drawn(plan, unit) && !is_returning(plan, unit);
}

/* Step 4; a unit that an apart-from rule drives away stays, too, when there is nowhere else. */
static void put_staying(struct plan *plan, int unit)
{
    int home = plan_home(plan, unit);

    if (home == SLOT_NONE) {
        return;
    }
    if (!plan_in(plan_forbidden(plan, unit), home)) {
        put_home(plan, unit, home);
    } else if ((plan_candidates(plan, unit) & ~(1ull << home)) != 0) {
        plan->scratch->aux[unit] |= PLAN_CROWDED;
    } else {
        put_home(plan, unit, SLOT_NONE);
    }
}

static void put_anew(struct plan *plan, int unit)
{
    int node = plan_best(plan, unit, plan_candidates(plan, unit));

    if (plan->input->patient && plan_can_wait(plan, unit) && plan_awaits(plan, unit, node)) {
        plan->scratch->awaits = true;
        put_home(plan, unit, SLOT_NONE);
    } else if (node != SLOT_NONE) {
        plan_put(plan, unit, node);
    } else if (plan_home(plan, unit) != SLOT_NONE || !plan_make_room(plan, unit)) {
        put_home(plan, unit, SLOT_NONE);
    }
}

static void for_undecided(struct plan *plan, bool (*which)(const struct plan *, int),
                          void (*put)(struct plan *, int))
{
    FOR_PLANNED(slot, plan) {
        if ((plan->scratch->aux[slot] & PLAN_UNIT) != 0 && which(plan, slot) && !is_decided(plan, slot)) {
            put(plan, slot);
        }
    }
}

static bool any(const struct plan *plan, int unit)
{
    return true;
}

static bool several(const struct plan *plan, int unit)
{
    return plan_size(plan, unit) > 1;
}

static uint32_t capacity_of(const struct node *node)
{
    return node->capacity != 0 ? node->capacity : CAPACITY_DEFAULT;
}

static uint64_t common(uint64_t a, uint64_t b)
{
    while (b != 0) {
        uint64_t rest = a % b;

        a = b;
        b = rest;
    }
    return a;
}

/* The reciprocals of the capacities, as whole numbers: exact as long as their least common multiple is small, so that what is
 * equal stays equal; else rounded. */
static void set_costs(struct plan *plan)
{
    uint64_t scale = 1;

    FOR_BITS(node, plan->base) {
        uint64_t capacity = capacity_of(&plan->table->nodes[node]);

        scale = scale / common(scale, capacity) * capacity;
        if (scale > COST_SCALE_MAX) {
            scale = COST_SCALE_MAX;
            break;
        }
    }
    for (int node = 0; node < NODES_MAX; node++) {
        plan->cost[node] = scale / capacity_of(&plan->table->nodes[node]);
        if (plan->cost[node] == 0) {
            plan->cost[node] = 1; /* This happens only to nodes that cannot be given VIPs. */
        }
    }
}

bool plan_rebalances(const struct table *table)
{
    return (table->settings.rebalance || table->rebalance != 0) && !maintenance_is_open(&table->maintenance);
}

void plan_decide(const struct plan_input *input, struct plan_scratch *scratch, struct plan *ret)
{
    *ret = (struct plan){.input = input, .table = input->table, .scratch = scratch, .base = plan_staying(input)};
    ret->open = ret->base & input->usable;
    ret->lowering = plan_lowering(input->table);
    plan_collect_stopped_servers(ret);
    plan_collect_failing_ports(ret);
    scratch->ripe_ms = UINT32_MAX;
    scratch->awaits = false;
    set_costs(ret);
    plan_units(ret);
    put_fixed(ret);
    for_undecided(ret, stays_for_pause, put_with_owner);
    for_undecided(ret, any, plan_exclude_doubting_nodes);
    plan_follow_ports(ret);
    plan_exclude_stopped_nodes(ret);
    for_undecided(ret, any, put_at_fallback_node);
    if (input->table->managed_index != 0) {
        for_undecided(ret, any, put_on_drained_node);
    }
    if (input->served_in_absence != NULL) {
        for_undecided(ret, plan_stays_with_absent_owner, put_with_owner);
    }
    for_undecided(ret, any, put_stuck);
    for_undecided(ret, is_where_pinned, put_pinned);
    if (has_link_holdings(input)) {
        for_undecided(ret, is_served_by_link, put_where_served);
    }
    for_undecided(ret, is_at_rest, put_staying);
    for_undecided(ret, any, put_pinned);
    for_undecided(ret, is_drawn, put_drawn);
    for_undecided(ret, is_returning, put_returning);
    for_undecided(ret, any, put_staying);
    for_undecided(ret, several, put_anew);
    for_undecided(ret, any, put_anew);
    plan_spread(ret);
    plan_place_on_last_resorts(ret);
}
