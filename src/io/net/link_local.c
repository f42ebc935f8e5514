#include "io/net/link_local.h"

#include "io/net/gateway.h"
#include "io/net/rtsock.h"

#define SOURCES_MAX 64

struct copy
{
    struct prefix to;
    uint32_t priority;
    bool has_gateway;
    struct rtnl_message request; /* that adds it; two of them are compared as bytes */
};

struct copies
{
    uint32_t table; /* from which they are read */
    int n;
    bool full;
    struct copy of[LINK_LOCAL_ROUTES_MAX];

    bool has_other; /* the host has an address that Linux prefers to any VIP's */
    int n_sources;
    struct mirror_address sources[SOURCES_MAX]; /* link-local, or else deprecated, as when a router withdraws its prefix */
};

/* ------------------------------------------------------------------ the host's addresses */

static void take_source(void *ud, const struct rtsock_news *news)
{
    struct copies *copies = ud;
    const struct mirror_address *address = &news->address;
    bool link_local = addr_is_link_local(&address->addr);

    if (address->addr.family != 6 || address->marked || address->duplicate || address->tentative || !(link_local || addr_is_unicast(&address->addr))) {
        return;
    }
    copies->has_other |= !link_local && !address->deprecated;
    if (link_local != address->deprecated && copies->n_sources < SOURCES_MAX) {
        copies->sources[copies->n_sources++] = *address;
    }
}

/* The one that suits best for what leaves by a route, or NULL: Linux takes one of the destination's scope first, then one of the interface. */
static const struct addr *source_for(const struct copies *copies, const struct prefix *to, int ifindex)
{
    const struct addr *found = NULL;
    bool to_link = to->len >= 10 && addr_is_link_local(&to->addr);
    int best = 0;

    FOR_FIRST(source, copies->sources, copies->n_sources) {
        bool here = source->ifindex == ifindex;
        int suits = addr_is_link_local(&source->addr) ? here * (to_link ? 4 : 1) : to_link ? 0 : 2 + here;
        found = suits > best ? &source->addr : found;
        best = MAX(suits, best);
    }
    return found;
}

/* ------------------------------------------------------------------ copies of routes */

/* Two gateways for the same would become one route with both. */
static bool is_taken(const struct copies *copies, const struct copy *copy)
{
    FOR_FIRST(at, copies->of, copy->has_gateway ? copies->n : 0) {
        if (at->has_gateway && at->priority == copy->priority && memcmp(&at->to, &copy->to, sizeof at->to) == 0) {
            return true;
        }
    }
    return false;
}

static struct rtnl_message request_for(const struct copy *copy, uint8_t type)
{
    const uint32_t table = LINK_LOCAL_TABLE;
    struct rtnl_message request = rtnl_message(RTM_NEWROUTE, NLM_F_CREATE);

    request.route = (struct rtmsg){.rtm_family = AF_INET6, .rtm_dst_len = copy->to.len, .rtm_protocol = GATEWAY_MARK, .rtm_type = type};
    rtnl_put(&request, RTA_TABLE, RTNL_VALUE(table));
    rtnl_put(&request, RTA_DST, RTNL_ADDR(copy->to.addr));
    rtnl_put(&request, RTA_PRIORITY, RTNL_VALUE(copy->priority));
    return request;
}

/* Of the routes that count for what has no source; of several gateways the first. */
static bool take_route(void *ud, const struct nlmsghdr *header)
{
    struct copies *copies = ud;
    const struct rtmsg *route = NLMSG_DATA(header);
    const struct rtattr *hops = rtnl_find(header, RTA_MULTIPATH), *gateway = rtnl_find(header, RTA_GATEWAY), *given = rtnl_find(header, RTA_PREFSRC);
    struct rtnexthop hop = {.rtnh_flags = (uint8_t)route->rtm_flags};
    struct copy copy = {.to = {.addr.family = 6, .len = route->rtm_dst_len}};
    uint32_t table = route->rtm_table;

    (void)rtnl_read(rtnl_find(header, RTA_TABLE), RTNL_VALUE(table));
    (void)rtnl_read(rtnl_find(header, RTA_PRIORITY), RTNL_VALUE(copy.priority));
    (void)rtnl_read(rtnl_find(header, RTA_OIF), RTNL_VALUE(hop.rtnh_ifindex));
    (void)rtnl_read_addr(rtnl_find(header, RTA_DST), &copy.to.addr);
    const struct rtnexthop *first = hops ? RTA_DATA(hops) : NULL;
    if (first && RTNH_OK(first, (int)RTA_PAYLOAD(hops))) {
        hop = *first;
        gateway = rtnl_among(first + 1, first->rtnh_len - sizeof *first, RTA_GATEWAY);
    }
    int ifindex = route->rtm_type == RTN_UNICAST ? hop.rtnh_ifindex : 0; /* of one that refuses the kernel says "lo" */
    if (header->nlmsg_type != RTM_NEWROUTE || route->rtm_src_len != 0 || (route->rtm_flags & RTM_F_CLONED) || table != copies->table ||
        (route->rtm_type == RTN_UNICAST && ifindex <= 0)) {
        return true;
    }
    if ((copies->full = copies->n == LINK_LOCAL_ROUTES_MAX)) {
        return false;
    }
    copy.has_gateway = gateway != NULL;
    while (table == RT_TABLE_MAIN && is_taken(copies, &copy)) {
        copy.priority++;
    }
    const struct addr *source = given ? NULL : source_for(copies, &copy.to, ifindex);
    const struct rtattr *as_they_are[] = {given, gateway, rtnl_find(header, RTA_PREF), rtnl_find(header, RTA_METRICS)};
    copy.request = request_for(&copy, route->rtm_type);
    copy.request.route.rtm_flags = hop.rtnh_flags & RTNH_F_ONLINK;
    rtnl_put(&copy.request, RTA_OIF, RTNL_VALUE(ifindex));
    if (source) {
        rtnl_put(&copy.request, RTA_PREFSRC, RTNL_ADDR(*source));
    }
    FOR_ALL(at, as_they_are) {
        if (*at && RTA_PAYLOAD(*at) < sizeof copy.request.attributes / 4) {
            rtnl_put(&copy.request, (*at)->rta_type, RTA_DATA(*at), RTA_PAYLOAD(*at));
        }
    }
    copies->of[copies->n++] = copy;
    return true;
}

static int list(struct copies *copies, uint32_t table)
{
    struct rtnl_message request = rtnl_message(RTM_GETROUTE, 0);

    copies->table = table;
    rtnl_put(&request, RTA_TABLE, RTNL_VALUE(table));
    int err = rtnl_list_of(6, &request, 0, take_route, copies);
    return err == -ENOENT ? 0 : err; /* no such table yet */
}

static bool is_in(const struct copies *copies, const struct copy *copy)
{
    FOR_FIRST(at, copies->of, copies->n) {
        if (memcmp(&at->request, &copy->request, copy->request.header.nlmsg_len) == 0) {
            return true;
        }
    }
    return false;
}

/* What cannot be copied is looked for in the main table. */
static int add(const struct copy *copy)
{
    struct rtnl_message request = copy->request, instead = request_for(copy, RTN_THROW);
    int err = rtnl_send(&request);

    err = err && err != -EEXIST ? rtnl_send(&instead) : err;
    return err == -EEXIST ? 0 : err;
}

static int bring(const struct copies *there, const struct copies *wanted)
{
    int first = 0;

    FOR_FIRST(copy, there->of, there->n) {
        struct rtnl_message request = copy->request;
        request.header.nlmsg_type = RTM_DELROUTE;
        request.header.nlmsg_flags = NLM_F_REQUEST;
        int err = is_in(wanted, copy) ? 0 : rtnl_send(&request);
        first = first || err == -ESRCH ? first : err;
    }
    FOR_FIRST(copy, wanted->of, wanted->n) {
        int err = is_in(there, copy) ? 0 : add(copy);
        first = first ? first : err;
    }
    return first;
}

static int set_rules(bool on)
{
    /* One with a source matches nothing that has none yet. */
    const struct vip_rule rules[] = {
        {.table = RT_TABLE_MAIN, .priority = LINK_LOCAL_PRIORITY, .suppress = -1, .from = {.addr = {.family = 6}, .len = 1}},
        {.table = LINK_LOCAL_TABLE, .priority = LINK_LOCAL_PRIORITY, .suppress = -1, .inverted = 1, .from = {.addr = {.family = 6, .bytes = {0x80}}, .len = 1}},
    };
    int first = gateway_set_rule(&rules[!on], 6, on), second = gateway_set_rule(&rules[on], 6, on);

    return first < 0 ? first : MIN(second, 0);
}

int link_local_set(bool wanted)
{
    AUTO_FREE struct copies *there = HEAP_NEW(struct copies, 1), *wants = HEAP_NEW(struct copies, 1);
    struct rtsock sock = {.markless = true}; /* a VIP is known by its looks, whatever the kernel keeps */
    AUTO_CLOSE int fd = rtsock_open(&sock, false);

    if (!there || !wants || fd < 0) {
        return fd < 0 ? fd : -ENOMEM;
    }
    int err = wanted ? rtsock_dump(&sock, RTM_GETADDR, take_source, wants) : 0;
    bool on = wants->n_sources > 0 && !wants->has_other;
    err = err < 0 ? err : list(there, LINK_LOCAL_TABLE);
    err = err || !on ? err : list(wants, RT_TABLE_MAIN);
    err = wants->full ? -E2BIG : err;
    on = on && !err;
    wants->n = on ? wants->n : 0;
    int rules = on ? 0 : set_rules(false), routes = bring(there, wants);
    rules = rules == -EAFNOSUPPORT || rules == -EOPNOTSUPP ? 0 : on && routes == 0 ? set_rules(true) : rules; /* a kernel without IPv6 has none */
    return err ? err : rules ? rules : routes ? routes : on;
}

/* ------------------------------------------------------------------ listening */

void link_local_listen(int fd, bool on)
{
    (void)!socket_set(fd, SOL_NETLINK, on ? NETLINK_ADD_MEMBERSHIP : NETLINK_DROP_MEMBERSHIP, RTNLGRP_IPV6_ROUTE);
}

static bool hear(void *changed, const struct nlmsghdr *message)
{
    const struct rtmsg *route = NLMSG_DATA(message);

    *(bool *)changed |= route->rtm_protocol != GATEWAY_MARK || route->rtm_table != RT_TABLE_COMPAT;
    return true;
}

bool link_local_heard(int fd)
{
    bool changed = false;

    for (int err; (err = rtnl_receive(fd, hear, &changed)) == 0 || err == -ENOBUFS;) {
        changed |= err != 0;
    }
    return changed;
}
