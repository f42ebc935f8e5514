/* The part of `--wait` that concerns the other VIPs of a group; see group_wait.h. */

#include "api/dispatch/group_wait.h"

#include <stdio.h>

#include "api/cluster/rows.h"
#include "api/request/object.h"
#include "ownership/core.h"

/* Returns whether a VIP is moving, or may yet move to the node `owner`. That is false once the planner has
 * left it elsewhere. */
static bool is_following(const struct api_view *view, int slot, int owner)
{
    char why[192];

    if (vip_state_moves(api_get_vip_state(view, slot, why))) {
        return true;
    }
    if (view->table->vips[slot].owner == owner) {
        return false;
    }
    return !core_vip_settled(view->core, slot, view->now) || core_change_pending(view->core, slot, 0);
}

bool api_have_groups_followed(const struct api_view *view, const struct value *args, char *why, size_t size)
{
    const struct table *table = view->table;
    const struct vip *named[GROUPS_MAX] = {NULL};

    FOR_ITEMS(item, value_get(args, "vips")) {
        int slot = api_find_vip_slot(table, value_as_string(item, ""));
        if (slot != SLOT_NONE && table->vips[slot].group != SLOT_NONE) {
            named[table->vips[slot].group] = &table->vips[slot];
        }
    }
    FOR_VIPS(slot, vip, table) {
        const struct vip *leading = vip->group == SLOT_NONE ? NULL : named[vip->group];
        if (leading != NULL && vip->settings.enabled && is_following(view, slot, leading->owner)) {
            snprintf(why, size, "%.63s is in the same group as %.63s, and is still moving", vip->name,
                     leading->name);
            return false;
        }
    }
    return true;
}
