/* Finds the fault that makes a VIP leave its owner, so that the move can store it. */

#include "placement/plan_private.h"

static enum condition_kind classify_failure(const struct check *check, int node)
{
    if (!check->spec.role) {
        return CONDITION_CHECK_FAILS;
    }
    return plan_in(check->replicas, node) ? CONDITION_ROLE_GIVEN_UP : CONDITION_ROLE_LOST;
}

static struct stored_cause find_failing_check(const struct table *table, uint64_t checks, int node)
{
    FOR_BITS(slot, checks) {
        const struct check *check = &table->checks[slot];

        if (plan_in(check->failing, node)) {
            return (struct stored_cause){.kind = classify_failure(check, node), .check = (uint8_t)(slot + 1)};
        }
    }
    return (struct stored_cause){0};
}

/* Returns whether the node's lack of a BGP session is due to an interface that is down. */
static bool has_lost_link_to_router(const struct node *node)
{
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(router, node->neighbors, node->n_neighbors) {
            if (!link->up && (router->dev[0] == '\0' || streq(router->dev, link->name))) {
                return true;
            }
        }
    }
    return !node_has_link_up(node);
}

/* Returns the fault that keeps the VIP from working on `node`, if there is one. */
static struct stored_cause find_fault(const struct plan *plan, int slot, int node)
{
    const struct table *table = plan->table;
    enum condition_kind kind = plan_find_condition(plan, slot, node);

    if (kind == CONDITION_CHECK_FAILS) {
        return find_failing_check(table, table_checks_of(table, &table->vips[slot]) & table->required, node);
    }
    if (kind == CONDITION_NO_BGP_ROUTER && has_lost_link_to_router(&table->nodes[node])) {
        return (struct stored_cause){.kind = CONDITION_INTERFACE_DOWN};
    }
    if (condition_get_message(kind, VIEW_MOVE) == NULL) {
        return (struct stored_cause){0};
    }
    return (struct stored_cause){.kind = kind};
}

/* Returns the fault of any VIP that moves together with this one, or else a check that lowers their
 * preference. */
static struct stored_cause find_shared_fault(const struct plan *plan, const struct move *move)
{
    const struct table *table = plan->table;
    int8_t owner = table->vips[move->vip].owner;
    uint64_t checks = 0;

    FOR_UNIT(slot, plan, plan_leader(plan, move->vip)) {
        struct stored_cause cause = find_fault(plan, slot, owner);
        if (cause.kind != CONDITION_NONE) {
            return cause;
        }
        checks |= table_checks_of(table, &table->vips[slot]);
    }
    FOR_BITS(slot, checks) {
        if (plan_in(table->checks[slot].failing, move->to)) {
            checks &= ~(1ull << slot); /* This check makes no difference between the two nodes. */
        }
    }
    struct stored_cause cause = find_failing_check(table, checks, owner);
    if (cause.kind == CONDITION_NONE) {
        cause.kind = CONDITION_UNHEALTHY;
    }
    return cause;
}

void plan_add_causes(const struct plan *plan, struct move *moves, uint32_t n)
{
    struct stored_cause by_group[GROUPS_MAX] = {{0}};

    FOR_FIRST(move, moves, n) {
        const struct vip *vip = &plan->table->vips[move->vip];

        if (move->reason != REASON_HEALTH) {
            continue;
        }
        int unit = plan_leader(plan, move->vip);
        if ((plan->scratch->aux[unit] & PLAN_EARLY) != 0) {
            move->cause = plan_get_early_cause(plan, unit);
            continue;
        }
        move->cause = find_fault(plan, move->vip, vip->owner);
        if (move->cause.kind != CONDITION_NONE) {
            continue;
        }
        if (vip->group == SLOT_NONE) {
            move->cause = find_shared_fault(plan, move);
            continue;
        }
        if (by_group[vip->group].kind == CONDITION_NONE) {
            by_group[vip->group] = find_shared_fault(plan, move);
        }
        move->cause = by_group[vip->group];
    }
}
