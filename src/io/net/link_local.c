/* Copies the IPv6 routes of the main table with a preferred source address, so that the host does not use a
 * VIP as its source; see link_local.h. */

#include "io/net/link_local.h"

#include <errno.h>
#include <string.h>

#include "io/net/gateway.h"
#include "io/net/nlparse.h"
#include "io/net/nlsock.h"
#include "io/net/rtsock.h"

#define SOURCE_ADDRESSES_MAX 64
#define METRICS_BYTES_MAX 256
#define LINK_LOCAL_PREFIX_LEN 10 /* fe80::/10 */

/* The host's own IPv6 addresses that can serve as source address instead of a VIP. */
struct own_sources
{
    /* The host has a global address that is not deprecated. Linux chooses it as source over any VIP. */
    bool has_preferred_global;
    int n;
    /* The array holds link-local addresses and deprecated global addresses. */
    struct mirror_address addresses[SOURCE_ADDRESSES_MAX];
};

/*
 * A route of the main table as it is copied into LINK_LOCAL_TABLE. Copies are compared with memcmp(), so
 * each copy is zeroed before it is filled.
 */
struct route_copy
{
    struct prefix destination;
    uint32_t priority;
    uint8_t type;
    bool onlink;
    int ifindex;
    struct addr gateway;
    struct addr source;
    bool has_preference;
    uint8_t preference;
    int metrics_len;
    uint8_t metrics[METRICS_BYTES_MAX];
};

struct route_copies
{
    uint32_t table; /* the table from which the routes are read */
    const struct own_sources *sources;
    bool overflowed;
    int n;
    struct route_copy routes[LINK_LOCAL_ROUTES_MAX];
};

/* ------------------------------------------------------------------ the host's addresses */

static void collect_source_address(void *ud, const struct rtsock_news *event)
{
    struct own_sources *sources = ud;
    const struct mirror_address *address = &event->address;
    bool is_link_local = addr_is_link_local(&address->addr);

    if (address->addr.family != 6 || address->marked || address->duplicate || address->tentative) {
        return;
    }
    if (!is_link_local && !addr_is_unicast(&address->addr)) {
        return;
    }
    if (!is_link_local && !address->deprecated) {
        sources->has_preferred_global = true;
        return;
    }
    if (is_link_local && address->deprecated) {
        return;
    }
    if (sources->n < SOURCE_ADDRESSES_MAX) {
        sources->addresses[sources->n] = *address;
        sources->n++;
    }
}

static int read_own_source_addresses(struct own_sources *sources)
{
    /*
     * VIPs must be skipped, but it is unknown here whether the kernel stores IFA_PROTO, with which vipd
     * marks them. `markless` makes the dump also recognize VIPs by their metric and flags.
     */
    struct rtsock sock = {.markless = true};
    int err = rtsock_open(&sock, false);

    if (err < 0) {
        return err;
    }
    err = rtsock_dump(&sock, RTM_GETADDR, collect_source_address, sources);
    rtsock_close(&sock);
    return MIN(err, 0);
}

/* How suitable a source address is for a route. A greater rank is better. */
enum source_rank
{
    SOURCE_UNUSABLE,
    SOURCE_LINK_LOCAL_TO_GLOBAL,
    SOURCE_GLOBAL_ON_OTHER_INTERFACE,
    SOURCE_GLOBAL_ON_SAME_INTERFACE,
    SOURCE_LINK_LOCAL_TO_LINK_LOCAL,
};

/* Ranks a source address as Linux does: first by the scope of the destination, then by the interface. */
static enum source_rank rank_source_address(const struct mirror_address *source, bool to_link_local,
                                            int ifindex)
{
    bool is_on_interface = source->ifindex == ifindex;

    if (addr_is_link_local(&source->addr)) {
        if (!is_on_interface) {
            return SOURCE_UNUSABLE;
        }
        return to_link_local ? SOURCE_LINK_LOCAL_TO_LINK_LOCAL : SOURCE_LINK_LOCAL_TO_GLOBAL;
    }
    if (to_link_local) {
        return SOURCE_UNUSABLE;
    }
    return is_on_interface ? SOURCE_GLOBAL_ON_SAME_INTERFACE : SOURCE_GLOBAL_ON_OTHER_INTERFACE;
}

/* Returns the best source for a route, or an address of family 0 if none is usable. */
static struct addr choose_source_address(const struct own_sources *sources, const struct prefix *destination,
                                         int ifindex)
{
    bool to_link_local = destination->len >= LINK_LOCAL_PREFIX_LEN && addr_is_link_local(&destination->addr);
    struct addr best = {0};
    enum source_rank best_rank = SOURCE_UNUSABLE;

    for (int i = 0; i < sources->n; i++) {
        enum source_rank rank = rank_source_address(&sources->addresses[i], to_link_local, ifindex);
        if (rank > best_rank) {
            best = sources->addresses[i].addr;
            best_rank = rank;
        }
    }
    return best;
}

/* ------------------------------------------------------------------ reading routes */

/* Returns whether the kernel would merge `copy` and one of `copies` into a multipath route. The kernel merges
 * routes that both have a gateway, the same destination and the same priority. */
static bool would_merge_into_multipath(const struct route_copies *copies, const struct route_copy *copy)
{
    if (copy->gateway.family == 0) {
        return false;
    }
    for (int i = 0; i < copies->n; i++) {
        const struct route_copy *other = &copies->routes[i];
        if (other->gateway.family != 0 && other->priority == copy->priority &&
            memcmp(&other->destination, &copy->destination, sizeof copy->destination) == 0) {
            return true;
        }
    }
    return false;
}

/* Fills the zeroed `copy` from a dumped route. The copy of a multipath route has only the first next hop. */
static void build_prefsrc_route(const struct parsed_route *route, const struct own_sources *sources,
                                struct route_copy *copy)
{
    const struct parsed_hop *hop = &route->hops[0];

    copy->destination = route->destination;
    copy->destination.addr.family = 6;
    copy->priority = route->priority;
    copy->type = route->header.rtm_type;
    copy->onlink = (hop->flags & RTNH_F_ONLINK) != 0;
    /* The kernel reports "lo" as the interface of a blackhole or unreachable route. */
    copy->ifindex = copy->type == RTN_UNICAST ? hop->ifindex : 0;
    copy->gateway = hop->gateway;
    copy->source = route->preferred_source;
    if (copy->source.family == 0) {
        copy->source = choose_source_address(sources, &copy->destination, copy->ifindex);
    }
    copy->has_preference = route->has_preference;
    copy->preference = route->preference;
    if (route->metrics != NULL && nla_len(route->metrics) <= METRICS_BYTES_MAX) {
        copy->metrics_len = nla_memcpy(copy->metrics, route->metrics, METRICS_BYTES_MAX);
    }
}

/*
 * Appends a dumped route to the struct route_copies in `ud`. Routes with a source prefix are skipped,
 * because they never apply to a packet that has no source address yet.
 */
static bool collect_prefsrc_route(void *ud, const struct nlmsghdr *message)
{
    struct route_copies *copies = ud;
    struct parsed_route route;

    if (!nlparse_route(message, &route) || route.table != copies->table) {
        return true;
    }
    if (route.header.rtm_src_len != 0 || (route.header.rtm_flags & RTM_F_CLONED) != 0) {
        return true;
    }
    if (route.header.rtm_type == RTN_UNICAST && route.hops[0].ifindex <= 0) {
        return true;
    }
    if (copies->n == LINK_LOCAL_ROUTES_MAX) {
        copies->overflowed = true;
        return false;
    }
    struct route_copy *copy = &copies->routes[copies->n];
    build_prefsrc_route(&route, copies->sources, copy);
    while (copies->table == RT_TABLE_MAIN && would_merge_into_multipath(copies, copy)) {
        copy->priority++;
    }
    copies->n++;
    return true;
}

static int read_ipv6_routes(uint32_t table, const struct own_sources *sources, struct route_copies *copies)
{
    const struct rtmsg header = {.rtm_family = AF_INET6};
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(RTM_GETROUTE, 0, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    if (nla_put_u32(request, RTA_TABLE, table) < 0) {
        return -ENOMEM;
    }
    copies->table = table;
    copies->sources = sources;

    int err = nlsock_dump_family(request, 0, collect_prefsrc_route, copies);
    if (err < 0 && err != -ENOENT) { /* ENOENT means that the table does not exist yet. */
        return err;
    }
    return copies->overflowed ? -E2BIG : 0;
}

/* ------------------------------------------------------------------ changing routes and rules */

static int put_prefsrc_route_attributes(struct nl_msg *request, const struct route_copy *copy)
{
    NLA_PUT_U32(request, RTA_TABLE, LINK_LOCAL_TABLE);
    NLA_PUT(request, RTA_DST, sizeof copy->destination.addr.bytes, copy->destination.addr.bytes);
    NLA_PUT_U32(request, RTA_PRIORITY, copy->priority);
    NLA_PUT_U32(request, RTA_OIF, (uint32_t)copy->ifindex);
    if (copy->source.family != 0) {
        NLA_PUT(request, RTA_PREFSRC, sizeof copy->source.bytes, copy->source.bytes);
    }
    if (copy->gateway.family != 0) {
        NLA_PUT(request, RTA_GATEWAY, sizeof copy->gateway.bytes, copy->gateway.bytes);
    }
    if (copy->has_preference) {
        NLA_PUT_U8(request, RTA_PREF, copy->preference);
    }
    if (copy->metrics_len > 0) {
        NLA_PUT(request, RTA_METRICS, copy->metrics_len, copy->metrics);
    }
    return 0;

nla_put_failure:
    return -EMSGSIZE;
}

static int send_prefsrc_route_request(const struct route_copy *copy, int type, int flags)
{
    const struct rtmsg header = {
        .rtm_family = AF_INET6,
        .rtm_dst_len = copy->destination.len,
        .rtm_protocol = GATEWAY_MARK,
        .rtm_type = copy->type,
        .rtm_flags = copy->onlink ? RTNH_F_ONLINK : 0,
    };
    AUTO_NLMSG struct nl_msg *request = nlsock_new_message(type, flags, &header, sizeof header);

    if (request == NULL) {
        return -ENOMEM;
    }
    int err = put_prefsrc_route_attributes(request, copy);
    if (err < 0) {
        return err;
    }
    return nlsock_send_change(request, NULL);
}

/* Adds a route to LINK_LOCAL_TABLE. If the kernel rejects the route, a `throw` route is added instead, so
 * that the lookup continues in the main table. */
static int add_prefsrc_route(const struct route_copy *copy)
{
    const struct route_copy throw_route = {
        .destination = copy->destination, .priority = copy->priority, .type = RTN_THROW};
    int err = send_prefsrc_route_request(copy, RTM_NEWROUTE, NLM_F_CREATE);

    if (err < 0 && err != -EEXIST) {
        err = send_prefsrc_route_request(&throw_route, RTM_NEWROUTE, NLM_F_CREATE);
    }
    return err == -EEXIST ? 0 : err;
}

static bool contains_prefsrc_route(const struct route_copies *copies, const struct route_copy *copy)
{
    for (int i = 0; i < copies->n; i++) {
        if (memcmp(&copies->routes[i], copy, sizeof *copy) == 0) {
            return true;
        }
    }
    return false;
}

/* Makes LINK_LOCAL_TABLE contain the desired routes. Continues after an error, and returns the first one. */
static int sync_prefsrc_routes(const struct route_copies *installed, const struct route_copies *desired)
{
    int first_err = 0;

    for (int i = 0; i < installed->n; i++) {
        if (contains_prefsrc_route(desired, &installed->routes[i])) {
            continue;
        }
        int err = send_prefsrc_route_request(&installed->routes[i], RTM_DELROUTE, 0);
        if (first_err == 0 && err != -ESRCH) {
            first_err = err;
        }
    }
    for (int i = 0; i < desired->n; i++) {
        if (contains_prefsrc_route(installed, &desired->routes[i])) {
            continue;
        }
        int err = add_prefsrc_route(&desired->routes[i]);
        if (first_err == 0) {
            first_err = err;
        }
    }
    return first_err;
}

/*
 * These two rules send only the packets that have no source address yet to LINK_LOCAL_TABLE. The second
 * rule, "not from 8000::/1", matches those packets, but also all sources in ::/1. So the first rule, "from
 * ::/1", sends these sources to the main table beforehand. It never matches a packet without a source.
 */
static const struct vip_rule SOURCE_TO_MAIN_RULE = {
    .table = RT_TABLE_MAIN,
    .priority = LINK_LOCAL_PRIORITY,
    .suppress = -1,
    .from = {.addr = {.family = 6}, .len = 1},
};
static const struct vip_rule NO_SOURCE_TO_COPIES_RULE = {
    .table = LINK_LOCAL_TABLE,
    .priority = LINK_LOCAL_PRIORITY,
    .suppress = -1,
    .inverted = 1,
    .from = {.addr = {.family = 6, .bytes = {0x80}}, .len = 1},
};

static int add_source_selection_rules(void)
{
    int err = gateway_add_or_delete_rule(&SOURCE_TO_MAIN_RULE, 6, true, NULL);

    if (err < 0) {
        return err;
    }
    err = gateway_add_or_delete_rule(&NO_SOURCE_TO_COPIES_RULE, 6, true, NULL);
    return MIN(err, 0);
}

static int remove_source_selection_rules(void)
{
    int first_err = gateway_add_or_delete_rule(&NO_SOURCE_TO_COPIES_RULE, 6, false, NULL);
    int second_err = gateway_add_or_delete_rule(&SOURCE_TO_MAIN_RULE, 6, false, NULL);
    int err = first_err < 0 ? first_err : second_err;

    /* A kernel without IPv6 has no IPv6 rules to remove. */
    return err == -EAFNOSUPPORT || err == -EOPNOTSUPP ? 0 : err;
}

static int remove_rules_and_routes(const struct route_copies *installed, struct route_copies *desired)
{
    desired->n = 0;

    int rules_err = remove_source_selection_rules();
    int routes_err = sync_prefsrc_routes(installed, desired);
    return rules_err < 0 ? rules_err : routes_err;
}

/* Reads the route copies in LINK_LOCAL_TABLE into `installed`. If the host needs copies, the function also
 * derives `desired` from the main table. Returns 0 or -errno. */
static int read_installed_and_desired_routes(bool wanted, struct route_copies *installed,
                                             struct route_copies *desired, bool *ret_needed)
{
    struct own_sources sources = {0};
    int sources_err = 0;

    if (wanted) {
        sources_err = read_own_source_addresses(&sources);
    }
    /* The installed copies are read even after an error, so that the caller can remove them. */
    int err = read_ipv6_routes(LINK_LOCAL_TABLE, &(struct own_sources){0}, installed);
    if (sources_err < 0) {
        return sources_err;
    }
    if (err < 0) {
        return err;
    }
    *ret_needed = sources.n > 0 && !sources.has_preferred_global;
    if (!*ret_needed) {
        return 0;
    }
    return read_ipv6_routes(RT_TABLE_MAIN, &sources, desired);
}

int link_local_sync_source_routes(bool wanted)
{
    AUTO_FREE struct route_copies *installed = HEAP_NEW(struct route_copies, 1);
    AUTO_FREE struct route_copies *desired = HEAP_NEW(struct route_copies, 1);
    bool needed = false;

    if (installed == NULL || desired == NULL) {
        return -ENOMEM;
    }
    int read_err = read_installed_and_desired_routes(wanted, installed, desired, &needed);
    if (read_err < 0 || !needed) {
        /* The copies are also removed after an error, because stale copies would keep overriding the main
         * table. */
        int remove_err = remove_rules_and_routes(installed, desired);
        return read_err < 0 ? read_err : remove_err;
    }

    /* The routes come first, so that the rules never point to an incomplete table. */
    int err = sync_prefsrc_routes(installed, desired);
    if (err < 0) {
        return err;
    }
    err = add_source_selection_rules();
    if (err < 0) {
        return err;
    }
    return LINK_LOCAL_ACTIVE;
}

/* ------------------------------------------------------------------ notifications */

void link_local_set_route_subscription(struct nl_sock *monitor, bool subscribes)
{
    /*
     * Joining or leaving the multicast group fails only if memory runs out. The route copies are then still
     * updated at the next change of an address.
     */
    if (subscribes) {
        (void)nl_socket_add_membership(monitor, RTNLGRP_IPV6_ROUTE);
    } else {
        (void)nl_socket_drop_membership(monitor, RTNLGRP_IPV6_ROUTE);
    }
}

static bool detect_change_outside_prefsrc_routes(void *ud, const struct nlmsghdr *message)
{
    bool *changed = ud;
    struct parsed_route route;

    if (!nlparse_route(message, &route) || route.table != LINK_LOCAL_TABLE ||
        route.header.rtm_protocol != GATEWAY_MARK) {
        *changed = true;
    }
    return true;
}

bool link_local_poll_route_changes(struct nl_sock *monitor)
{
    bool changed = false;

    for (;;) {
        int err = nlsock_receive(monitor, detect_change_outside_prefsrc_routes, &changed);
        if (err == -ENOBUFS) {
            changed = true;
        } else if (err < 0) {
            return changed;
        }
    }
}
