/* Plans the early moves of stateless VIPs, away from servers that have stopped listening
 * (docs/design/early-moves.md). */

#include "placement/plan_private.h"

void plan_collect_stopped_servers(struct plan *plan)
{
    plan->stopped_checks = 0;
    FOR_BITS(node, plan->open) {
        if (plan->input->stopped != NULL) {
            plan->stopped_checks |= plan->input->stopped[node].checks;
        }
    }
}

/* Returns those of the checks that the node reports. */
static uint64_t get_stopped_checks(const struct plan *plan, int node, uint64_t checks)
{
    return plan->stopped_checks != 0 ? plan->input->stopped[node].checks & checks : 0;
}

static uint64_t find_nodes_that_report(const struct plan *plan, uint64_t checks)
{
    uint64_t nodes = 0;

    FOR_BITS(node, plan->open) {
        if (get_stopped_checks(plan, node, checks) != 0) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

uint64_t plan_find_stopped_nodes(const struct plan *plan, int slot)
{
    if (plan->stopped_checks == 0) {
        return 0;
    }
    return find_nodes_that_report(plan, early_move_get_checks(plan->table, &plan->table->vips[slot]));
}

/* Returns the checks that can move the unit early. All of its VIPs must be suited, and share an owner. */
static uint64_t find_checks_of_unit(const struct plan *plan, int unit)
{
    const struct table *table = plan->table;
    uint64_t checks = 0;

    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &table->vips[slot];

        if (!early_move_suits_vip(table, vip) || vip->owner != table->vips[unit].owner) {
            return 0;
        }
        checks |= early_move_get_checks(table, vip);
    }
    return checks;
}

/* The node that the unit has left early does not count. It has run its checks often since then, so its report
 * is more recent than its doubt. */
static uint64_t find_doubting_nodes(const struct plan *plan, int unit, uint64_t checks)
{
    uint64_t nodes = 0;

    if (plan->input->doubts == NULL) {
        return 0;
    }
    FOR_BITS(node, plan->open) {
        if ((plan->input->doubts[node] & checks) != 0 &&
            !early_move_has_left(&plan->table->vips[unit], node)) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

/* Returns the nodes on which one of the checks fails. A weighted check leaves them able to hold the unit. */
static uint64_t find_failing_nodes(const struct table *table, uint64_t checks)
{
    uint64_t nodes = 0;

    FOR_BITS(check, checks) {
        nodes |= table->checks[check].failing;
    }
    return nodes;
}

/* Returns whether the owner's report is newer than the unit's arrival. An older one may be outdated, because
 * only the next regular run of the check ends it. */
static bool has_stopped_since_arrival(const struct plan *plan, int unit, uint64_t checks)
{
    const struct table *table = plan->table;
    int owner = (int)table->vips[unit].owner;
    uint64_t arrival_index = 0;

    FOR_UNIT(slot, plan, unit) {
        if ((plan->scratch->aux[slot] & PLAN_FIXED) != 0) {
            return false;
        }
        arrival_index = MAX(arrival_index, table->vips[slot].moved);
    }
    return get_stopped_checks(plan, owner, checks) != 0 && arrival_index <= plan->input->stopped[owner].index;
}

static void exclude_for_unit(struct plan *plan, int unit)
{
    uint64_t *able = &plan->scratch->able[unit];
    uint64_t checks = find_checks_of_unit(plan, unit);
    uint64_t stopped = find_nodes_that_report(plan, checks);
    int owner = (int)plan->table->vips[unit].owner;
    int pin = plan_pin(plan, unit);

    if (stopped == 0 || (pin != owner && plan_in(stopped, pin))) {
        return;
    }
    uint64_t unsuitable = stopped | find_doubting_nodes(plan, unit, checks) | plan->scratch->barred[unit];
    uint64_t better = *able & plan->open & ~unsuitable;
    if (!plan_in(*able, owner)) {
        if (better != 0) {
            *able &= ~stopped;
        }
        return;
    }
    better &= ~find_failing_nodes(plan->table, get_stopped_checks(plan, owner, checks));
    if (better != 0 && plan_in(stopped, owner) && has_stopped_since_arrival(plan, unit, checks)) {
        *able = better;
        plan->scratch->aux[unit] |= PLAN_EARLY;
        return;
    }
    *able &= ~stopped | 1ull << owner;
}

static void bar_from_owner(struct plan *plan, int slot, int other)
{
    int owner = (int)plan->table->vips[other].owner;

    if (owner != SLOT_NONE && plan_leader(plan, slot) != plan_leader(plan, other)) {
        plan->scratch->barred[plan_leader(plan, slot)] |= 1ull << owner;
    }
}

/* An early move therefore displaces no other VIP. */
void plan_bar_from_present_owners(struct plan *plan)
{
    FOR_PLANNED(slot, plan) {
        const struct vip_settings *settings = &plan->table->vips[slot].settings;

        if ((plan->scratch->aux[slot] & PLAN_ACTIVE) == 0) {
            continue;
        }
        FOR_FIRST(other, settings->apart, settings->n_apart) {
            bar_from_owner(plan, slot, *other);
            bar_from_owner(plan, *other, slot);
        }
    }
}

void plan_exclude_stopped_nodes(struct plan *plan)
{
    if (plan->stopped_checks == 0) {
        return;
    }
    plan_bar_from_present_owners(plan);
    FOR_PLANNED(slot, plan) {
        if ((plan->scratch->aux[slot] & PLAN_UNIT) != 0) {
            exclude_for_unit(plan, slot);
        }
    }
    plan_bar_all(plan);
}

struct stored_cause plan_get_early_cause(const struct plan *plan, int unit)
{
    int owner = (int)plan->table->vips[unit].owner;
    uint64_t checks = get_stopped_checks(plan, owner, find_checks_of_unit(plan, unit));

    if (plan_find_port_departure(plan, unit) == DEPARTURE_UNDOES_MOVE) {
        return (struct stored_cause){.kind = CONDITION_CLIENTS_UNANSWERED};
    }
    if (checks == 0) {
        return (struct stored_cause){.kind = CONDITION_PORT_DEAD};
    }
    return (struct stored_cause){.kind = CONDITION_CLIENTS_REFUSED,
                                 .check = (uint8_t)(__builtin_ctzll(checks) + 1)};
}
