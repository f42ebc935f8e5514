/* Classifies why a VIP is not held, or is held but unreachable. */

#include "api/request/vip_cause.h"

#include "ownership/standing/vip_conditions.h"
#include "ownership/view/conditions.h"

static const char *const UNREACHABLE_CODES[] = {
    [REACH_NO_NEIGHBOUR] = "unreachable-no-neighbour", [REACH_NO_ROUTE] = "unreachable-no-return-route",
    [REACH_ALONE] = "unreachable-dead-link",           [REACH_NO_ARP] = "unreachable-arp-disabled",
    [REACH_DROPPED] = "unreachable-rp-filter",         [REACH_MUTE] = "unreachable-output-firewall",
    [REACH_OTHER_MAC] = "unreachable-other-mac",       [REACH_SILENT] = "unreachable-owner-silent",
    [REACH_NOT_PASSED] = "unreachable-not-forwarded",  [REACH_CLOSED] = "unreachable-input-firewall",
    [REACH_NO_GATEWAY] = "unreachable-no-gateway",     [REACH_GATEWAY_SILENT] = "unreachable-gateway-silent",
};

static const char *classify_held_vip(const struct api_call *call, int slot)
{
    enum reach reach = REACH_UNKNOWN;

    if (core_get_vip_reachability(call->core, slot, &reach) != REACHED_NO) {
        return vip_is_everywhere(&call->table->vips[slot]) ? "announced" : NULL;
    }
    if (call->table->vips[slot].settings.bgp) {
        return "unreachable-route-refused";
    }
    if (reach >= LENGTH(UNREACHABLE_CODES) || UNREACHABLE_CODES[reach] == NULL) {
        return "unreachable";
    }
    return UNREACHABLE_CODES[reach];
}

const char *api_get_vip_cause(const struct api_call *call, int slot, enum vip_state state)
{
    struct conditions list;

    if (state == VIP_HELD) {
        return classify_held_vip(call, slot);
    }
    if (state == VIP_MOVING && call->table->vips[slot].owner == SLOT_NONE) {
        return condition_get_code(CONDITION_CHOOSING_NODE, VIEW_VIP);
    }
    conditions_list_for_vip(call->core, slot, call->now, &list);
    const struct condition *condition = conditions_find_for_view(&list, VIEW_VIP);
    return condition != NULL ? condition_get_code(condition->kind, VIEW_VIP) : NULL;
}
