/* Reads the kernel's routes and policy routing rules; see route.h. */

#include "io/net/route.h"

#include <errno.h>
#include <string.h>

#include "io/net/bypass_route.h"
#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

#define LOOKUP_REQUEST_BYTES 96
#define IPV4_MULTICAST_FIRST_OCTET 224
#define IPV4_LOOPBACK_OCTET 127
#define IPV6_MULTICAST_OCTET 0xff

/* ------------------------------------------------------------------ reading a routing table */

struct route_reader
{
    uint32_t table;
    route_cb *cb;
    void *ud;
};

/* Passes each next hop of a unicast route to the reader's callback. */
static bool pass_next_hops_to_callback(void *ud, const struct nlmsghdr *message)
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

int route_for_each_hop(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud)
{
    const struct rtmsg header = {.rtm_family = socket_family(family), .rtm_protocol = mark};
    struct route_reader reader = {.table = table, .cb = cb, .ud = ud};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    if (nla_put_u32(request, RTA_TABLE, table) < 0) {
        return -ENOMEM;
    }
    return nlsock_dump_family(request, mark != 0 ? 0 : ROUTE_DUMP_MESSAGES_MAX, pass_next_hops_to_callback,
                              &reader);
}

/* Returns whether the route is a default route of the host itself, and not one that vipd added for a VIP. */
static bool is_host_default_route(const struct route *route)
{
    return route->subnet.len == 0 && route->protocol != GATEWAY_MARK;
}

/* ------------------------------------------------------------------ the host's subnets and next hops */

/* Returns the list's entry for the route's next hop, which is appended if it is new. Returns NULL if the list
 * is full. */
static struct next_hop *find_or_append_next_hop(struct route_list *list, const struct route *route)
{
    for (int i = 0; i < list->n_hops; i++) {
        if (list->hops[i].ifindex == route->ifindex && addr_equal(&list->hops[i].via, &route->via)) {
            return &list->hops[i];
        }
    }
    if (list->n_hops == ROUTE_HOPS_MAX) {
        return NULL;
    }
    struct next_hop *hop = &list->hops[list->n_hops];
    list->n_hops++;
    hop->ifindex = route->ifindex;
    hop->via = route->via;
    return hop;
}

/* Returns false for multicast, link-local, and IPv4 loopback or reserved addresses. */
static bool is_routable_unicast(const struct addr *addr)
{
    if (addr->family == 4) {
        bool is_link_local = addr->bytes[0] == 169 && addr->bytes[1] == 254;
        return addr->bytes[0] < IPV4_MULTICAST_FIRST_OCTET && addr->bytes[0] != IPV4_LOOPBACK_OCTET &&
               !is_link_local;
    }
    return addr->bytes[0] != IPV6_MULTICAST_OCTET && !addr_is_link_local(addr);
}

/* Returns whether the route is an on-link route of the host to a unicast subnet. */
static bool is_host_subnet_route(const struct route *route)
{
    if (!route->direct || route->hop != 0 || route->ifindex <= 0 || route->protocol == ROUTE_MARK) {
        return false;
    }
    return route->subnet.len > 0 && prefix_is_subnet(&route->subnet) &&
           is_routable_unicast(&route->subnet.addr);
}

static bool collect_subnet_or_gateway(void *ud, const struct route *route)
{
    struct route_list *list = ud;

    if (route->via.family != 0) {
        struct next_hop *hop = find_or_append_next_hop(list, route);
        if (hop != NULL && is_host_default_route(route)) {
            hop->everywhere = true;
        }
    } else if (is_host_subnet_route(route) && list->n < ROUTE_SUBNETS_MAX) {
        list->routes[list->n].ifindex = route->ifindex;
        list->routes[list->n].subnet = route->subnet;
        list->n++;
    }
    return true;
}

int route_read_subnets_and_gateways(struct route_list *ret)
{
    memset(ret, 0, sizeof *ret);
    int err = route_for_each_hop(4, ROUTE_TABLE_MAIN, 0, collect_subnet_or_gateway, ret);
    if (err < 0) {
        return err;
    }
    return route_for_each_hop(6, ROUTE_TABLE_MAIN, 0, collect_subnet_or_gateway, ret);
}

/* ------------------------------------------------------------------ the host's default gateways */

static bool collect_default_gateway(void *ud, const struct route *route)
{
    struct gateways *found = ud;

    if (found->n == GATEWAYS_MAX) {
        return false;
    }
    if (found->n > 0 && route->hop <= 1) {
        return false; /* This hop begins another route, and only one default route is wanted. */
    }
    if (is_host_default_route(route) && route->via.family != 0 &&
        (found->ifindex == 0 || found->ifindex == route->ifindex)) {
        found->hops[found->n] = (struct next_hop){.ifindex = route->ifindex, .via = route->via};
        found->n++;
    }
    return true;
}

int route_read_default_gateways(void *gateways)
{
    struct gateways *found = gateways;

    found->n = 0;
    return route_for_each_hop(found->family, ROUTE_TABLE_MAIN, 0, collect_default_gateway, found);
}

/* ------------------------------------------------------------------ subnets and gateways in one pass */

struct main_table_reader
{
    struct route_list *list;
    struct gateways *defaults;
    bool wants_defaults;
};

static bool collect_main_table_route(void *ud, const struct route *route)
{
    struct main_table_reader *reader = ud;

    if (reader->wants_defaults) {
        reader->wants_defaults = collect_default_gateway(reader->defaults, route);
    }
    return collect_subnet_or_gateway(reader->list, route);
}

static int read_main_table_of_family(uint8_t family, struct route_list *list, struct gateways *ret_defaults)
{
    struct main_table_reader reader = {.list = list, .defaults = ret_defaults, .wants_defaults = true};

    *ret_defaults = (struct gateways){.family = family};
    return route_for_each_hop(family, ROUTE_TABLE_MAIN, 0, collect_main_table_route, &reader);
}

int route_read_main_table(struct route_list *ret_list, struct gateways *ret_ipv4, struct gateways *ret_ipv6)
{
    memset(ret_list, 0, sizeof *ret_list);
    int err = read_main_table_of_family(4, ret_list, ret_ipv4);
    if (err < 0) {
        return err;
    }
    return read_main_table_of_family(6, ret_list, ret_ipv6);
}

/* ------------------------------------------------------------------ the route lookup for one packet */

static bool store_found_route(void *ud, const struct nlmsghdr *message)
{
    struct found_route *found = ud;
    struct parsed_route route;

    if (nlparse_route(message, &route)) {
        *found = (struct found_route){.exists = route.header.rtm_type == RTN_LOCAL ||
                                                route.header.rtm_type == RTN_UNICAST,
                                      .is_local = route.header.rtm_type == RTN_LOCAL,
                                      .has_gateway = route.hops[0].has_gateway,
                                      .gateway = route.hops[0].gateway,
                                      .ifindex = route.hops[0].ifindex,
                                      .table = route.table};
    }
    return false;
}

static bool put_query(struct nl_msg *request, const struct route_query *query)
{
    if (query->from.family != 0 && nlsock_put_addr(request, RTA_SRC, &query->from) < 0) {
        return false;
    }
    if (query->incoming_ifindex != 0 &&
        nla_put_u32(request, RTA_IIF, (uint32_t)query->incoming_ifindex) < 0) {
        return false;
    }
    if (query->outgoing_ifindex != 0 &&
        nla_put_u32(request, RTA_OIF, (uint32_t)query->outgoing_ifindex) < 0) {
        return false;
    }
    return nlsock_put_addr(request, RTA_DST, &query->to) == 0;
}

int route_look_up(struct nl_sock *sock, const struct route_query *query, struct found_route *ret)
{
    const struct rtmsg header = {.rtm_family = socket_family(query->to.family),
                                 .rtm_dst_len = addr_bits(&query->to),
                                 .rtm_src_len = query->from.family != 0 ? addr_bits(&query->from) : 0};
    AUTO_NLMSG struct nl_msg *request =
        nlsock_new_sized_message(LOOKUP_REQUEST_BYTES, RTM_GETROUTE, 0, &header, sizeof header);

    *ret = (struct found_route){};
    if (request == NULL || !put_query(request, query)) {
        return -ENOMEM;
    }
    if (sock == nullptr) {
        return nlsock_send_query(NETLINK_ROUTE, request, store_found_route, ret);
    }
    return nlsock_send_request(sock, request, store_found_route, ret);
}

int route_look_up_next_hop(void *arg)
{
    struct route_packet *packet = arg;
    const struct route_query query = {
        .from = packet->from, .to = packet->to, .incoming_ifindex = packet->incoming_ifindex};
    struct found_route route;

    int err = route_look_up(nullptr, &query, &route);
    packet->hop = (struct next_hop){.ifindex = route.ifindex, .via = route.gateway};
    return err;
}

bool route_is_local(const struct addr *addr, int ifindex)
{
    struct found_route route;

    if (route_look_up(nullptr, &(struct route_query){.to = *addr, .outgoing_ifindex = ifindex}, &route) !=
        0) {
        return false;
    }
    /* A bypass route hides every local route from this lookup, and comes with one of its own. */
    return route.is_local || route.table == BYPASS_TABLE_BASE + (uint32_t)route.ifindex;
}

/* ------------------------------------------------------------------ the table of a VRF */

struct vrf_search
{
    const char *name;
    uint32_t table; /* The table is 0 until the VRF is found. */
};

static bool match_vrf_by_name(void *ud, const struct nlmsghdr *message)
{
    struct vrf_search *search = ud;
    struct parsed_link link;

    if (nlparse_link(message, &link) && streq(link.name, search->name)) {
        search->table = link.vrf_table_id;
    }
    return search->table == 0;
}

int route_find_vrf_table(const char *name, uint32_t *ret)
{
    const struct ifinfomsg header = {.ifi_family = AF_UNSPEC};
    struct vrf_search search = {.name = name};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETLINK, NLM_F_DUMP, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    /* With IFLA_INFO_KIND in the request, the kernel dumps only VRFs. */
    struct nlattr *info = nla_nest_start(request, IFLA_LINKINFO);
    if (info == NULL) {
        return -EMSGSIZE;
    }
    if (nla_put_string(request, IFLA_INFO_KIND, "vrf") < 0) {
        return -EMSGSIZE;
    }
    nla_nest_end(request, info);

    int err = nlsock_send_query(NETLINK_ROUTE, request, match_vrf_by_name, &search);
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

/* Stores the interface of the first default route. Multipath routes are skipped, because it is unknown by
 * which of their interfaces a reply leaves. */
static bool find_default_route_interface(void *ud, const struct route *route)
{
    int32_t *ifindex = ud;
    bool matches = is_host_default_route(route) && route->hop == 0;

    *ifindex = matches ? route->ifindex : 0;
    return *ifindex == 0;
}

/* Stores the interface of the host's first route that is a default route or has a gateway. */
static bool find_gateway_interface(void *ud, const struct route *route)
{
    int32_t *ifindex = ud;
    bool matches = is_host_default_route(route) || (!route->direct && route->protocol != GATEWAY_MARK);

    *ifindex = matches ? route->ifindex : 0;
    return *ifindex == 0;
}

/* Returns whether the rule is the host's own, and sends the packets from a single address to a separate
 * table. */
static bool is_host_rule_for_single_source(const struct parsed_rule *rule)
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

/*
 * Appends an entry to rules->of, the rules that vipd copies for VIPs. If the rule cannot be copied or that
 * array is full, appends it to rules->left instead. Returns the entry, or NULL if rules->left is full too.
 */
static struct host_rule *allocate_host_rule(struct host_rules *rules, bool can_be_copied)
{
    if (can_be_copied && rules->n < HOST_RULES_MAX) {
        return &rules->of[rules->n++];
    }
    if (rules->n_left < HOST_RULES_SKIPPED_MAX) {
        return &rules->left[rules->n_left++];
    }
    return NULL;
}

static bool collect_host_rule(void *ud, const struct nlmsghdr *message)
{
    struct host_rules *rules = ud;
    struct parsed_rule parsed;

    if (!nlparse_rule(message, &parsed) || !is_host_rule_for_single_source(&parsed)) {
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

    /* Errors are ignored. After an error, as for a table that does not exist, the interface stays 0, which
     * means that the table has no gateway. */
    uint8_t family = parsed.source.addr.family;
    int32_t *main_ifindex = family == 6 ? &rules->main[1] : &rules->main[0];
    (void)!route_for_each_hop(family, RT_TABLE_MAIN, 0, find_default_route_interface, main_ifindex);
    (void)!route_for_each_hop(family, parsed.table, 0, find_gateway_interface, &entry->ifindex);
    return true;
}

static int read_rules_of_family(uint8_t family, struct host_rules *rules)
{
    const struct fib_rule_hdr header = {.family = family};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETRULE, 0, &header, sizeof header);

    return nlsock_dump_family(request, ROUTE_DUMP_MESSAGES_MAX, collect_host_rule, rules);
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
