#include "io/net/gateway.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "io/net/route.h"
#include "io/net/rtnetlink.h"

#define METRIC_IPV6 1 /* before every route that somebody sets without one, or by DHCP and router advertisements */

static size_t size_of(uint8_t family)
{
    return family == 6 ? 16 : 4;
}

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
            rtnl_put(request, NUMBERS[i], &route->metrics[i], sizeof route->metrics[i]);
        }
    }
    if (nested != NULL) {
        rtnl_end(request, nested);
    }
}

static void put_hops(struct rtnl_message *request, const struct gateway *gateway)
{
    const struct vip_route *route = &gateway->route;
    size_t size = size_of(gateway->family);
    struct rtattr *list;

    if (route->n_hops == 1) {
        request->route.rtm_flags |= route->hops[0].onlink ? RTNH_F_ONLINK : 0;
        if (gateway->ifindex[0] != 0) {
            rtnl_put(request, RTA_OIF, &gateway->ifindex[0], sizeof gateway->ifindex[0]);
        }
        if (route->hops[0].via.family != 0) {
            rtnl_put(request, RTA_GATEWAY, route->hops[0].via.bytes, size);
        }
        return;
    }
    list = rtnl_begin(request, RTA_MULTIPATH);
    for (int i = 0; i < route->n_hops; i++) {
        uint32_t begin = request->header.nlmsg_len;
        struct rtnexthop *hop = (void *)((uint8_t *)request + begin);

        *hop = (struct rtnexthop){.rtnh_flags = route->hops[i].onlink ? RTNH_F_ONLINK : 0,
                                  .rtnh_hops = (uint8_t)(route->hops[i].weight - 1),
                                  .rtnh_ifindex = gateway->ifindex[i]};
        request->header.nlmsg_len += (uint32_t)sizeof *hop;
        if (route->hops[i].via.family != 0) {
            rtnl_put(request, RTA_GATEWAY, route->hops[i].via.bytes, size);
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
    size_t size = size_of(gateway->family);
    struct rtnl_message request = rtnl_message(type, flags);
    uint32_t table = route->table != 0 ? route->table : RT_TABLE_MAIN, metric = route->priority;

    request.route = (struct rtmsg){.rtm_family = gateway->family == 6 ? AF_INET6 : AF_INET,
                                   .rtm_dst_len = route->to.len,
                                   .rtm_table = table < 256 ? (uint8_t)table : RT_TABLE_UNSPEC,
                                   .rtm_tos = route->tos,
                                   .rtm_protocol = gateway->mark != 0 ? gateway->mark : GATEWAY_MARK,
                                   .rtm_scope = scope_of(gateway),
                                   .rtm_type = TYPES[route->kind]};
    metric = metric == 0 && gateway->family == 6 ? METRIC_IPV6 : metric;
    const struct rtnl_attribute attributes[] = {
        {RTA_TABLE, true, &table, sizeof table},
        {RTA_DST, route->to.len > 0, route->to.addr.bytes, size},
        {RTA_PREFSRC, route->source.family != 0, route->source.bytes, size},
        {RTA_PRIORITY, metric != 0, &metric, sizeof metric},
    };
    rtnl_put_all(&request, attributes, sizeof attributes / sizeof attributes[0]);
    put_metrics(&request, route);
    if (route->n_hops > 0) {
        put_hops(&request, gateway);
    }
    return rtnl_send(&request);
}

/* Without the interfaces that only the VIP told: then the kernel looks for the gateways. False: there is none. */
static bool let_find(const struct gateway *gateway, struct gateway *ret)
{
    bool differs = false;

    *ret = *gateway;
    for (int i = 0; i < ret->route.n_hops; i++) {
        if (ret->route.hops[i].via.family != 0 && ret->route.hops[i].dev[0] == '\0' && ret->ifindex[i] != 0) {
            ret->ifindex[i] = 0;
            differs = true;
        }
    }
    return differs;
}

/* A route of a VRF that is not there belongs nowhere else. */
static bool has_place(const struct vip_route *route)
{
    return route->vrf[0] == '\0' || route->table != 0;
}

int gateway_add(const struct gateway *gateway)
{
    if (!has_place(&gateway->route)) {
        return -ENODEV;
    }
    /* Without NLM_F_APPEND, and with no metric, an IPv4 route comes before others for the same destination. */
    uint16_t flags = NLM_F_CREATE | (gateway->family == 6 ? NLM_F_EXCL : 0);
    int err = change(gateway, RTM_NEWROUTE, flags), other;
    struct gateway found;

    if (err < 0 && err != -EEXIST && let_find(gateway, &found)) {
        other = change(&found, RTM_NEWROUTE, flags);
        err = other == 0 || other == -EEXIST ? other : err;
    }
    return err == -EEXIST ? ROUTE_THERE : err;
}

int gateway_delete(const struct gateway *gateway)
{
    if (!has_place(&gateway->route)) {
        return 0;
    }
    int err = change(gateway, RTM_DELROUTE, 0);
    struct gateway found;

    if (err < 0 && let_find(gateway, &found)) {
        err = change(&found, RTM_DELROUTE, 0);
    }
    return err == -ESRCH || err == -ENODEV || err == -ENOENT ? 0 : err;
}

/* ------------------------------------------------------------------ rules */

static int change_rule(const struct vip_rule *rule, uint8_t family, uint16_t type, uint16_t flags)
{
    static const uint8_t ACTS[] = {
        [VIP_RULE_LOOKUP] = FR_ACT_TO_TBL,           [VIP_RULE_BLACKHOLE] = FR_ACT_BLACKHOLE,
        [VIP_RULE_UNREACHABLE] = FR_ACT_UNREACHABLE, [VIP_RULE_PROHIBIT] = FR_ACT_PROHIBIT,
        [VIP_RULE_GOTO] = FR_ACT_GOTO,
    };
    struct rtnl_message request = rtnl_message(type, flags);
    uint32_t priority = rule->priority != 0 ? rule->priority : VIP_RULE_PRIORITY;
    const struct rtnl_attribute attributes[] = {
        {FRA_PRIORITY, true, &priority, sizeof priority},
        {FRA_PROTOCOL, true, &(uint8_t){GATEWAY_MARK}, 1},
        {FRA_SRC, rule->from.len > 0, rule->from.addr.bytes, size_of(family)},
        {FRA_DST, rule->to.len > 0, rule->to.addr.bytes, size_of(family)},
        {FRA_IIFNAME, rule->iif[0] != '\0', rule->iif, strlen(rule->iif) + 1},
        {FRA_OIFNAME, rule->oif[0] != '\0', rule->oif, strlen(rule->oif) + 1},
        {FRA_GOTO, rule->act == VIP_RULE_GOTO, &rule->target, sizeof rule->target},
        {FRA_UID_RANGE, rule->has_uids != 0, &(struct fib_rule_uid_range){rule->uid_first, rule->uid_last}, sizeof(struct fib_rule_uid_range)},
        {FRA_L3MDEV, rule->l3mdev != 0, &(uint8_t){1}, 1},
        {FRA_TABLE, rule->act == VIP_RULE_LOOKUP && rule->l3mdev == 0, &rule->table, sizeof rule->table},
        {FRA_FWMARK, rule->mask != 0, &rule->mark, sizeof rule->mark},
        {FRA_FWMASK, rule->mask != 0, &rule->mask, sizeof rule->mask},
        {FRA_SUPPRESS_PREFIXLEN, rule->suppress >= 0, &rule->suppress, sizeof rule->suppress},
        {FRA_IP_PROTO, rule->protocol != 0, &rule->protocol, 1},
        {FRA_SPORT_RANGE, rule->sport.first != 0, &(struct fib_rule_port_range){rule->sport.first, rule->sport.last}, sizeof(struct fib_rule_port_range)},
        {FRA_DPORT_RANGE, rule->dport.first != 0, &(struct fib_rule_port_range){rule->dport.first, rule->dport.last}, sizeof(struct fib_rule_port_range)},
    };

    request.rule = (struct fib_rule_hdr){.family = family == 6 ? AF_INET6 : AF_INET,
                                         .src_len = rule->from.len,
                                         .dst_len = rule->to.len,
                                         .tos = rule->tos,
                                         .table = rule->table < 256 ? (uint8_t)rule->table : RT_TABLE_UNSPEC,
                                         .action = ACTS[rule->act],
                                         .flags = rule->inverted ? FIB_RULE_INVERT : 0};
    rtnl_put_all(&request, attributes, sizeof attributes / sizeof attributes[0]);
    return rtnl_send(&request);
}

int gateway_rule_add(const struct vip_rule *rule, uint8_t family)
{
    int err = change_rule(rule, family, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL);
    return err == -EEXIST ? ROUTE_THERE : err;
}

int gateway_rule_delete(const struct vip_rule *rule, uint8_t family)
{
    int err = change_rule(rule, family, RTM_DELRULE, 0);
    return err == -ESRCH || err == -ENODEV || err == -ENOENT ? 0 : err;
}

int gateway_flush(uint8_t mark)
{
    static const uint16_t TYPES_OF[] = {RTM_GETRULE, RTM_GETROUTE};
    int first = 0;

    for (int i = 0; i < 4; i++) {
        int err = rtnl_flush(TYPES_OF[i / 2], i % 2 == 0 ? 4 : 6, mark);
        first = first != 0 ? first : err;
    }
    return first;
}
