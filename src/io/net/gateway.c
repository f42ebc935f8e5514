#include "io/net/gateway.h"

#define METRIC_IPV6 1 /* before every route that somebody sets without one, or by DHCP and router advertisements */

/* ------------------------------------------------------------------ writing */

static const uint8_t TYPES[] = {
    [VIP_ROUTE_UNICAST] = RTN_UNICAST,         [VIP_ROUTE_BLACKHOLE] = RTN_BLACKHOLE, [VIP_ROUTE_UNREACHABLE] = RTN_UNREACHABLE,
    [VIP_ROUTE_PROHIBIT] = RTN_PROHIBIT, [VIP_ROUTE_THROW] = RTN_THROW,
};

static void put_metrics(struct rtnl_message *request, const struct vip_route *route)
{
    static const uint8_t NUMBERS[VIP_ROUTE_METRICS_N] = {
        [VIP_ROUTE_MTU] = RTAX_MTU,           [VIP_ROUTE_ADVMSS] = RTAX_ADVMSS,     [VIP_ROUTE_WINDOW] = RTAX_WINDOW,
        [VIP_ROUTE_HOPLIMIT] = RTAX_HOPLIMIT, [VIP_ROUTE_INITCWND] = RTAX_INITCWND, [VIP_ROUTE_INITRWND] = RTAX_INITRWND,
        [VIP_ROUTE_QUICKACK] = RTAX_QUICKACK,
    };
    struct rtattr *nested = NULL;

    for (int i = 0; i < VIP_ROUTE_METRICS_N; i++) {
        if (route->metrics[i] != 0) {
            nested = nested != NULL ? nested : rtnl_begin(request, RTA_METRICS);
            rtnl_put(request, NUMBERS[i], RTNL_VALUE(route->metrics[i]));
        }
    }
    if (nested != NULL) {
        rtnl_end(request, nested);
    }
}

static void put_hops(struct rtnl_message *request, const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;

    if (route->n_hops == 1) {
        request->route.rtm_flags |= route->hops[0].onlink ? RTNH_F_ONLINK : 0;
        if (gateway->ifindex[0] != 0) {
            rtnl_put(request, RTA_OIF, RTNL_VALUE(gateway->ifindex[0]));
        }
        if (route->hops[0].via.family != 0) {
            rtnl_put(request, RTA_GATEWAY, RTNL_ADDR(route->hops[0].via));
        }
        return;
    }
    struct rtattr *list = rtnl_begin(request, RTA_MULTIPATH);
    for (int i = 0; i < route->n_hops; i++) {
        uint32_t begin = request->header.nlmsg_len;
        struct rtnexthop *hop = (void *)((uint8_t *)request + begin);

        *hop = (struct rtnexthop){.rtnh_flags = route->hops[i].onlink ? RTNH_F_ONLINK : 0,
                                  .rtnh_hops = (uint8_t)(route->hops[i].weight - 1),
                                  .rtnh_ifindex = gateway->ifindex[i]};
        request->header.nlmsg_len += (uint32_t)sizeof *hop;
        if (route->hops[i].via.family != 0) {
            rtnl_put(request, RTA_GATEWAY, RTNL_ADDR(route->hops[i].via));
        }
        hop->rtnh_len = (uint16_t)(request->header.nlmsg_len - begin);
    }
    rtnl_end(request, list);
}

static uint8_t scope_of(const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;

    if (route->scope != VIP_SCOPE_UNSAID) {
        return route->scope;
    }
    return gateway->family == 4 && route->n_hops > 0 && route->hops[0].via.family == 0 ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
}

static int change(const struct gateway *gateway, uint16_t type, uint16_t flags)
{
    const struct vip_route *route = &gateway->route;
    struct rtnl_message request = rtnl_message(type, flags);
    uint32_t table = route->table != 0 ? route->table : RT_TABLE_MAIN, metric = route->priority;

    request.route = (struct rtmsg){.rtm_family = socket_family(gateway->family),
                                   .rtm_dst_len = route->to.len,
                                   .rtm_table = table < 256 ? (uint8_t)table : RT_TABLE_UNSPEC,
                                   .rtm_tos = route->tos,
                                   .rtm_protocol = gateway->mark != 0 ? gateway->mark : GATEWAY_MARK,
                                   .rtm_scope = scope_of(gateway),
                                   .rtm_type = TYPES[route->kind]};
    metric = metric == 0 && gateway->family == 6 ? METRIC_IPV6 : metric;
    const struct rtnl_attribute attributes[] = {
        {RTA_TABLE, true, RTNL_VALUE(table)},
        {RTA_DST, route->to.len > 0, RTNL_ADDR(route->to.addr)},
        {RTA_PREFSRC, route->source.family != 0, RTNL_ADDR(route->source)},
        {RTA_PRIORITY, metric != 0, RTNL_VALUE(metric)},
    };
    rtnl_put_all(&request, attributes, LENGTH(attributes));
    put_metrics(&request, route);
    if (route->n_hops > 0) {
        put_hops(&request, gateway);
    }
    return rtnl_send(&request);
}

static int change_anywhere(const struct gateway *gateway, uint16_t type, uint16_t flags)
{
    struct gateway found = *gateway;
    bool differs = false;
    int err = change(gateway, type, flags);

    for (int i = 0; i < found.route.n_hops; i++) { /* without the interfaces that only the VIP told, the kernel looks for the gateways */
        if (found.route.hops[i].via.family != 0 && found.route.hops[i].dev[0] == '\0' && found.ifindex[i] != 0) {
            found.ifindex[i] = 0;
            differs = true;
        }
    }
    int other = err < 0 && err != -EEXIST && differs ? change(&found, type, flags) : err;
    return type == RTM_DELROUTE || other == 0 || other == -EEXIST ? other : err;
}

static int outcome(int err, bool adds)
{
    return adds ? (err == -EEXIST ? ROUTE_THERE : err) : err == -ESRCH || err == -ENODEV || err == -ENOENT ? 0 : err;
}

int gateway_set(const struct gateway *gateway, bool adds)
{
    /* Without NLM_F_APPEND, and with no metric, an IPv4 route comes before others for the same destination. */
    uint16_t flags = NLM_F_CREATE | (gateway->family == 6 ? NLM_F_EXCL : 0);
    bool has_place = gateway->route.vrf[0] == '\0' || gateway->route.table != 0; /* a route of a VRF that is not there belongs nowhere else */

    return outcome(has_place ? change_anywhere(gateway, adds ? RTM_NEWROUTE : RTM_DELROUTE, adds ? flags : 0) : -ENODEV, adds);
}

/* ------------------------------------------------------------------ rules */

int gateway_set_rule(const struct vip_rule *rule, uint8_t family, bool adds)
{
    static const uint8_t ACTS[] = {
        [VIP_RULE_LOOKUP] = FR_ACT_TO_TBL,           [VIP_RULE_BLACKHOLE] = FR_ACT_BLACKHOLE,
        [VIP_RULE_UNREACHABLE] = FR_ACT_UNREACHABLE, [VIP_RULE_PROHIBIT] = FR_ACT_PROHIBIT,
        [VIP_RULE_GOTO] = FR_ACT_GOTO,
    };
    struct rtnl_message request = adds ? rtnl_message(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL) : rtnl_message(RTM_DELRULE, 0);
    uint32_t priority = rule->priority != 0 ? rule->priority : VIP_RULE_PRIORITY;
    const struct rtnl_attribute attributes[] = {
        {FRA_PRIORITY, true, RTNL_VALUE(priority)},
        {FRA_PROTOCOL, true, &(uint8_t){GATEWAY_MARK}, 1},
        {FRA_SRC, rule->from.len > 0, RTNL_ADDR(rule->from.addr)},
        {FRA_DST, rule->to.len > 0, RTNL_ADDR(rule->to.addr)},
        {FRA_IIFNAME, rule->iif[0] != '\0', rule->iif, strlen(rule->iif) + 1},
        {FRA_OIFNAME, rule->oif[0] != '\0', rule->oif, strlen(rule->oif) + 1},
        {FRA_GOTO, rule->act == VIP_RULE_GOTO, RTNL_VALUE(rule->target)},
        {FRA_UID_RANGE, rule->has_uids != 0, RTNL_VALUE(((struct fib_rule_uid_range){rule->uid_first, rule->uid_last}))},
        {FRA_L3MDEV, rule->l3mdev != 0, &(uint8_t){1}, 1},
        {FRA_TABLE, rule->act == VIP_RULE_LOOKUP && rule->l3mdev == 0, RTNL_VALUE(rule->table)},
        {FRA_FWMARK, rule->mask != 0, RTNL_VALUE(rule->mark)},
        {FRA_FWMASK, rule->mask != 0, RTNL_VALUE(rule->mask)},
        {FRA_SUPPRESS_PREFIXLEN, rule->suppress >= 0, RTNL_VALUE(rule->suppress)},
        {FRA_IP_PROTO, rule->protocol != 0, &rule->protocol, 1},
        {FRA_SPORT_RANGE, rule->sport.first != 0, RTNL_VALUE(((struct fib_rule_port_range){rule->sport.first, rule->sport.last}))},
        {FRA_DPORT_RANGE, rule->dport.first != 0, RTNL_VALUE(((struct fib_rule_port_range){rule->dport.first, rule->dport.last}))},
    };

    request.rule = (struct fib_rule_hdr){.family = socket_family(family),
                                         .src_len = rule->from.len,
                                         .dst_len = rule->to.len,
                                         .tos = rule->tos,
                                         .table = rule->table < 256 ? (uint8_t)rule->table : RT_TABLE_UNSPEC,
                                         .action = ACTS[rule->act],
                                         .flags = rule->inverted ? FIB_RULE_INVERT : 0};
    rtnl_put_all(&request, attributes, LENGTH(attributes));
    return outcome(rtnl_send(&request), adds);
}

int gateway_flush(uint8_t mark)
{
    int first = 0;

    for (int i = 0; i < 4; i++) {
        int err = rtnl_flush(i < 2 ? RTM_GETRULE : RTM_GETROUTE, i % 2 == 0 ? 4 : 6, mark);
        first = first ? first : err;
    }
    return first;
}
