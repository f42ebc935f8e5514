/* Adds and removes the routes and rules of VIPs through rtnetlink; see gateway.h. */

#include "io/net/gateway.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/marked_routes.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/*
 * The metric of a VIP's IPv6 route if the user gives none. It is lower than the kernel's default metrics, so
 * the route also wins over those from router advertisements.
 */
#define IPV6_DEFAULT_METRIC 1

/*
 * Maps the kernel's errno to the result of gateway_set_route() and gateway_add_or_delete_rule(): adding an
 * entry that exists gives GATEWAY_EXISTS, and deleting one that does not exist gives 0.
 */
static int map_errno_to_gateway_result(int err, bool adds)
{
    if (adds) {
        return err == -EEXIST ? GATEWAY_EXISTS : err;
    }
    bool was_absent = err == -ESRCH || err == -ENODEV || err == -ENOENT;
    return was_absent ? 0 : err;
}

/* The headers of routes and rules have only eight bits for the table. An attribute carries the
 * full number. */
static uint8_t table_id_to_8bit_header_field(uint32_t table)
{
    return table <= UINT8_MAX ? (uint8_t)table : RT_TABLE_UNSPEC;
}

/* ------------------------------------------------------------------ routes */

static int map_metric_to_rtax(enum vip_route_metric metric)
{
    switch (metric) {
    case VIP_ROUTE_MTU:
        return RTAX_MTU;
    case VIP_ROUTE_ADVMSS:
        return RTAX_ADVMSS;
    case VIP_ROUTE_WINDOW:
        return RTAX_WINDOW;
    case VIP_ROUTE_HOPLIMIT:
        return RTAX_HOPLIMIT;
    case VIP_ROUTE_INITCWND:
        return RTAX_INITCWND;
    case VIP_ROUTE_INITRWND:
        return RTAX_INITRWND;
    case VIP_ROUTE_QUICKACK:
        return RTAX_QUICKACK;
    }
    abort();
}

static uint8_t map_route_kind_to_rtm_type(enum vip_route_kind kind)
{
    switch (kind) {
    case VIP_ROUTE_UNICAST:
        return RTN_UNICAST;
    case VIP_ROUTE_BLACKHOLE:
        return RTN_BLACKHOLE;
    case VIP_ROUTE_UNREACHABLE:
        return RTN_UNREACHABLE;
    case VIP_ROUTE_PROHIBIT:
        return RTN_PROHIBIT;
    case VIP_ROUTE_THROW:
        return RTN_THROW;
    }
    abort();
}

static int put_route_metrics(struct nl_msg *request, const struct vip_route *route)
{
    struct nlattr *metrics = nla_nest_start(request, RTA_METRICS);

    if (metrics == NULL) {
        return -EMSGSIZE;
    }
    for (int i = 0; i < VIP_ROUTE_METRICS_N; i++) {
        if (route->metrics[i] == 0) {
            continue;
        }
        if (nla_put_u32(request, map_metric_to_rtax((enum vip_route_metric)i), route->metrics[i]) < 0) {
            return -EMSGSIZE;
        }
    }
    nla_nest_end(request, metrics); /* libnl drops RTA_METRICS if it contains no metric. */
    return 0;
}

static int put_gateway_attribute(struct nl_msg *request, const struct addr *gateway)
{
    if (gateway->family != 0 && nlsock_put_addr(request, RTA_GATEWAY, gateway) < 0) {
        return -EMSGSIZE;
    }
    return 0;
}

static int put_multipath_attribute(struct nl_msg *request, const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;
    struct nlattr *multipath = nla_nest_start(request, RTA_MULTIPATH);

    if (multipath == NULL) {
        return -EMSGSIZE;
    }
    for (int i = 0; i < route->n_hops; i++) {
        struct rtnexthop *hop = nlmsg_reserve(request, sizeof *hop, NLMSG_ALIGNTO);
        if (hop == NULL) {
            return -EMSGSIZE;
        }
        if (put_gateway_attribute(request, &route->hops[i].via) < 0) {
            return -EMSGSIZE;
        }
        *hop = (struct rtnexthop){
            .rtnh_len = (uint16_t)((char *)nlmsg_tail(nlmsg_hdr(request)) - (char *)hop),
            .rtnh_flags = route->hops[i].onlink ? RTNH_F_ONLINK : 0,
            .rtnh_hops = (uint8_t)(route->hops[i].weight - 1),
            .rtnh_ifindex = gateway->ifindex[i],
        };
    }
    nla_nest_end(request, multipath);
    return 0;
}

static int put_next_hop_attributes(struct nl_msg *request, const struct gateway *gateway)
{
    if (gateway->route.n_hops == 0) {
        return 0;
    }
    if (gateway->route.n_hops > 1) {
        return put_multipath_attribute(request, gateway);
    }
    if (gateway->ifindex[0] != 0 && nla_put_u32(request, RTA_OIF, (uint32_t)gateway->ifindex[0]) < 0) {
        return -EMSGSIZE;
    }
    return put_gateway_attribute(request, &gateway->route.hops[0].via);
}

static int put_route_attributes(struct nl_msg *request, const struct gateway *gateway, uint32_t table)
{
    const struct vip_route *route = &gateway->route;
    uint32_t metric = route->priority;

    if (metric == 0 && gateway->family == 6) {
        metric = IPV6_DEFAULT_METRIC;
    }
    NLA_PUT_U32(request, RTA_TABLE, table);
    if (route->to.len > 0) {
        NLA_PUT(request, RTA_DST, (int)addr_size(&route->to.addr), route->to.addr.bytes);
    }
    if (route->source.family != 0) {
        NLA_PUT(request, RTA_PREFSRC, (int)addr_size(&route->source), route->source.bytes);
    }
    if (metric != 0) {
        NLA_PUT_U32(request, RTA_PRIORITY, metric);
    }
    if (put_route_metrics(request, route) < 0) {
        return -EMSGSIZE;
    }
    return put_next_hop_attributes(request, gateway);

nla_put_failure:
    return -EMSGSIZE;
}

/*
 * Returns whether the route is an IPv4 default route that may have the same metric as the host's own.
 * Linux alternates between such routes while the first one's gateway is not REACHABLE, but only if they also
 * have the same scope (fib_select_default()). The scope "site" therefore makes the VIP's route always win.
 */
static bool competes_with_host_default_route(const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;
    bool is_in_main_table = route->table == 0 || route->table == RT_TABLE_MAIN;

    return gateway->family == 4 && is_in_main_table && route->to.len == 0 && route->n_hops == 1 &&
           route->priority == 0;
}

static uint8_t choose_route_scope(const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;

    if (route->scope != VIP_SCOPE_UNSPECIFIED) {
        return route->scope;
    }
    bool is_on_link = gateway->family == 4 && route->n_hops > 0 && route->hops[0].via.family == 0;
    if (is_on_link) {
        return RT_SCOPE_LINK;
    }
    return competes_with_host_default_route(gateway) ? RT_SCOPE_SITE : RT_SCOPE_UNIVERSE;
}

/* Returns nullptr without memory. */
static struct nl_msg *build_route_request(const struct gateway *gateway, bool adds)
{
    const struct vip_route *route = &gateway->route;
    const uint32_t table = route->table != 0 ? route->table : RT_TABLE_MAIN;
    const struct rtmsg header = {
        .rtm_family = socket_family(gateway->family),
        .rtm_dst_len = route->to.len,
        .rtm_table = table_id_to_8bit_header_field(table),
        .rtm_tos = route->tos,
        .rtm_protocol = gateway->mark != 0 ? gateway->mark : GATEWAY_MARK,
        .rtm_scope = choose_route_scope(gateway),
        .rtm_type = map_route_kind_to_rtm_type(route->kind),
        .rtm_flags = route->n_hops == 1 && route->hops[0].onlink ? RTNH_F_ONLINK : 0,
    };
    /* Without NLM_F_APPEND, the kernel puts an IPv4 route before the others with the same destination and
     * metric. */
    const int add_flags = gateway->family == 6 ? NLM_F_CREATE | NLM_F_EXCL : NLM_F_CREATE;
    const int type = adds ? RTM_NEWROUTE : RTM_DELROUTE;
    const int flags = adds ? add_flags : 0;
    struct nl_msg *request = nlsock_new_message(type, flags, &header, sizeof header);

    if (request != nullptr && put_route_attributes(request, gateway, table) < 0) {
        nlsock_free_message(&request);
    }
    return request;
}

static int add_or_delete_route(const struct gateway *gateway, bool adds, struct kernel_reason *ret_reason)
{
    AUTO_NLMSG struct nl_msg *request = build_route_request(gateway, adds);

    return nlsock_send_change(request, ret_reason);
}

uint64_t gateway_digest_route(const struct gateway *gateway)
{
    AUTO_NLMSG struct nl_msg *request = build_route_request(gateway, true);

    return request != nullptr ? marked_routes_digest_message(nlmsg_hdr(request)) : 0;
}

/* Clears the interface of each next hop for which the user named only a gateway. Returns whether any
 * interface was cleared. */
static bool clear_ifindex_of_gateway_only_hops(struct gateway *gateway)
{
    bool cleared = false;

    for (int i = 0; i < gateway->route.n_hops; i++) {
        bool is_implied = gateway->route.hops[i].via.family != 0 && gateway->route.hops[i].dev[0] == '\0';
        if (is_implied && gateway->ifindex[i] != 0) {
            gateway->ifindex[i] = 0;
            cleared = true;
        }
    }
    return cleared;
}

/*
 * Adds or deletes a route. A next hop for which the user named only a gateway first uses the VIP's
 * interface. If the kernel rejects that, a second request lets the kernel choose the interface.
 */
static int change_route_with_interface_fallback(const struct gateway *gateway, bool adds,
                                                struct kernel_reason *ret_reason)
{
    struct gateway anywhere = *gateway;
    int err = add_or_delete_route(gateway, adds, ret_reason);

    if (err == 0 || err == -EEXIST) {
        return err;
    }
    if (!clear_ifindex_of_gateway_only_hops(&anywhere)) {
        return err;
    }
    int second_err = add_or_delete_route(&anywhere, adds, NULL);
    if (!adds || second_err == 0 || second_err == -EEXIST) {
        return second_err;
    }
    return err;
}

int gateway_set_route(const struct gateway *gateway, bool adds, struct kernel_reason *ret_reason)
{
    /* A route whose VRF does not exist is rejected, because it would otherwise end up in the main table. */
    if (gateway->route.vrf[0] != '\0' && gateway->route.table == 0) {
        return map_errno_to_gateway_result(-ENODEV, adds);
    }
    return map_errno_to_gateway_result(change_route_with_interface_fallback(gateway, adds, ret_reason), adds);
}

/* ------------------------------------------------------------------ rules */

static uint8_t map_rule_action_to_fr_act(enum vip_rule_action action)
{
    switch (action) {
    case VIP_RULE_LOOKUP:
        return FR_ACT_TO_TBL;
    case VIP_RULE_BLACKHOLE:
        return FR_ACT_BLACKHOLE;
    case VIP_RULE_UNREACHABLE:
        return FR_ACT_UNREACHABLE;
    case VIP_RULE_PROHIBIT:
        return FR_ACT_PROHIBIT;
    case VIP_RULE_GOTO:
        return FR_ACT_GOTO;
    }
    abort();
}

static int put_rule_selectors(struct nl_msg *request, const struct vip_rule *rule)
{
    const struct fib_rule_uid_range uids = {.start = rule->uid_first, .end = rule->uid_last};
    const struct fib_rule_port_range source_ports = {.start = rule->sport.first, .end = rule->sport.last};
    const struct fib_rule_port_range destination_ports = {.start = rule->dport.first,
                                                          .end = rule->dport.last};

    if (rule->from.len > 0) {
        NLA_PUT(request, FRA_SRC, (int)addr_size(&rule->from.addr), rule->from.addr.bytes);
    }
    if (rule->to.len > 0) {
        NLA_PUT(request, FRA_DST, (int)addr_size(&rule->to.addr), rule->to.addr.bytes);
    }
    if (rule->iif[0] != '\0') {
        NLA_PUT_STRING(request, FRA_IIFNAME, rule->iif);
    }
    if (rule->oif[0] != '\0') {
        NLA_PUT_STRING(request, FRA_OIFNAME, rule->oif);
    }
    if (rule->has_uids != 0) {
        NLA_PUT(request, FRA_UID_RANGE, sizeof uids, &uids);
    }
    if (rule->mask != 0) {
        NLA_PUT_U32(request, FRA_FWMARK, rule->mark);
        NLA_PUT_U32(request, FRA_FWMASK, rule->mask);
    }
    if (rule->protocol != 0) {
        NLA_PUT_U8(request, FRA_IP_PROTO, rule->protocol);
    }
    if (rule->sport.first != 0) {
        NLA_PUT(request, FRA_SPORT_RANGE, sizeof source_ports, &source_ports);
    }
    if (rule->dport.first != 0) {
        NLA_PUT(request, FRA_DPORT_RANGE, sizeof destination_ports, &destination_ports);
    }
    return 0;

nla_put_failure:
    return -EMSGSIZE;
}

static int put_rule_attributes(struct nl_msg *request, const struct vip_rule *rule)
{
    NLA_PUT_U32(request, FRA_PRIORITY, rule->priority != 0 ? rule->priority : VIP_RULE_PRIORITY_DEFAULT);
    NLA_PUT_U8(request, FRA_PROTOCOL, GATEWAY_MARK);
    if (rule->act == VIP_RULE_GOTO) {
        NLA_PUT_U32(request, FRA_GOTO, rule->target);
    }
    if (rule->l3mdev != 0) {
        NLA_PUT_U8(request, FRA_L3MDEV, 1);
    } else if (rule->act == VIP_RULE_LOOKUP) {
        NLA_PUT_U32(request, FRA_TABLE, rule->table);
    }
    if (rule->suppress >= 0) {
        NLA_PUT_U32(request, FRA_SUPPRESS_PREFIXLEN, (uint32_t)rule->suppress);
    }
    return put_rule_selectors(request, rule);

nla_put_failure:
    return -EMSGSIZE;
}

/* Returns nullptr without memory. */
static struct nl_msg *build_rule_request(const struct vip_rule *rule, uint8_t family, bool adds)
{
    const struct fib_rule_hdr header = {
        .family = socket_family(family),
        .src_len = rule->from.len,
        .dst_len = rule->to.len,
        .tos = rule->tos,
        .table = table_id_to_8bit_header_field(rule->table),
        .action = map_rule_action_to_fr_act(rule->act),
        .flags = rule->inverted ? FIB_RULE_INVERT : 0,
    };
    const int type = adds ? RTM_NEWRULE : RTM_DELRULE;
    const int flags = adds ? NLM_F_CREATE | NLM_F_EXCL : 0;
    struct nl_msg *request = nlsock_new_message(type, flags, &header, sizeof header);

    if (request != nullptr && put_rule_attributes(request, rule) < 0) {
        nlsock_free_message(&request);
    }
    return request;
}

int gateway_add_or_delete_rule(const struct vip_rule *rule, uint8_t family, bool adds,
                               struct kernel_reason *ret_reason)
{
    AUTO_NLMSG struct nl_msg *request = build_rule_request(rule, family, adds);

    return map_errno_to_gateway_result(nlsock_send_change(request, ret_reason), adds);
}

uint64_t gateway_digest_rule(const struct vip_rule *rule, uint8_t family)
{
    AUTO_NLMSG struct nl_msg *request = build_rule_request(rule, family, true);

    return request != nullptr ? marked_routes_digest_message(nlmsg_hdr(request)) : 0;
}
