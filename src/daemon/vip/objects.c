#include "daemon/vip/objects.h"

#include <stdlib.h>
#include <string.h>

#include "io/net/gateway.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "table/vip/vip_texts.h"

bool vip_object_is_rule(enum vip_object_kind kind)
{
    switch (kind) {
    case VIP_OBJECT_SUBNET_ROUTE:
    case VIP_OBJECT_ROUTE:
    case VIP_OBJECT_DEFAULT_ROUTE:
    case VIP_OBJECT_BGP_ROUTE:
    case VIP_OBJECT_BLACKHOLE_ROUTE:
        return false;
    case VIP_OBJECT_RULE:
    case VIP_OBJECT_BLACKHOLE_RULE:
        return true;
    }
    abort();
}

static void init_route_or_rule(struct vip_object *object, enum vip_object_kind kind, const char *setting)
{
    memset(object, 0, sizeof *object);
    object->kind = kind;
    object->setting = setting;
}

void vip_object_make_subnet_route(const struct prefix *prefix, struct vip_object *ret)
{
    init_route_or_rule(ret, VIP_OBJECT_SUBNET_ROUTE, "");
    ret->route.to = prefix_network(*prefix);
    ret->route.priority = ROUTE_METRIC;
    ret->route.scope = VIP_SCOPE_UNSPECIFIED;
    ret->route.n_hops = 1;
    ret->route.hops[0].weight = 1;
}

void vip_object_make_bgp_route(const struct vip_objects_input *input, struct vip_object *ret)
{
    init_route_or_rule(ret, VIP_OBJECT_BGP_ROUTE, "");
    ret->route = bgp_build_vip_route(input->table, input->vip);
    ret->route.table = input->bgp_table;

    /* The kernel deletes a route together with its preferred source, but only in the main table of IPv4. */
    if (input->bgp_table == 0 && ret->route.to.addr.family == 4 && !vip_is_everywhere(input->vip)) {
        ret->route.source = ret->route.to.addr;
    }
}

static bool needs_subnet_route(const struct vip_objects_input *input)
{
    const struct prefix *address = &input->vip->address;

    if (address->len == 0 || !prefix_is_subnet(address) || addr_is_link_local(&address->addr)) {
        return false;
    }
    return !link_carries(input->link, &address->addr);
}

static void list_configured_routes(const struct vip *vip, const char *setting, vip_object_fn *callback,
                                   void *ud)
{
    const char *rest = setting;
    struct vip_object object;

    for (;;) {
        init_route_or_rule(&object, VIP_OBJECT_ROUTE, setting);
        if (!vip_route_parse_next(&rest, &object.route, NULL)) {
            return;
        }
        if (vip->settings.source && object.route.kind == VIP_ROUTE_UNICAST &&
            object.route.source.family == 0) {
            object.route.source = vip->address.addr;
        }
        callback(ud, &object);
    }
}

static void list_default_route(const struct vip *vip, vip_object_fn *callback, void *ud)
{
    struct vip_object object;

    init_route_or_rule(&object, VIP_OBJECT_DEFAULT_ROUTE, "");
    object.route.scope = VIP_SCOPE_UNSPECIFIED;
    object.route.source = vip->address.addr;
    callback(ud, &object);
}

/* Lists a route to the VIP's subnet that has the VIP as its source, and hides the host's own route. */
static void list_subnet_route_with_source(const struct vip *vip, vip_object_fn *callback, void *ud)
{
    const struct addr *addr = &vip->address.addr;
    struct vip_object object;

    if (vip->address.len == addr_bits(addr) || addr_zone(addr) != 0) {
        return;
    }
    init_route_or_rule(&object, VIP_OBJECT_ROUTE, "source-subnet");
    object.route.to = prefix_network(vip->address);
    object.route.scope = VIP_SCOPE_UNSPECIFIED;
    object.route.source = *addr;
    object.route.priority = addr->family == 6 ? 1 : 0; /* This is the best metric of each family. */
    object.route.n_hops = 1;
    object.route.hops[0].weight = 1;
    callback(ud, &object);
}

static void list_bgp_route_and_blackhole(const struct vip_objects_input *input, vip_object_fn *callback,
                                         void *ud)
{
    const struct addr *addr = &input->vip->address.addr;
    struct vip_object object;

    vip_object_make_bgp_route(input, &object);
    callback(ud, &object);

    init_route_or_rule(&object, VIP_OBJECT_BLACKHOLE_ROUTE, "");
    object.route.kind = VIP_ROUTE_BLACKHOLE;
    object.route.table = GATEWAY_TABLE_BLACKHOLES;
    object.route.scope = VIP_SCOPE_UNSPECIFIED;
    object.route.to = (struct prefix){.addr = *addr, .len = addr_bits(addr)};
    callback(ud, &object);

    init_route_or_rule(&object, VIP_OBJECT_BLACKHOLE_RULE, "");
    object.rule.act = VIP_RULE_LOOKUP;
    object.rule.table = GATEWAY_TABLE_BLACKHOLES;
    object.rule.suppress = -1;
    TEXT_COPY(object.rule.iif, input->link->name);
    callback(ud, &object);
}

static void list_configured_rules(const char *setting, vip_object_fn *callback, void *ud)
{
    const char *rest = setting;
    struct vip_object object;

    while (*rest != '\0') {
        init_route_or_rule(&object, VIP_OBJECT_RULE, setting);
        if (!vip_rule_parse_next(&rest, &object.rule, NULL)) {
            return;
        }
        callback(ud, &object);
    }
}

const struct prefix *vip_objects_match_host_rule(const struct vip_objects_input *input,
                                                 const struct host_rule *rule)
{
    const struct prefix *vip = &input->vip->address;
    const struct addr *own = &rule->rule.from.addr;

    if (own->family != vip->addr.family || rule->ifindex != input->ifindex) {
        return NULL;
    }
    if (input->host_rules->main[own->family == 6] == input->ifindex) {
        return NULL;
    }
    FOR_FIRST(prefix, input->link->prefixes, input->link->n_prefixes) {
        if (!addr_equal(&prefix->addr, own)) {
            continue;
        }
        if (prefix_contains(vip, own)) {
            return vip;
        }
        return prefix_contains(prefix, &vip->addr) ? prefix : NULL;
    }
    return NULL;
}

/*
 * Lists copies of the host's policy routing rules, with the VIP as their source. On a host with two uplinks,
 * a VIP's replies must take the same uplink as those of the host's own address in that subnet.
 */
static void list_host_rules_adapted_to_vip(const struct vip_objects_input *input, vip_object_fn *callback,
                                           void *ud)
{
    struct vip_object object;

    FOR_FIRST(host_rule, input->host_rules->of, input->host_rules->n) {
        const struct prefix *subnet = vip_objects_match_host_rule(input, host_rule);
        if (!subnet) {
            continue;
        }
        init_route_or_rule(&object, VIP_OBJECT_RULE, "");
        memcpy(&object.rule, &host_rule->rule, sizeof object.rule);
        object.rule.from.addr = input->vip->address.addr;
        callback(ud, &object);

        /*
         * A second rule, which is evaluated before the copy of the host's rule, routes replies to the VIP's
         * own subnet by the main table, whatever the table of the copied rule contains.
         */
        object.rule.to = *subnet;
        object.rule.table = ROUTE_TABLE_MAIN;
        object.rule.priority--;
        callback(ud, &object);
    }
}

void vip_objects_list(const struct vip_objects_input *input, vip_object_fn *callback, void *ud)
{
    const struct vip *vip = input->vip;

    if (needs_subnet_route(input)) {
        struct vip_object object;
        vip_object_make_subnet_route(&vip->address, &object);
        callback(ud, &object);
    }
    if (!input->is_held) {
        return;
    }

    const char *routes = table_get_vip_string(input->table, vip, VIP_SET_ROUTE);
    if (routes[0] != '\0') {
        list_configured_routes(vip, routes, callback, ud);
    } else if (vip->settings.source) {
        list_default_route(vip, callback, ud);
    }
    if (vip->settings.source_subnet) {
        list_subnet_route_with_source(vip, callback, ud);
    }

    if (vip->settings.bgp && !vip_is_everywhere(vip)) {
        list_bgp_route_and_blackhole(input, callback, ud);
    }

    const char *rules = table_get_vip_string(input->table, vip, VIP_SET_RULE);
    if (rules[0] != '\0') {
        list_configured_rules(rules, callback, ud);
    } else {
        list_host_rules_adapted_to_vip(input, callback, ud);
    }
}
