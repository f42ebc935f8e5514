#include "io/net/route.h"

#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* ------------------------------------------------------------------ a table */

struct route_reader
{
    uint32_t table;
    route_cb *cb;
    void *ud;
};

/* Passes each next hop of a unicast route to the reader's callback. */
static bool report_next_hops(void *ud, const struct nlmsghdr *message)
{
    const struct route_reader *reader = ud;
    struct parsed_route parsed;

    if (!nlparse_route(message, &parsed) || parsed.table != reader->table) {
        return true;
    }
    if (parsed.header.rtm_type != RTN_UNICAST || (parsed.header.rtm_flags & RTM_F_CLONED) != 0) {
        return true;
    }
    for (int i = 0; i < parsed.n_hops; i++) {
        const struct route route = {
            .subnet = parsed.destination,
            .protocol = parsed.header.rtm_protocol,
            .hop = parsed.is_multipath ? i + 1 : 0,
            .ifindex = parsed.hops[i].ifindex,
            .direct = !parsed.hops[i].has_gateway,
            .via = parsed.hops[i].gateway,
        };
        if (!reader->cb(reader->ud, &route)) {
            return false;
        }
    }
    return true;
}

int route_each(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud)
{
    const struct rtmsg header = {.rtm_family = socket_family(family), .rtm_protocol = mark};
    struct route_reader reader = {.table = table, .cb = cb, .ud = ud};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

    if (request == NULL || nla_put_u32(request, RTA_TABLE, table) < 0) {
        return -ENOMEM;
    }
    return nlsock_dump_family(request, mark != 0 ? 0 : ROUTES_READ_MAX, report_next_hops, &reader);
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

static bool store_next_hop(void *ud, const struct nlmsghdr *message)
{
    struct next_hop *hop = ud;
    struct parsed_route route;

    if (nlparse_route(message, &route)) {
        hop->ifindex = route.hops[0].ifindex;
        hop->via = route.hops[0].gateway;
    }
    return false;
}

static int put_packet(struct nl_msg *request, const struct route_packet *packet)
{
    if (nlsock_put_addr(request, RTA_DST, &packet->to) < 0 || nlsock_put_addr(request, RTA_SRC, &packet->from) < 0) {
        return -EMSGSIZE;
    }
    if (packet->comes_by != 0 && nla_put_u32(request, RTA_IIF, (uint32_t)packet->comes_by) < 0) {
        return -EMSGSIZE;
    }
    return 0;
}

int route_follow(void *arg)
{
    struct route_packet *packet = arg;
    const struct rtmsg header = {
        .rtm_family = socket_family(packet->to.family),
        .rtm_dst_len = addr_bits(&packet->to),
        .rtm_src_len = addr_bits(&packet->to),
    };
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

    packet->hop = (struct next_hop){0};
    if (request == NULL || put_packet(request, packet) < 0) {
        return -ENOMEM;
    }
    return nlsock_query(NETLINK_ROUTE, request, store_next_hop, &packet->hop);
}

/* ------------------------------------------------------------------ the table of a VRF */

struct vrf_search
{
    const char *name;
    uint32_t table; /* 0 until the VRF is found */
};

static bool find_vrf(void *ud, const struct nlmsghdr *message)
{
    struct vrf_search *search = ud;
    struct parsed_link link;

    if (nlparse_link(message, &link) && streq(link.name, search->name)) {
        search->table = link.vrf_table;
    }
    return search->table == 0;
}

int vrf_table(const char *name, uint32_t *ret)
{
    const struct ifinfomsg header = {.ifi_family = AF_UNSPEC};
    struct vrf_search search = {.name = name};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, NLM_F_DUMP, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    /* The kernel dumps only the interfaces of this kind. */
    struct nlattr *info = nla_nest_start(request, IFLA_LINKINFO);
    if (info == NULL || nla_put_string(request, IFLA_INFO_KIND, "vrf") < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, info);

    int err = nlsock_query(NETLINK_ROUTE, request, find_vrf, &search);
    if (err < 0) {
        return err;
    }
    if (search.table == 0) {
        return -ENODEV;
    }
    *ret = search.table;
    return 0;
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

/* Returns whether the rule is the host's own, and sends the packets from a single address to a separate table. */
static bool selects_table_by_source(const struct parsed_rule *rule)
{
    if (rule->header.action != FR_ACT_TO_TBL || (rule->header.flags & FIB_RULE_INVERT) != 0) {
        return false;
    }
    if (rule->protocol == GATEWAY_MARK || rule->priority <= 1) {
        return false;
    }
    if (rule->source.addr.family == 0 || prefix_is_subnet(&rule->source)) {
        return false;
    }
    return rule->table != 0 && rule->table != RT_TABLE_MAIN && rule->table != RT_TABLE_LOCAL;
}

/* Returns a free entry in the list of rules that VIPs follow, or else in the list of the others, or NULL. */
static struct host_rule *allocate_host_rule(struct host_rules *rules, bool can_be_followed)
{
    if (can_be_followed && rules->n < HOST_RULES_MAX) {
        return &rules->of[rules->n++];
    }
    if (rules->n_left < HOST_RULES_LEFT_MAX) {
        return &rules->left[rules->n_left++];
    }
    return NULL;
}

static bool collect_host_rule(void *ud, const struct nlmsghdr *message)
{
    struct host_rules *rules = ud;
    struct parsed_rule parsed;

    if (!nlparse_rule(message, &parsed) || !selects_table_by_source(&parsed)) {
        return true;
    }
    struct host_rule *entry = allocate_host_rule(rules, !parsed.has_other_selectors);
    if (entry == NULL) {
        return true;
    }
    entry->rule.from = parsed.source;
    entry->rule.table = parsed.table;
    entry->rule.priority = parsed.priority;
    entry->rule.suppress = parsed.suppress_prefixlen;

    /* After an error, as for a table that does not exist, the interface stays 0: the rule leads nowhere. */
    uint8_t family = parsed.source.addr.family;
    (void)!route_each(family, RT_TABLE_MAIN, 0, take_default, &rules->main[family == 6]);
    (void)!route_each(family, parsed.table, 0, take_any_gateway, &entry->ifindex);
    return true;
}

static int read_rules_of_family(uint8_t family, struct host_rules *rules)
{
    const struct fib_rule_hdr header = {.family = family};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETRULE, 0, &header, sizeof header);

    return nlsock_dump_family(request, ROUTES_READ_MAX, collect_host_rule, rules);
}

int host_rules_read(struct host_rules *ret)
{
    memset(ret, 0, sizeof *ret);

    int err = read_rules_of_family(AF_INET, ret);
    if (err < 0) {
        return err;
    }
    return read_rules_of_family(AF_INET6, ret);
}
