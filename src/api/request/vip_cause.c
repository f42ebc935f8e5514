/* Classifies why a VIP is not held, or is held but unreachable. */

#include "api/request/vip_cause.h"

#include "ownership/standing/vip_conditions.h"
#include "ownership/view/conditions.h"

static const char *const UNREACHABLE_CODES[] = {
    /** ARP or neighbour discovery for the VIP gets no reply. */
    [REACH_NO_NEIGHBOUR] = "unreachable-no-neighbour",
    /** The owner has no route back to the VIP's subnet. */
    [REACH_NO_ROUTE] = "unreachable-no-return-route",
    /** No host in the VIP's subnet replies to the owner. */
    [REACH_ALONE] = "unreachable-dead-link",
    /** The owner's interface is configured not to reply to ARP requests. */
    [REACH_NO_ARP] = "unreachable-arp-disabled",
    /** The owner's reverse path filter drops the VIP's packets. */
    [REACH_DROPPED] = "unreachable-rp-filter",
    /** A firewall on the owner drops the VIP's replies. */
    [REACH_MUTE] = "unreachable-output-firewall",
    /** The subnet resolves the VIP to a MAC address that is not the owner's. */
    [REACH_OTHER_MAC] = "unreachable-other-mac",
    /** The owner no longer replies in the VIP's subnet. */
    [REACH_SILENT] = "unreachable-owner-silent",
    /** A switch or firewall passes the owner's own address, but not the VIP. */
    [REACH_NOT_PASSED] = "unreachable-not-forwarded",
    /** The VIP was reachable under an earlier owner. The current owner replies on its own address but not on
     * the VIP, so its firewall probably drops packets to the VIP. */
    [REACH_CLOSED] = "unreachable-input-firewall",
    /** The owner has no route beyond the subnet, although other nodes have one. */
    [REACH_NO_GATEWAY] = "unreachable-no-gateway",
    /** The owner's gateway does not reply. */
    [REACH_GATEWAY_SILENT] = "unreachable-gateway-silent",
};

static const char *classify_held_vip(const struct api_call *call, int slot)
{
    enum reach reach = REACH_UNKNOWN;

    if (core_get_vip_reachability(call->core, slot, &reach) != REACHED_NO) {
        /** Nothing is wrong. With [`--every-node`](../configure/bgp.md#services-on-every-node), several nodes
         * announce the VIP's BGP route, and `why` lists them. This is not a split brain: only the owner has
         * the address. The other nodes only forward packets, to the backends or to the owner. */
        return vip_is_everywhere(&call->table->vips[slot]) ? "announced" : NULL;
    }
    if (call->table->vips[slot].settings.bgp) {
        /** The router refuses the route of this BGP VIP, or a firewall drops its packets. */
        return "unreachable-route-refused";
    }
    if (reach >= countof(UNREACHABLE_CODES) || UNREACHABLE_CODES[reach] == NULL) {
        /** The VIP is held, but probes get no reply, and no more precise cause is known. */
        return "unreachable";
    }
    return UNREACHABLE_CODES[reach];
}

const char *api_get_vip_cause(const struct api_call *call, int slot, enum vip_state state)
{
    /* A hardened build would clear this large list for each VIP. */
    struct conditions list __attribute__((uninitialized));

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
