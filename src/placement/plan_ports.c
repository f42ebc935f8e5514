/* Ranks nodes by the ports that fail on them (docs/design/placement.md#failing-ports). */

#include "placement/plan_private.h"
#include "table/vip/port_moves.h"
#include "table/vip/provider.h"
#include "table/vip/readiness.h"

void plan_collect_failing_ports(struct plan *plan)
{
    FOR_FIRST(port, plan->table->learnt_ports.items, plan->table->learnt_ports.n) {
        if (learnt_port_get_failing_nodes(port) != 0) {
            bitset_assign(plan->with_failing_port, port->vip, true);
            plan->has_failing_ports = true;
        }
    }
}

/* ------------------------------------------------------------------ the ranking */

static bool has_failing_port(const struct plan *plan, int unit)
{
    if (!plan->has_failing_ports) {
        return false;
    }
    FOR_UNIT(slot, plan, unit) {
        if (bitset_test(plan->with_failing_port, slot)) {
            return true;
        }
    }
    return false;
}

/* Adds the number of the unit's ports that fail on each node to `counts`. */
static void count_failing_ports(const struct plan *plan, int unit, unsigned counts[NODES_MAX])
{
    FOR_UNIT(slot, plan, unit) {
        const struct learnt_port *ports;
        unsigned n_ports = readiness_get_ports(plan->table, slot, &ports);

        FOR_FIRST(port, ports, n_ports) {
            FOR_BITS(node, learnt_port_get_failing_nodes(port)) {
                counts[node]++;
            }
        }
    }
}

static uint64_t select_nodes_below(const unsigned counts[NODES_MAX], uint64_t nodes, unsigned limit)
{
    uint64_t selected = 0;

    FOR_BITS(node, nodes) {
        selected |= (uint64_t)(counts[node] < limit) << node;
    }
    return selected;
}

uint64_t plan_select_readiest(const struct plan *plan, int unit, uint64_t nodes)
{
    if (!has_failing_port(plan, unit) || nodes == 0) {
        return nodes;
    }
    unsigned counts[NODES_MAX] = {};
    unsigned fewest = LEARNT_PORTS_TOTAL_MAX;

    count_failing_ports(plan, unit, counts);
    FOR_BITS(node, nodes) {
        fewest = MIN(fewest, counts[node]);
    }
    return select_nodes_below(counts, nodes, fewest + 1);
}

uint64_t plan_select_as_ready(const struct plan *plan, int unit, uint64_t nodes, int other)
{
    if (!has_failing_port(plan, unit) || other == SLOT_NONE) {
        return nodes;
    }
    unsigned counts[NODES_MAX] = {};

    count_failing_ports(plan, unit, counts);
    return select_nodes_below(counts, nodes, counts[other] + 1);
}

static uint64_t select_readier(const struct plan *plan, int unit, uint64_t nodes, int other)
{
    unsigned counts[NODES_MAX] = {};

    count_failing_ports(plan, unit, counts);
    return select_nodes_below(counts, nodes, counts[other]);
}

uint64_t plan_find_harmful_nodes(const struct plan *plan, int unit)
{
    uint64_t harmful = 0;

    if (!has_failing_port(plan, unit)) {
        return 0;
    }
    FOR_UNIT(slot, plan, unit) {
        harmful |= port_moves_find_harmful_nodes(plan->table, slot, plan->table->vips[slot].owner);
    }
    return harmful;
}

/* ------------------------------------------------------------------ leaving the owner */

static int find_origin(const struct plan *plan, int unit)
{
    FOR_UNIT(slot, plan, unit) {
        int origin = port_moves_get_origin(&plan->table->vips[slot]);

        if (origin != SLOT_NONE) {
            return origin;
        }
    }
    return SLOT_NONE;
}

enum port_departure plan_find_port_departure(const struct plan *plan, int unit)
{
    const struct table *table = plan->table;
    struct owner_failures all = {};
    bool is_forced = false;
    bool keeps_connections = true;

    if (!has_failing_port(plan, unit)) {
        return DEPARTURE_NONE;
    }
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &table->vips[slot];
        const struct owner_failures own = port_moves_find_owner_failures(table, slot);

        if (vip->owner != table->vips[unit].owner || (plan->scratch->aux[slot] & PLAN_FIXED) != 0) {
            return DEPARTURE_NONE;
        }
        all.has_new_one |= own.has_new_one;
        all.clients_try |= own.clients_try;
        all.has_later_one |= own.has_later_one;
        is_forced |= vip->is_move_forced;
        keeps_connections &= !own.is_router && early_move_suits_vip(table, vip);
    }
    if (all.has_new_one && !is_forced && find_origin(plan, unit) != SLOT_NONE) {
        return DEPARTURE_UNDOES_MOVE;
    }
    bool clients_try = is_forced ? all.has_later_one : all.clients_try;
    return clients_try && keeps_connections ? DEPARTURE_FOR_CLIENTS : DEPARTURE_NONE;
}

/* A drain does not count against the origin, because the VIP worked there a moment ago. */
static uint64_t find_origin_to_return_to(const struct plan *plan, int unit)
{
    int origin = find_origin(plan, unit);

    if (!plan_can_fall_back_to(plan, unit, origin)) {
        return 0;
    }
    return 1ull << origin & ~plan->scratch->barred[unit];
}

/* Returns whether the unit leaves its owner, which is able to hold it, for a node that fails fewer ports. */
static bool leave_owner(struct plan *plan, int unit)
{
    struct plan_scratch *scratch = plan->scratch;
    enum port_departure departure = plan_find_port_departure(plan, unit);
    int owner = (int)plan->table->vips[unit].owner;

    if (departure == DEPARTURE_NONE) {
        return false;
    }
    uint64_t others = scratch->able[unit] & plan->open & ~scratch->barred[unit];
    uint64_t better = select_readier(plan, unit, others, owner);
    if (better != 0) {
        scratch->able[unit] = better;
        scratch->aux[unit] |= PLAN_EARLY;
        return true;
    }
    if (departure != DEPARTURE_UNDOES_MOVE) {
        return false;
    }
    better = select_readier(plan, unit, find_origin_to_return_to(plan, unit), owner);
    if (better != 0) {
        plan_put(plan, unit, __builtin_ctzll(better));
        scratch->aux[unit] |= PLAN_EARLY | PLAN_KEPT;
    }
    return better != 0;
}

/* ------------------------------------------------------------------ planned moves */

/* A drain that is only assumed, as by a dry run, shows where the VIP would have to go. */
static bool can_outstay_drain(const struct plan *plan, int unit)
{
    int owner = (int)plan->table->vips[unit].owner;

    if (plan_in(plan->input->drained | plan->input->excluded, owner)) {
        return false;
    }
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &plan->table->vips[slot];

        if (vip->owner != owner || !port_moves_can_outstay_drain(plan->table, vip)) {
            return false;
        }
    }
    return true;
}

/* Returns the nodes that the unit may have although a port fails there: its pin, and where it is now. */
static uint64_t find_accepted_nodes(const struct plan *plan, int unit)
{
    int pin = plan_pin(plan, unit);
    uint64_t nodes = pin == SLOT_NONE ? 0 : 1ull << pin;

    FOR_UNIT(slot, plan, unit) {
        int owner = (int)plan->table->vips[slot].owner;

        if (owner != SLOT_NONE) {
            nodes |= 1ull << owner;
        }
    }
    return nodes;
}

/* A unit that works on its owner makes no move that harms a port, as long as it has a choice. */
static void avoid_harmful_nodes(struct plan *plan, int unit, bool may_stay)
{
    struct plan_scratch *scratch = plan->scratch;
    uint64_t harmful = plan_find_harmful_nodes(plan, unit) & ~find_accepted_nodes(plan, unit);
    uint64_t others = scratch->able[unit] & plan->open & ~scratch->barred[unit];

    if (may_stay || (others & ~harmful) != 0) {
        scratch->able[unit] &= ~harmful;
    } else if (others != 0 && can_outstay_drain(plan, unit)) {
        plan_put(plan, unit, plan->table->vips[unit].owner);
        scratch->aux[unit] |= PLAN_KEPT;
    }
}

static void follow_ports_of_unit(struct plan *plan, int unit)
{
    int owner = (int)plan->table->vips[unit].owner;

    if (plan_home(plan, unit) != SLOT_NONE) {
        if (!leave_owner(plan, unit)) {
            avoid_harmful_nodes(plan, unit, true);
        }
    } else if (owner != SLOT_NONE && plan_on_node(plan->input, owner) == CONDITION_DRAINED) {
        avoid_harmful_nodes(plan, unit, false);
    }
}

void plan_follow_ports(struct plan *plan)
{
    if (!plan->has_failing_ports) {
        return;
    }
    plan_bar_from_present_owners(plan);
    FOR_PLANNED(slot, plan) {
        bool is_open =
            (plan->scratch->aux[slot] & PLAN_UNIT) != 0 && plan->scratch->target[slot] == UNDECIDED;

        if (is_open && has_failing_port(plan, slot)) {
            follow_ports_of_unit(plan, slot);
        }
    }
    plan_bar_all(plan);
}

/* ------------------------------------------------------------------ predictions */

bool plan_has_failing_ports(const struct table *table)
{
    FOR_FIRST(port, table->learnt_ports.items, table->learnt_ports.n) {
        if (learnt_port_get_failing_nodes(port) != 0) {
            return true;
        }
    }
    return false;
}

struct port_harm plan_find_port_harm(const struct table *table, const struct move *move)
{
    int owner = (int)table->vips[move->vip].owner;
    bool is_outage = move->reason == REASON_NEW || move->reason == REASON_CRASH;

    if (is_outage || early_move_has_cause(move->cause.kind)) {
        return (struct port_harm){};
    }
    return (struct port_harm){port_moves_find_harmed_port(table, move->vip, owner, move->to), move->to};
}
