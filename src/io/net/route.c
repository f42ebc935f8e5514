#include "io/net/route.h"

#include "io/net/gateway.h"

/* ------------------------------------------------------------------ a table */

struct reader
{
    uint32_t table;
    route_cb *cb;
    void *ud;
};

static bool tell_hop(const struct reader *reader, struct route *route, const struct rtattr *gateway, bool of_other_family)
{
    route->via = (struct addr){0};
    route->direct = !rtnl_read_addr(gateway, &route->via) && !of_other_family;
    return reader->cb(reader->ud, route);
}

static bool read_route(void *ud, const struct nlmsghdr *header)
{
    const struct reader *reader = ud;
    const struct rtmsg *message = NLMSG_DATA(header);
    const struct rtattr *hops = rtnl_find(header, RTA_MULTIPATH);
    struct route route = {.protocol = message->rtm_protocol, .subnet.len = message->rtm_dst_len};
    uint32_t table = message->rtm_table;

    (void)rtnl_read(rtnl_find(header, RTA_TABLE), RTNL_VALUE(table));
    if (header->nlmsg_type != RTM_NEWROUTE || message->rtm_type != RTN_UNICAST || (message->rtm_flags & RTM_F_CLONED) != 0 || table != reader->table) {
        return true;
    }
    (void)rtnl_read_addr(rtnl_find(header, RTA_DST), &route.subnet.addr);
    if (!hops) {
        (void)rtnl_read(rtnl_find(header, RTA_OIF), RTNL_VALUE(route.ifindex));
        return tell_hop(reader, &route, rtnl_find(header, RTA_GATEWAY), rtnl_find(header, RTA_VIA));
    }
    const struct rtnexthop *next = RTA_DATA(hops);
    bool more = true;
    for (int rest = (int)RTA_PAYLOAD(hops); more && RTNH_OK(next, rest); rest -= RTNH_ALIGN(next->rtnh_len), next = RTNH_NEXT(next)) {
        size_t size = next->rtnh_len - sizeof *next;
        route.ifindex = next->rtnh_ifindex;
        route.hop++;
        more = tell_hop(reader, &route, rtnl_among(next + 1, size, RTA_GATEWAY), rtnl_among(next + 1, size, RTA_VIA));
    }
    return more;
}

int route_each(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud)
{
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);

    request.route.rtm_protocol = mark;
    rtnl_put(&request, RTA_TABLE, RTNL_VALUE(table));
    return rtnl_list_of(family, &request, mark ? 0 : ROUTES_READ_MAX, read_route, &(struct reader){.table = table, .cb = cb, .ud = ud});
}

/* Of the host: what comes and goes with a VIP does not count. */
static bool is_default(const struct route *route)
{
    return route->subnet.len == 0 && route->protocol != GATEWAY_MARK;
}

/* ------------------------------------------------------------------ the host's subnets and next hops */

static void keep_hop(struct route_list *to, const struct route *route)
{
    struct next_hop *hop = to->hops;

    while (hop < to->hops + to->n_hops && (hop->ifindex != route->ifindex || !addr_equal(&hop->via, &route->via))) {
        hop++;
    }
    if (hop < to->hops + ROUTE_HOPS_MAX) {
        to->n_hops += hop == to->hops + to->n_hops;
        hop->ifindex = route->ifindex;
        hop->everywhere |= is_default(route);
        hop->via = route->via;
    }
}

static bool is_ordinary(const struct addr *addr)
{
    if (addr->family == 4) {
        return addr->bytes[0] < 224 && addr->bytes[0] != 127 && (addr->bytes[0] != 169 || addr->bytes[1] != 254);
    }
    return addr->bytes[0] != 0xff && !addr_is_link_local(addr);
}

static bool keep(void *list, const struct route *route)
{
    struct route_list *to = list;
    const struct prefix *subnet = &route->subnet;
    bool on_link = route->direct && route->hop == 0 && route->ifindex > 0 && subnet->len > 0 && prefix_is_subnet(subnet);

    if (route->via.family != 0) {
        keep_hop(to, route);
    } else if (on_link && is_ordinary(&subnet->addr) && route->protocol != ROUTE_MARK && to->n < ROUTE_LIST_MAX) {
        to->routes[to->n].ifindex = route->ifindex;
        to->routes[to->n++].subnet = *subnet;
    }
    return true;
}

int route_read_list(struct route_list *ret)
{
    memset(ret, 0, sizeof *ret);
    int err = route_each(4, ROUTE_TABLE_MAIN, 0, keep, ret);
    return err < 0 ? err : route_each(6, ROUTE_TABLE_MAIN, 0, keep, ret);
}

/* ------------------------------------------------------------------ its default gateways */

static bool take_gateway(void *ud, const struct route *route)
{
    struct gateways *found = ud;

    if (found->n == GATEWAYS_MAX || (found->n > 0 && route->hop <= 1)) {
        return false; /* the next route */
    }
    if (is_default(route) && route->via.family != 0 && (found->ifindex == 0 || found->ifindex == route->ifindex)) {
        found->hops[found->n++] = (struct next_hop){.ifindex = route->ifindex, .via = route->via};
    }
    return true;
}

int route_gateways(void *gateways)
{
    struct gateways *found = gateways;

    found->n = 0;
    return route_each(found->family, ROUTE_TABLE_MAIN, 0, take_gateway, found);
}

/* ------------------------------------------------------------------ one packet's way */

static bool take_hop(void *ud, const struct nlmsghdr *message)
{
    struct next_hop *hop = ud;

    (void)rtnl_read(rtnl_find(message, RTA_OIF), RTNL_VALUE(hop->ifindex));
    (void)rtnl_read_addr(rtnl_find(message, RTA_GATEWAY), &hop->via);
    return false;
}

int route_follow(void *packet)
{
    struct route_packet *asked = packet;
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);

    asked->hop = (struct next_hop){0};
    request.route = (struct rtmsg){.rtm_family = socket_family(asked->to.family), .rtm_dst_len = addr_bits(&asked->to), .rtm_src_len = addr_bits(&asked->to)};
    rtnl_put(&request, RTA_DST, RTNL_ADDR(asked->to));
    rtnl_put(&request, RTA_SRC, RTNL_ADDR(asked->from));
    if (asked->comes_by) {
        rtnl_put(&request, RTA_IIF, RTNL_VALUE(asked->comes_by));
    }
    return rtnl_get(NETLINK_ROUTE, &request.header, take_hop, &asked->hop);
}

/* ------------------------------------------------------------------ the table of a VRF */

static const char VRF[] = "vrf";

bool vrf_read(const struct nlmsghdr *message, const char *name, uint32_t *ret_table)
{
    const struct rtattr *info = rtnl_find(message, IFLA_LINKINFO);

    return message->nlmsg_type == RTM_NEWLINK && rtnl_is_text(rtnl_find(message, IFLA_IFNAME), name) && rtnl_is_text(rtnl_within(info, IFLA_INFO_KIND), VRF) &&
           rtnl_read(rtnl_within(rtnl_within(info, IFLA_INFO_DATA), IFLA_VRF_TABLE), RTNL_VALUE(*ret_table));
}

struct vrf
{
    const char *name;
    uint32_t *table;
    bool found;
};

static bool look_for_vrf(void *ud, const struct nlmsghdr *message)
{
    struct vrf *vrf = ud;

    vrf->found = vrf_read(message, vrf->name, vrf->table);
    return !vrf->found;
}

int vrf_table(const char *name, uint32_t *ret)
{
    struct rtnl_message request = rtnl_message(RTM_GETLINK, 0);
    struct vrf vrf = {.name = name, .table = ret};
    struct rtattr *info = rtnl_begin(&request, IFLA_LINKINFO); /* of this kind alone */

    rtnl_put(&request, IFLA_INFO_KIND, RTNL_VALUE(VRF));
    rtnl_end(&request, info);
    int err = rtnl_list(&request, 0, look_for_vrf, &vrf);
    return err || vrf.found ? err : -ENODEV;
}

/* ------------------------------------------------------------------ the host's rules */

/* Of the main table's default route with several hops nobody knows by which interface an answer leaves. */
static bool take_default(void *ifindex, const struct route *route)
{
    *(int32_t *)ifindex = is_default(route) && route->hop == 0 ? route->ifindex : 0;
    return *(int32_t *)ifindex == 0;
}

static bool take_any_gateway(void *ifindex, const struct route *route)
{
    *(int32_t *)ifindex = is_default(route) || (!route->direct && route->protocol != GATEWAY_MARK) ? route->ifindex : 0;
    return *(int32_t *)ifindex == 0;
}

/* Those from one address to a table. */
static bool take_rule(void *ud, const struct nlmsghdr *header)
{
    static const uint8_t MORE[] = {FRA_IIFNAME, FRA_OIFNAME, FRA_FWMARK, FRA_IP_PROTO, FRA_SPORT_RANGE, FRA_DPORT_RANGE, FRA_UID_RANGE, FRA_TUN_ID};
    const struct fib_rule_hdr *message = NLMSG_DATA(header);
    struct host_rules *rules = ud;
    struct vip_rule rule;
    uint8_t protocol = 0;
    bool asks_more = message->dst_len != 0 || message->tos != 0;

    FOR_ALL(type, MORE) {
        asks_more = asks_more || rtnl_find(header, *type);
    }
    memset(&rule, 0, sizeof rule);
    rule.table = message->table;
    rule.suppress = -1;
    rule.from.len = message->src_len;
    (void)rtnl_read(rtnl_find(header, FRA_PROTOCOL), RTNL_VALUE(protocol));
    (void)rtnl_read(rtnl_find(header, FRA_TABLE), RTNL_VALUE(rule.table));
    (void)rtnl_read(rtnl_find(header, FRA_PRIORITY), RTNL_VALUE(rule.priority));
    (void)rtnl_read(rtnl_find(header, FRA_SUPPRESS_PREFIXLEN), RTNL_VALUE(rule.suppress));
    if (header->nlmsg_type != RTM_NEWRULE || message->action != FR_ACT_TO_TBL || (message->flags & FIB_RULE_INVERT) || protocol == GATEWAY_MARK ||
        !rtnl_read_addr(rtnl_find(header, FRA_SRC), &rule.from.addr) || prefix_is_subnet(&rule.from) || rule.table == 0 || rule.table == RT_TABLE_MAIN ||
        rule.table == RT_TABLE_LOCAL || rule.priority <= 1) {
        return true;
    }
    struct host_rule *to = !asks_more && rules->n < HOST_RULES_MAX ? &rules->of[rules->n++] : rules->n_left < HOST_RULES_LEFT_MAX ? &rules->left[rules->n_left++] : NULL;
    if (to) { /* an error, as where there is no such table: it leads nowhere */
        memcpy(&to->rule, &rule, sizeof rule);
        (void)!route_each(rule.from.addr.family, RT_TABLE_MAIN, 0, take_default, &rules->main[rule.from.addr.family == 6]);
        (void)!route_each(rule.from.addr.family, rule.table, 0, take_any_gateway, &to->ifindex);
    }
    return true;
}

int host_rules_read(struct host_rules *ret)
{
    struct rtnl_message request = rtnl_message(RTM_GETRULE, 0);

    memset(ret, 0, sizeof *ret);
    int err = rtnl_list_of(4, &request, ROUTES_READ_MAX, take_rule, ret);
    return err ? err : rtnl_list_of(6, &request, ROUTES_READ_MAX, take_rule, ret);
}
