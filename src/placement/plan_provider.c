/* Places VIPs whose move has failed at their provider or in their units. Such a VIP belongs on the node where
 * it worked, even if that node is drained (table/vip/fallback.h). This file also defers planned moves until a
 * dry run of the attach program has passed on their target. See docs/design/provider-addresses.md. */

#include <string.h>

#include "placement/plan_private.h"
#include "table/vip/fallback.h"
#include "table/vip/provider.h"

/* Returns whether a VIP that has returned to its previous node, because its move failed,
 * may try another node. */
static bool may_try_another_node(const struct plan *plan, int unit, const struct vip *vip)
{
    uint64_t refused = vip->refused;

    if (plan_in(plan->input->drained, vip->owner)) {
        refused &= ~fallback_find_nodes_for_drain_to_retry(plan->table, vip);
    }
    uint64_t untried_nodes = plan->scratch->able[unit] & plan->open & ~refused;

    /* While the VIP's attach program fails on the current owner as well, each move would only cause another
     * outage. So only a node to which the VIP is pinned is tried. */
    if (provider_is_unconfirmed(vip->obstacles.provider)) {
        return plan_in(untried_nodes, plan_pin(plan, unit));
    }
    return untried_nodes != 0;
}

bool plan_can_fall_back_to(const struct plan *plan, int unit, int node)
{
    if (node == SLOT_NONE || plan_in(plan->input->excluded, node)) {
        return false;
    }
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &plan->table->vips[slot];

        if (!provider_can_fall_back_to(plan->table, node, vip)) {
            return false;
        }
        if (vip->owner != node && !plan_in(plan->input->usable, node)) {
            return false;
        }
    }
    return true;
}

static int choose_fallback_node(const struct plan *plan, int unit, const struct vip *vip)
{
    if (fallback_has_failed_elsewhere(vip)) {
        return may_try_another_node(plan, unit, vip) ? SLOT_NONE : vip->owner;
    }
    int node = fallback_find_node_to_return_to(vip);

    /* Starting the units on a drained node is wasted time as long as another node is yet to be tried. */
    if (vip->obstacles.refusal.kind == REFUSAL_UNIT && !plan_in(plan->base, node) &&
        (plan->scratch->able[unit] & plan->open & ~vip->refused) != 0) {
        return SLOT_NONE;
    }
    return node;
}

/* Returns whether a VIP whose units have failed stays, because no other node is left to be tried. */
static bool stays_for_retry(const struct plan *plan, int unit, const struct vip *vip)
{
    if (!fallback_should_retry_on_owner(plan->table, vip) || may_try_another_node(plan, unit, vip) ||
        plan_in(plan->input->excluded | plan->input->drained | plan->barred, vip->owner)) {
        return false;
    }
    FOR_UNIT(slot, plan, unit) {
        const struct vip *member = &plan->table->vips[slot];

        if (member->owner != vip->owner || !provider_can_retry_on(plan->table, vip->owner, member)) {
            return false;
        }
    }
    return true;
}

int plan_find_fallback_node(const struct plan *plan, int unit)
{
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &plan->table->vips[slot];
        int node = choose_fallback_node(plan, unit, vip);

        if (plan_can_fall_back_to(plan, unit, node)) {
            return node;
        }
        if (stays_for_retry(plan, unit, vip)) {
            return vip->owner;
        }
    }
    return SLOT_NONE;
}

/* ---------------------------------------------------------------- Dry runs */

/* A VIP's value in scratch->aux, while moves are being deferred. */
enum deferral
{
    DEFERRAL_IMPOSSIBLE = 0, /* The VIP does not move, or its move is urgent. */
    DEFERRAL_POSSIBLE,
    DEFERRAL_CHOSEN,
};

/* Returns whether the VIP goes on working on its owner while the move waits. */
static bool can_move_wait(const struct table *table, const struct move *move)
{
    const struct vip *vip = &table->vips[move->vip];

    if (move->to == SLOT_NONE || !reason_is_planned(move->reason)) {
        return false;
    }
    if (vip->obstacles.conflict.kind != CONFLICT_NONE || obstacles_prevent_service(&vip->obstacles)) {
        return false;
    }
    return provider_can_fall_back_to(table, vip->owner, vip);
}

static void mark_moves_that_can_wait(const struct table *table, struct plan_scratch *scratch,
                                     const struct move *moves, uint32_t n)
{
    bool is_group_urgent[GROUPS_MAX] = {false};

    FOR_FIRST(move, moves, n) {
        int group = table->vips[move->vip].group;

        if (can_move_wait(table, move)) {
            scratch->aux[move->vip] = DEFERRAL_POSSIBLE;
        } else if (group != SLOT_NONE) {
            is_group_urgent[group] = true;
        }
    }
    FOR_FIRST(move, moves, n) {
        int group = table->vips[move->vip].group;

        if (group != SLOT_NONE && is_group_urgent[group]) {
            scratch->aux[move->vip] = DEFERRAL_IMPOSSIBLE;
        }
    }
}

/* Defers the move of VIP `coming` if it leads to the node where the deferred VIP `staying` is. Returns
 * whether it did. */
static bool defer_if_target_is_occupied(const struct table *table, struct plan_scratch *scratch, int coming,
                                        int staying)
{
    if (scratch->aux[coming] != DEFERRAL_POSSIBLE || scratch->aux[staying] != DEFERRAL_CHOSEN ||
        scratch->target[coming] != table->vips[staying].owner) {
        return false;
    }
    scratch->aux[coming] = DEFERRAL_CHOSEN;
    return true;
}

/* Defers the moves that depend on a deferred move by a group or an `apart` rule. */
static void defer_dependent_moves(const struct table *table, struct plan_scratch *scratch,
                                  const struct move *moves, uint32_t n)
{
    bool is_group_deferred[GROUPS_MAX] = {false};
    bool has_changed = true;

    while (has_changed) {
        has_changed = false;
        FOR_FIRST(move, moves, n) {
            const struct vip *vip = &table->vips[move->vip];
            uint32_t *deferral = &scratch->aux[move->vip];

            FOR_FIRST(other, vip->settings.apart, vip->settings.n_apart) {
                has_changed |= defer_if_target_is_occupied(table, scratch, move->vip, *other);
                has_changed |= defer_if_target_is_occupied(table, scratch, *other, move->vip);
            }
            if (vip->group == SLOT_NONE || is_group_deferred[vip->group] == (*deferral == DEFERRAL_CHOSEN)) {
                continue;
            }
            is_group_deferred[vip->group] = true;
            *deferral = DEFERRAL_CHOSEN;
            has_changed = true;
        }
    }
}

/* Returns whether a dry run must precede the move. */
static bool needs_dry_run(const struct table *table, const struct plan_scratch *scratch,
                          const struct move *move)
{
    const struct vip *vip = &table->vips[move->vip];

    /* The planner chooses a node on which the program has failed only if the VIP cannot stay. */
    return vip_is_attached(vip) && scratch->aux[move->vip] != DEFERRAL_IMPOSSIBLE &&
           !has_bit(vip->refused, move->to);
}

uint32_t plan_defer_moves_for_dry_runs(const struct table *table, struct plan_scratch *scratch,
                                       struct move *moves, uint32_t n)
{
    bool has_attached_vip = false;
    uint32_t n_left = 0;

    memset(scratch->target, SLOT_NONE, (size_t)table->vips_end * sizeof scratch->target[0]);
    FOR_FIRST(move, moves, n) {
        has_attached_vip |= vip_is_attached(&table->vips[move->vip]);
    }
    if (!has_attached_vip) {
        return n;
    }
    memset(scratch->aux, 0, (size_t)table->vips_end * sizeof scratch->aux[0]);
    mark_moves_that_can_wait(table, scratch, moves, n);
    FOR_FIRST(move, moves, n) {
        const struct vip *vip = &table->vips[move->vip];
        bool has_passed = provider_get_dry_run_node(vip) == move->to && vip->has_dry_run_passed;

        scratch->target[move->vip] = move->to;
        if (needs_dry_run(table, scratch, move) && !has_passed) {
            scratch->aux[move->vip] = DEFERRAL_CHOSEN;
        }
    }
    defer_dependent_moves(table, scratch, moves, n);
    FOR_FIRST(move, moves, n) {
        if (!needs_dry_run(table, scratch, move)) {
            scratch->target[move->vip] = SLOT_NONE;
        }
        if (scratch->aux[move->vip] != DEFERRAL_CHOSEN) {
            moves[n_left] = *move;
            n_left++;
        }
    }
    return n_left;
}
