/* Decides whether a VIP's connections may stay on a former owner. See keeping.h. */

#include "table/vip/keeping.h"

#include <string.h>

#include "table/vip/early_move.h"
#include "table/history.h"
#include "table/lookup.h"
#include "table/vip/route.h"
#include "table/vip/stateless.h"
#include "table/vip/track.h"
#include "table/vip/vip_texts.h"

#define MAIN_TABLE 254

static enum keeping_limit find_limit_of_settings(const struct table *table, const struct vip *vip)
{
    if (table->settings.drain_timeout_ms == 0) {
        return KEEPING_NO_DRAIN_TIMEOUT;
    }
    if (!vip_is_announced(vip)) {
        return KEEPING_NOT_ANNOUNCED;
    }
    /* The keeper's local route has no zone, and would catch the replies of a service's backend. */
    if (addr_zone(&vip->address.addr) != 0) {
        return KEEPING_LINK_LOCAL;
    }
    if (table_service_of_vip(table, (int)(vip - table->vips)) != NULL) {
        return KEEPING_HAS_SERVICE;
    }
    return KEEPING_POSSIBLE;
}

bool keeping_suits_vip(const struct table *table, const struct vip *vip)
{
    return stateless_applies_to_vip(table, vip) && vip->settings.enabled &&
           find_limit_of_settings(table, vip) == KEEPING_POSSIBLE;
}

/* ---------------------------------------------------------------- What leaves a node with a VIP */

static bool has_mac(const struct link *link)
{
    static const uint8_t NO_MAC[MAC_SIZE];

    return memcmp(link->mac, NO_MAC, MAC_SIZE) != 0;
}

/* Returns whether the host can use the interface without a VIP. */
static bool has_own_way(const struct link *link, uint8_t family)
{
    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        if (prefix->addr.family == family) {
            return true;
        }
    }
    return (link->out & link_family_bit(family)) != 0;
}

/* Returns whether the route only repeats the default route that the host has on the VIP's interface. */
static bool repeats_default_route(const struct link *link, const struct vip_route *route)
{
    const struct vip_hop *hop = &route->hops[0];
    bool is_in_main_table = (route->table == 0 || route->table == MAIN_TABLE) && route->vrf[0] == '\0';
    bool is_gateway = false;

    if (route->to.len != 0 || route->n_hops != 1 || !is_in_main_table) {
        return false;
    }
    FOR_FIRST(gateway, link->hops, link->n_hops) {
        if (addr_equal(gateway, &hop->via)) {
            is_gateway = true;
        } else if (gateway->family == hop->via.family) {
            return false; /* The table does not say which of the gateways is the default one. */
        }
    }
    return is_gateway && (link->out & link_family_bit(hop->via.family)) != 0;
}

static bool has_routes_or_rules(const struct table *table, const struct link *link, const struct vip *vip)
{
    const char *routes = table_get_vip_string(table, vip, VIP_SET_ROUTE);
    struct vip_route route;

    while (routes[0] != '\0' && vip_route_parse_next(&routes, &route, NULL)) {
        if (!repeats_default_route(link, &route)) {
            return true;
        }
    }
    return table_get_vip_string(table, vip, VIP_SET_RULE)[0] != '\0';
}

bool keeping_vip_takes_routes(const struct table *table, int node, const struct vip *vip)
{
    const struct addr *addr = &vip->address.addr;
    const struct link *link = table_link_for(table, node, vip);

    if (link == NULL) {
        return false;
    }
    bool brings_subnet = prefix_is_subnet(&vip->address) && addr_zone(addr) == 0;
    return (brings_subnet && !has_own_way(link, addr->family)) || has_routes_or_rules(table, link, vip);
}

void keeping_survey_groups(const struct table *table, int node, struct keeping_survey *ret)
{
    *ret = (struct keeping_survey){.node = node};
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->group == SLOT_NONE || vip->deleted || !vip->settings.enabled) {
            continue;
        }
        ret->group_takes_routes[vip->group] |= keeping_vip_takes_routes(table, node, vip);
    }
}

enum keeping_limit keeping_find_limit(const struct table *table, const struct keeping_survey *survey,
                                      const struct vip *vip)
{
    const struct link *link = table_link_for(table, survey->node, vip);
    enum keeping_limit limit = find_limit_of_settings(table, vip);

    if (limit != KEEPING_POSSIBLE || link == NULL) {
        return limit;
    }
    if (!has_mac(link)) {
        return KEEPING_NO_MAC;
    }
    if (!has_own_way(link, vip->address.addr.family)) {
        return KEEPING_NO_OWN_ADDRESS;
    }
    /* Nobody can tell which of these routes the server behind a connection is going to need. */
    if (has_routes_or_rules(table, link, vip)) {
        return KEEPING_TAKES_ROUTES;
    }
    if (vip->group != SLOT_NONE && survey->group_takes_routes[vip->group]) {
        return KEEPING_GROUP_TAKES_ROUTES;
    }
    return KEEPING_POSSIBLE;
}

const char *keeping_describe_limit(enum keeping_limit limit)
{
    switch (limit) {
    case KEEPING_POSSIBLE:
        return NULL;
    case KEEPING_NO_DRAIN_TIMEOUT:
        return "drain-timeout is 0";
    case KEEPING_NOT_ANNOUNCED:
        return "clients reach the VIP by BGP or through a provider";
    case KEEPING_LINK_LOCAL:
        return "the VIP is link-local";
    case KEEPING_HAS_SERVICE:
        return "the VIP has a service (whose own connections survive)";
    case KEEPING_NO_MAC:
        return "the VIP's interface has no MAC address";
    case KEEPING_NO_OWN_ADDRESS:
        return "the node has no address of its own on the VIP's interface";
    case KEEPING_TAKES_ROUTES:
        return "routes or rules leave the node with the VIP";
    case KEEPING_GROUP_TAKES_ROUTES:
        return "routes or rules leave the node with another VIP of the group";
    case KEEPING_CHECK_FAILS:
        return "a check fails";
    case KEEPING_INTERFACE_DOWN:
        return "a tracked interface is down";
    case KEEPING_LOST_ROUTES:
        return "routes or rules have left the node with another VIP in the last 30 seconds";
    }
    return NULL;
}

/* ---------------------------------------------------------------- The last move, and the node's health */

bool keeping_has_moved_for_fault(const struct vip *vip)
{
    return vip->reason == REASON_HEALTH && !early_move_was_last(vip);
}

/* A result that is not known yet, as after a restart, is no failure. */
static bool fails_any_check(const struct table *table, int node, const struct vip *vip)
{
    FOR_BITS(check, table_checks_of(table, vip)) {
        if (has_bit(table->checks[check].failing, node)) {
            return true;
        }
    }
    return false;
}

static enum keeping_limit find_limit_of_health(const struct table *table, int node, const struct vip *vip)
{
    char dev[DEV_SIZE];

    /* A server that has only stopped listening may be finishing its requests, although it fails its check. */
    bool has_left_early = vip->prev == node && early_move_was_last(vip);
    if (!has_left_early && fails_any_check(table, node, vip)) {
        return KEEPING_CHECK_FAILS;
    }
    if (track_find_down_interface(table, vip, node, true, dev)) {
        return KEEPING_INTERFACE_DOWN;
    }
    return KEEPING_POSSIBLE;
}

uint64_t keeping_find_nodes_with_lost_routes(const struct table *table, int64_t now_ms)
{
    struct history_iterator walk;
    struct history_event event;
    uint64_t nodes = 0;

    history_seek_event(&walk, table, history_get_next_event_number(table));
    while (history_read_previous_event(&walk, &event)) {
        const struct history *entry = history_get_entry(table, event.entry);

        if (entry->at_ms <= now_ms - KEEPING_LOST_ROUTES_MS) {
            break;
        }
        if (entry->kind != HISTORY_MOVE || event.from == SLOT_NONE || has_bit(nodes, event.from)) {
            continue;
        }
        int slot = table_vip_by_name(table, event.subject);
        if (slot != SLOT_NONE && keeping_vip_takes_routes(table, event.from, &table->vips[slot])) {
            nodes |= UINT64_C(1) << event.from;
        }
    }
    return nodes;
}

enum keeping_limit keeping_find_temporary_limit(const struct table *table, uint64_t nodes_with_lost_routes,
                                                int node, const struct vip *vip)
{
    enum keeping_limit limit = find_limit_of_health(table, node, vip);

    if (limit != KEEPING_POSSIBLE) {
        return limit;
    }
    return has_bit(nodes_with_lost_routes, node) ? KEEPING_LOST_ROUTES : KEEPING_POSSIBLE;
}

const char *keeping_find_obstacle(const struct table *table, const struct keeping_survey *survey,
                                  const struct vip *vip)
{
    if (!keeping_suits_vip(table, vip)) {
        return "the VIP's settings have changed";
    }
    if (vip->prev == survey->node && keeping_has_moved_for_fault(vip)) {
        return "the VIP has moved because of a fault";
    }
    enum keeping_limit limit = find_limit_of_health(table, survey->node, vip);
    if (limit != KEEPING_POSSIBLE) {
        return keeping_describe_limit(limit);
    }
    return keeping_describe_limit(keeping_find_limit(table, survey, vip));
}

const struct link *keeping_find_link(const struct table *table, int node, const struct vip *vip)
{
    const struct link *link = table_link_for(table, node, vip);

    if (link == NULL || !link->up || !has_mac(link)) {
        return NULL;
    }
    return link;
}
