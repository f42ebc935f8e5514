/* What the health checks have to say in placing: those that are required take a node out of the question (plan_able.c, by
 * table_passing()), those with a weight lower its preference. */

#include "placement/plan_private.h"
#include "table/vip/preference.h"
#include "table/role.h"
#include "table/role_bar.h"
#include "table/vip/track.h"
#include "table/vip/unproven.h"

uint64_t plan_lowering(const struct table *table)
{
    uint64_t lowering = 0;

    for (int check = 0; check < CHECKS_MAX; check++) {
        lowering |= (uint64_t)(table->checks[check].spec.weight > 0 && table->checks[check].failing != 0) << check;
    }
    return lowering;
}

static uint64_t checks_of(const struct plan *plan, int unit)
{
    uint64_t checks = 0;

    FOR_UNIT(vip, plan, unit) {
        checks |= table_checks_of(plan->table, &plan->table->vips[vip]);
    }
    return checks;
}

int32_t plan_lowered(const struct plan *plan, int unit, int node)
{
    return plan->lowering != 0 ? preference_get_penalty(plan->table, checks_of(plan, unit) & plan->lowering, node) : 0;
}

bool plan_check_fails(const struct table *table, uint64_t checks, int node)
{
    FOR_BITS(slot, checks & table->required) {
        if (plan_in(table->checks[slot].failing | table->checks[slot].bar.barred, node)) {
            return true;
        }
    }
    return false;
}

bool plan_fails(const struct plan *plan, int unit, int node)
{
    char name[DEV_SIZE];

    FOR_UNIT(vip, plan, unit) {
        const struct vip *at = &plan->table->vips[vip];

        if ((plan_in(vip_fails_at(at), node) && !plan_in(plan->scratch->able[unit], node)) ||
            track_find_down_interface(plan->table, at, node, true, name) || plan_cannot_serve(plan, vip, node) ||
            plan_avoids_flapping_link(plan, vip, node) || plan_avoids_lost_gateway(plan, vip, node)) {
            return true;
        }
    }
    return plan->table->checks_index != 0 && plan_check_fails(plan->table, checks_of(plan, unit), node);
}

/* Returns the checks whose failure on the VIP's owner has no effect. */
static uint64_t get_excused_checks(const struct table *table, const struct vip *vip)
{
    return pause_get_ignored_checks(table, vip) | unproven_get_ignored_checks(table, vip);
}

bool plan_released(const struct plan *plan, int vip)
{
    const struct table *table = plan->table;
    const struct vip *at = &table->vips[vip];
    uint64_t release = 0;

    if (at->owner == SLOT_NONE) {
        return false;
    }
    FOR_BITS(slot, table_checks_of(table, at)) {
        const struct check *check = &table->checks[slot];

        if (plan_in(check->bar.barred, at->owner) && has_bit(table->required, slot)) {
            return true; /* A fenced owner too, or it would take the VIP when it returns. */
        }
        release |= (uint64_t)(check->spec.release && !plan_in(role_find_busy_nodes(check), at->owner)) << slot;
    }
    if (release == 0 || plan_on_node(plan->input, at->owner) == CONDITION_NOT_ADMITTED) {
        return false;
    }
    return plan_check_fails(table, release & ~get_excused_checks(table, at), at->owner);
}

void plan_exclude_doubting_nodes(struct plan *plan, int unit)
{
    const struct table *table = plan->table;
    int owner = table->vips[unit].owner;
    uint64_t failing = 0;

    if (plan->input->doubts == NULL || !plan_in(plan->open, owner)) {
        return;
    }
    FOR_BITS(check, checks_of(plan, unit)) {
        failing |= (uint64_t)plan_in(table->checks[check].failing, owner) << check;
    }
    if (failing == 0) {
        return;
    }
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &table->vips[slot];

        if (vip->owner != owner || !table_may_own_despite(table, owner, vip, failing) || plan_released(plan, slot)) {
            return;
        }
    }
    FOR_BITS(node, plan->scratch->able[unit]) {
        if (node != owner && node != plan_pin(plan, unit) && (plan->input->doubts[node] & failing) != 0) {
            plan->scratch->able[unit] &= ~(1ull << node);
        }
    }
}

enum condition_kind plan_checked(const struct plan *plan, int vip, int node)
{
    const struct vip *at = &plan->table->vips[vip];
    uint64_t barring = role_bar_find_checks(plan->table, at, node);
    char name[DEV_SIZE];

    uint64_t excused = node == at->owner ? get_excused_checks(plan->table, at) : 0;
    if (plan_check_fails(plan->table, table_checks_of(plan->table, at) & ~barring & ~excused, node)) {
        return CONDITION_CHECK_FAILS;
    }
    if (track_find_down_interface(plan->table, at, node, node == at->owner, name)) {
        return track_find_down_interface(plan->table, at, node, true, name) ? CONDITION_TRACKED_INTERFACE_DOWN : CONDITION_TRACKED_INTERFACE_UNKNOWN;
    }
    if (barring != 0) {
        return CONDITION_ROLE_BARRED;
    }
    return table_passing(plan->table, at, 1ull << node) != 0 ? CONDITION_NONE : CONDITION_CHECK_UNKNOWN;
}
