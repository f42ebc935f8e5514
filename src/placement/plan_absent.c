/* Leaves a stateless VIP with an owner that is not heard but still serves it
 * (docs/design/stateless.md#the-table-follows). */

#include "placement/plan_private.h"
#include "table/vip/last_resort.h"
#include "table/lookup.h"
#include "table/vip/stateless.h"

static bool may_vip_stay(const struct plan *plan, int slot, int owner)
{
    const struct table *table = plan->table;
    const struct vip *vip = &table->vips[slot];

    if (vip->owner != owner || !bitset_test(plan->input->served_in_absence, slot) ||
        plan_find_link_holders(plan, slot) != 0) {
        return false;
    }
    /* The table may be that of a command which is being tried. */
    return stateless_applies_to_vip(table, vip) && last_resort_allows_node(table, vip, owner) &&
           table_passing(table, vip, UINT64_C(1) << owner) != 0;
}

bool plan_stays_with_absent_owner(const struct plan *plan, int unit)
{
    int owner = (int)plan->table->vips[unit].owner;

    if (plan->input->served_in_absence == NULL || owner == SLOT_NONE) {
        return false;
    }
    const struct node *node = &plan->table->nodes[owner];
    if (node->draining || node->leaving || plan_in(plan->input->drained, owner)) {
        return false;
    }
    FOR_UNIT(vip, plan, unit) {
        if (!may_vip_stay(plan, vip, owner)) {
            return false;
        }
    }
    int pin = plan_pin(plan, unit);
    return pin == SLOT_NONE || pin == owner;
}
