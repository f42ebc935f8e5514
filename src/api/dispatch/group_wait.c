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

/* Returns whether the change at `index` has moved a VIP, or may yet move it to the VIP `leading`. An earlier
 * move that is slow must not delay the wait for a change that moves nothing. */
static bool is_moved_by_change(const struct api_view *view, int slot, const struct vip *leading,
                               uint64_t index)
{
    const struct vip *vip = &view->table->vips[slot];

    if (index == 0) {
        return false;
    }
    if (vip->moved >= index) {
        return true;
    }
    if (vip->owner == leading->owner) {
        return false;
    }
    return leading->moved >= index || core_change_pending(view->core, slot, 0);
}

bool api_have_groups_followed(const struct api_view *view, const struct value *args, char *why, size_t size)
{
    const struct table *table = view->table;
    const struct vip *named[GROUPS_MAX] = {NULL};
    bool is_move = streq(value_get_string(args, "until", ""), "vip.move");
    uint64_t index = value_get_uint(args, "index", 0);

    FOR_ITEMS(item, value_get(args, "vips")) {
        int slot = api_find_vip_slot(table, value_as_string(item, ""));
        if (slot != SLOT_NONE && table->vips[slot].group != SLOT_NONE && table->vips[slot].settings.enabled) {
            named[table->vips[slot].group] = &table->vips[slot];
        }
    }
    FOR_VIPS(slot, vip, table) {
        const struct vip *leading = vip->group == SLOT_NONE ? NULL : named[vip->group];
        if (leading == NULL || !vip->settings.enabled) {
            continue;
        }
        if (!is_move && !is_moved_by_change(view, slot, leading, index)) {
            continue;
        }
        if (is_following(view, slot, leading->owner)) {
            snprintf(why, size, "%.63s is in the same group as %.63s, and is still moving", vip->name,
                     leading->name);
            return false;
        }
    }
    return true;
}
