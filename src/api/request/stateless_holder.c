/* Finds the node that serves a stateless VIP without a quorum. See stateless_holder.h. */

#include "api/request/stateless_holder.h"

int api_get_link_holder(const struct api_view *view, int slot)
{
    const struct vip *vip = &view->table->vips[slot];

    if (view->daemon->holder == NULL || !vip->settings.stateless) {
        return SLOT_NONE;
    }
    int node = core_get_link_holder(view->daemon->holder, &vip->address.addr);
    if (node == SLOT_NONE) {
        node = core_get_stand_in(view->daemon->holder, &vip->address.addr, view->now);
    }
    if (node == SLOT_NONE && core_is_served_by_absent_owner(view->daemon->holder, slot)) {
        node = (int)vip->owner;
    }
    return node != SLOT_NONE && view->table->nodes[node].used ? node : SLOT_NONE;
}

int api_get_holder(const struct api_view *view, int slot)
{
    int holder = api_get_link_holder(view, slot);

    return holder != SLOT_NONE ? holder : view->table->vips[slot].owner;
}

enum vip_state api_get_shown_vip_state(const struct api_view *view, int slot, int *ret_node,
                                       char ret_why[API_EXPLANATION_SIZE])
{
    *ret_node = api_get_link_holder(view, slot);
    if (*ret_node != SLOT_NONE) {
        ret_why[0] = '\0';
        return VIP_HELD;
    }
    *ret_node = (int)view->table->vips[slot].owner;
    return api_get_vip_state(view, slot, ret_why);
}

bool api_are_all_vips_served_by_link(const struct api_view *view)
{
    bool has_vips = false;

    FOR_VIPS(slot, vip, view->table) {
        if (!vip->settings.enabled) {
            continue;
        }
        if (api_get_link_holder(view, slot) == SLOT_NONE) {
            return false;
        }
        has_vips = true;
    }
    return has_vips;
}
