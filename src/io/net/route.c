#include "io/net/route.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "io/net/gateway.h"
#include "io/net/rtnetlink.h"

/* ------------------------------------------------------------------ a table */

struct reader
{
    uint32_t table;
    route_cb *cb;
    void *ud;
};

/* `at`: the attributes of the route, or of one of its several hops. */
static bool tell_hop(const struct reader *reader, struct route *route, const struct rtattr *at[RTA_MAX + 1])
{
    route->via = (struct addr){0};
    route->direct = !rtnl_read_addr(at[RTA_GATEWAY], &route->via) && at[RTA_VIA] == NULL;
    return reader->cb(reader->ud, route);
}

static bool read_route(void *ud, const struct nlmsghdr *header)
{
    const struct reader *reader = ud;
    const struct rtmsg *message = NLMSG_DATA(header);
    const struct rtattr *at[RTA_MAX + 1];
    struct route route = {.protocol = message->rtm_protocol, .subnet.len = message->rtm_dst_len};
    uint32_t table = message->rtm_table;

    rtnl_attributes(header, at, RTA_MAX + 1);
    (void)rtnl_read(at[RTA_TABLE], &table, sizeof table);
    if (header->nlmsg_type != RTM_NEWROUTE || message->rtm_type != RTN_UNICAST || (message->rtm_flags & RTM_F_CLONED) != 0 || table != reader->table) {
        return true;
    }
    (void)rtnl_read_addr(at[RTA_DST], &route.subnet.addr);
    if (at[RTA_MULTIPATH] == NULL) {
        (void)rtnl_read(at[RTA_OIF], &route.ifindex, sizeof route.ifindex);
        return tell_hop(reader, &route, at);
    }
    const struct rtnexthop *next = RTA_DATA(at[RTA_MULTIPATH]);
    bool more = true;
    for (int rest = (int)RTA_PAYLOAD(at[RTA_MULTIPATH]); more && RTNH_OK(next, rest); rest -= RTNH_ALIGN(next->rtnh_len), next = RTNH_NEXT(next)) {
        rtnl_parse(next + 1, next->rtnh_len - sizeof *next, at, RTA_MAX + 1);
        route.ifindex = next->rtnh_ifindex;
        route.hop++;
        more = tell_hop(reader, &route, at);
    }
    return more;
}

int route_each(uint8_t family, uint32_t table, uint8_t mark, route_cb *cb, void *ud)
{
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);
    struct reader reader = {.table = table, .cb = cb, .ud = ud};

    request.route.rtm_family = family == 6 ? AF_INET6 : AF_INET;
    request.route.rtm_protocol = mark;
    rtnl_put(&request, RTA_TABLE, &table, sizeof table);
    int err = rtnl_list(&request, mark != 0 ? 0 : ROUTES_READ_MAX, read_route, &reader);
    return family == 6 && (err == -EAFNOSUPPORT || err == -EOPNOTSUPP) ? 0 : err;
}

bool route_is_default(const struct route *route)
{
    return route->subnet.len == 0 && route->protocol != GATEWAY_MARK;
}

/* ------------------------------------------------------------------ the host's subnets and next hops */

static void keep_hop(struct route_list *to, const struct route *route)
{
    for (int i = 0; i < to->n_hops; i++) {
        if (to->hops[i].ifindex == route->ifindex && addr_equal(&to->hops[i].via, &route->via)) {
            to->hops[i].everywhere |= route_is_default(route);
            return;
        }
    }
    if (to->n_hops < ROUTE_HOPS_MAX) {
        struct next_hop *hop = &to->hops[to->n_hops++];
        hop->ifindex = route->ifindex;
        hop->everywhere = route_is_default(route);
        hop->via = route->via;
    }
}

static bool is_ordinary(const struct addr *addr)
{
    if (addr->family == 4) {
        return addr->bytes[0] < 224 && addr->bytes[0] != 127 && (addr->bytes[0] != 169 || addr->bytes[1] != 254);
    }
    return addr->bytes[0] != 0xff && (addr->bytes[0] != 0xfe || (addr->bytes[1] & 0xc0) != 0x80);
}

static bool keep(void *list, const struct route *route)
{
    struct route_list *to = list;
    const struct prefix *subnet = &route->subnet;
    bool on_link = route->direct && route->hop == 0 && route->ifindex > 0 && subnet->len > 0 && subnet->len < addr_bits(&subnet->addr);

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
    if (route_is_default(route) && route->via.family != 0 && (found->ifindex == 0 || found->ifindex == route->ifindex)) {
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

int route_takes(const struct addr *from, const struct addr *to, int ifindex)
{
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);

    request.route = (struct rtmsg){.rtm_family = AF_INET, .rtm_dst_len = 32, .rtm_src_len = 32};
    rtnl_put(&request, RTA_DST, to->bytes, 4);
    rtnl_put(&request, RTA_SRC, from->bytes, 4);
    rtnl_put(&request, RTA_IIF, &ifindex, sizeof ifindex);
    return rtnl_send(&request);
}

static bool take_hop(void *ud, const struct nlmsghdr *message)
{
    struct next_hop *hop = ud;
    const struct rtattr *at[RTA_MAX + 1];

    rtnl_attributes(message, at, RTA_MAX + 1);
    (void)rtnl_read(at[RTA_OIF], &hop->ifindex, sizeof hop->ifindex);
    (void)rtnl_read_addr(at[RTA_GATEWAY], &hop->via);
    return false;
}

int route_next_hop(const struct addr *from, const struct addr *to, struct next_hop *ret)
{
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);
    const uint8_t size = to->family == 6 ? 16 : 4;

    memset(ret, 0, sizeof *ret);
    request.route = (struct rtmsg){.rtm_family = to->family == 6 ? AF_INET6 : AF_INET, .rtm_dst_len = size * 8, .rtm_src_len = size * 8};
    rtnl_put(&request, RTA_DST, to->bytes, size);
    rtnl_put(&request, RTA_SRC, from->bytes, size);
    return rtnl_get(&request, take_hop, ret);
}
