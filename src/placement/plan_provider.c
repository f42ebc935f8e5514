/* Places VIPs whose move has failed at their provider. Such a VIP belongs on the node to which the provider
 * still sends it, even if that node is drained. See docs/design/provider-addresses.md. */

#include "placement/plan_private.h"
#include "table/provider.h"

bool plan_has_attach_failed(const struct vip *vip)
{
    return conflict_is_refusal(vip->conflict.kind) && vip->conflict.error >= ATTACH_EXITED &&
           !conflict_is_unit_failure(vip->conflict.kind, vip->conflict.error);
}

/* Returns whether a VIP that has returned to its owner after a failed move may try another node. */
static bool may_try_another_node(const struct plan *plan, int unit, const struct vip *vip)
{
    uint64_t untried_nodes = plan->scratch->able[unit] & plan->open & ~vip->refused;

    /* While the program fails on the owner as well, each attempt would be another outage for nothing. */
    if (provider_is_unconfirmed(vip->conflict.kind)) {
        return plan_in(untried_nodes, plan_pin(plan, unit));
    }
    return untried_nodes != 0;
}

static bool can_unit_fall_back_to(const struct plan *plan, int unit, int node)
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

int plan_find_fallback_node(const struct plan *plan, int unit)
{
    FOR_UNIT(slot, plan, unit) {
        const struct vip *vip = &plan->table->vips[slot];
        int node = provider_get_node(vip);
        bool must_return = plan_has_attach_failed(vip);
        bool must_stay = provider_has_move_failed(vip) && !may_try_another_node(plan, unit, vip);

        if ((must_return || must_stay) && can_unit_fall_back_to(plan, unit, node)) {
            return node;
        }
    }
    return SLOT_NONE;
}
