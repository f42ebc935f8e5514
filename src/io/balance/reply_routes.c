/*
 * Copies the host's routes to the trie `routes`, by which the eBPF program chooses the interface of a reply
 * (choose_reply_interface() in path.bpf.h). The kernel's helper for route lookups needs a GPL licence.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/balance/private.h"

#include "io/net/link_local.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

static_assert(3 * BALANCE_ROUTES_MAX <= BALANCE_ROUTE_ENTRIES_MAX, "a route has up to three entries");

bool balance_add_route(struct balance_routes *routes, const struct balance_route *route)
{
    if (routes->n == BALANCE_ROUTES_MAX) {
        routes->has_overflowed = true;
        return false;
    }
    routes->of[routes->n++] = *route;
    return true;
}

static bool collect_route(void *ud, const struct nlmsghdr *message)
{
    struct parsed_route parsed;

    if (!nlparse_route(message, &parsed) || parsed.header.rtm_type != RTN_UNICAST ||
        parsed.header.rtm_flags & RTM_F_CLONED || addr_is_link_local(&parsed.destination.addr)) {
        return true;
    }
    struct balance_route route = {.to = parsed.destination,
                                  .metric = parsed.priority,
                                  .table = parsed.table,
                                  .is_conditional = parsed.table != RT_TABLE_MAIN ||
                                                    parsed.header.rtm_src_len || parsed.header.rtm_tos};
    route.to.addr.family = parsed.header.rtm_family == AF_INET ? 4 : 6;
    if (parsed.table == LINK_LOCAL_TABLE) {
        return true; /* Such a copy of a route applies to no packet that has a source address. */
    }
    FOR_FIRST(hop, parsed.hops, parsed.n_hops) {
        route.ifindex = (unsigned)hop->ifindex;
        bool is_usable =
            route.ifindex > LO_IFINDEX && !((hop->flags | parsed.header.rtm_flags) & RTNH_F_DEAD);
        if (is_usable && !balance_add_route(ud, &route)) {
            return false;
        }
    }
    return true;
}

static int compare_destinations(const struct prefix *a, const struct prefix *b)
{
    if (a->addr.family != b->addr.family) {
        return a->addr.family - b->addr.family;
    }
    if (a->len != b->len) {
        return a->len - b->len;
    }
    return memcmp(a->addr.bytes, b->addr.bytes, sizeof a->addr.bytes);
}

/* The conditional routes come first, and the other routes to one destination are in the order of their
 * metrics. */
static int compare_routes(const void *left, const void *right)
{
    const struct balance_route *a = left;
    const struct balance_route *b = right;
    int order = compare_destinations(&a->to, &b->to);

    if (a->is_conditional != b->is_conditional) {
        return a->is_conditional ? -1 : 1;
    }
    if (order != 0) {
        return order;
    }
    if (a->metric != b->metric) {
        return a->metric < b->metric ? -1 : 1;
    }
    return (int)a->ifindex - (int)b->ifindex;
}

int balance_read_routes(struct balance_routes *routes)
{
    static const uint8_t FAMILIES[] = {AF_INET, AF_INET6};

    FOR_ALL(family, FAMILIES) {
        const struct rtmsg header = {.rtm_family = *family, .rtm_type = RTN_UNICAST};
        AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

        int err = nlsock_dump_family(request, 0, collect_route, routes);
        if (err < 0) {
            return err;
        }
    }
    qsort(routes->of, routes->n, sizeof routes->of[0], compare_routes);
    return 0;
}

static struct route_key make_route_key(unsigned ifindex, const struct prefix *to)
{
    struct route_key key = {
        .bits = ROUTE_KEY_HEADER_BITS + to->len, .family = to->addr.family, .ifindex = ifindex};

    prefix_to_words(to, key.client);
    return key;
}

static int add_entry(struct balance *balance, unsigned key_ifindex, const struct prefix *to,
                     struct route_value value)
{
    const struct route_key key = make_route_key(key_ifindex, to);

    return shadow_map_add(&balance->routes, &key, &value);
}

/*
 * Adds the entries of one route. `is_best` says that no route of the main table to the same destination has a
 * lower metric. Given an interface, the kernel uses any IPv4 route through it, but only the best IPv6 route.
 */
static int add_route_entries(struct balance *balance, const struct balance_route *route, bool is_best)
{
    const struct route_value ranked = {.ifindex = route->ifindex,
                                       .rank = ROUTE_RANK_OF_LENGTH(route->to.len)};
    const struct route_value always = {.ifindex = route->ifindex, .rank = ROUTE_RANK_MAX};

    if (is_best) {
        int err = add_entry(balance, 0, &route->to, ranked);
        if (err) {
            return err;
        }
    }
    if (route->is_conditional || route->to.addr.family == 4) {
        return add_entry(balance, route->ifindex, &route->to, always);
    }
    return is_best ? add_entry(balance, route->ifindex, &route->to, ranked) : 0;
}

static int add_all_entries(struct balance *balance, const struct balance_routes *routes)
{
    const struct balance_route *best = NULL;

    FOR_FIRST(route, routes->of, routes->n) {
        if (!route->is_conditional && (!best || compare_destinations(&best->to, &route->to) != 0)) {
            best = route;
        }
        int err = add_route_entries(balance, route, best && route->metric == best->metric);
        if (err) {
            return err;
        }
    }
    /* These entries tell a known interface without a route to the client from one that has just been created.
     */
    FOR_FIRST(route, routes->of, routes->n) {
        const struct prefix everywhere = {.addr.family = route->to.addr.family};
        int err = add_entry(balance, route->ifindex, &everywhere, (struct route_value){.rank = 0});
        if (err) {
            return err;
        }
    }
    return 0;
}

int balance_set_routes(struct balance *balance, const struct balance_routes *routes)
{
    if (!routes->has_overflowed) {
        int err = add_all_entries(balance, routes);
        if (err) {
            shadow_map_discard(&balance->routes);
            return err;
        }
    }
    return shadow_map_commit(&balance->routes);
}

static uint32_t find_best_route_rank(const struct balance *balance, const struct addr *to)
{
    const struct route_key key = make_route_key(0, &(struct prefix){.addr = *to, .len = addr_bits(to)});
    struct route_value value;

    return bpf_map_lookup_elem(MAP_FD(balance, routes), &key, &value) == 0 ? value.rank : 0;
}

bool reply_routes_is_same_inner_network(const struct balance *balance, const struct addr *a,
                                        const struct addr *b)
{
    uint32_t rank = find_best_route_rank(balance, a);

    if (rank <= ROUTE_RANK_OF_LENGTH(0) || rank != find_best_route_rank(balance, b)) {
        return false;
    }
    return prefix_contains(&(struct prefix){.addr = *a, .len = (uint8_t)(rank - ROUTE_RANK_OF_LENGTH(0))}, b);
}
