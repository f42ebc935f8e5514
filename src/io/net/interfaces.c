/* What the mirror says: of addresses, and of the interfaces as the table wants them. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/device.h"
#include "io/net/interfaces.h"
#include "io/net/netlink_private.h"

/* ------------------------------------------------------------------ questions */

const struct mirror *netlink_mirror(const struct netlink *nl)
{
    return &nl->mirror;
}

const struct mirror_link *netlink_link(const struct netlink *nl, const char *name)
{
    return mirror_link_named(&nl->mirror, name);
}

bool netlink_is_up(const struct netlink *nl, const char *name)
{
    const struct mirror_link *link = netlink_link(nl, name);
    return link && link->up;
}

unsigned netlink_index(const struct netlink *nl, const char *dev)
{
    const struct mirror_link *link = netlink_link(nl, dev);
    return link ? (unsigned)link->ifindex : 0;
}

bool netlink_has_cached_mac(const struct netlink *nl, const uint8_t mac[6])
{
    FOR_MIRROR_LINKS(link, &nl->mirror) {
        if (memcmp(link->mac, mac, sizeof link->mac) == 0) {
            return true;
        }
    }
    return false;
}

bool netlink_has_mac(struct netlink *nl, const uint8_t mac[6])
{
    if (netlink_has_cached_mac(nl, mac)) {
        return true;
    }
    if (netlink_sync(nl) != 0) {
        return false;
    }
    return netlink_has_cached_mac(nl, mac);
}

bool netlink_comes(const struct netlink *nl, const struct addr *addr)
{
    if (!nl->late) {
        return false;
    }
    FOR_FIRST(request, nl->submission.requests, nl->submission.n) {
        if (request->act != RTSOCK_DELETE && request->act != RTSOCK_DELETE_ROUTE && mirror_matches(&nl->mirror, &request->address, addr)) {
            return true;
        }
    }
    return false;
}

bool netlink_has_interim_route(const struct netlink *nl, const struct addr *addr)
{
    return addr_set_contains(&nl->interim_routes, addr);
}

bool netlink_has_any_interim_route(const struct netlink *nl)
{
    return !addr_set_is_empty(&nl->interim_routes);
}

bool netlink_has(const struct netlink *nl, const struct addr *addr)
{
    return mirror_find(&nl->mirror, addr) || netlink_has_interim_route(nl, addr) || netlink_comes(nl, addr);
}

bool netlink_expires(const struct netlink *nl, const struct addr *addr)
{
    FOR_ENTRIES_OF(at, &nl->mirror, addr) {
        if (!at->marked) {
            return false;
        }
    }
    return !netlink_has_interim_route(nl, addr);
}

int netlink_zone_ifindex(const struct netlink *nl, const struct addr *addr)
{
    const struct mirror_address *entry = mirror_find(&nl->mirror, addr);
    const struct mirror_link *link;

    if (entry) {
        link = mirror_link(&nl->mirror, entry->ifindex);
    } else {
        link = mirror_link_in_zone(&nl->mirror, addr_zone(addr));
    }
    if (!link) {
        return 0;
    }
    return mirror_is_vmac(link) ? link->parent : link->ifindex;
}

/* ------------------------------------------------------------------ the prefixes of an interface */

/* Whether it is the host's own, and to be told: it can be no VIP. A temporary address would make the answer change by itself every
 * day; a link-local one says nothing about subnets. */
static bool is_own(const struct mirror_address *address)
{
    return !address->marked && !address->temporary && !addr_is_link_local(&address->addr);
}

void link_add_prefix(struct link *link, const struct prefix *prefix)
{
    int at = 0;

    for (; at < link->n_prefixes; at++) {
        int order = memcmp(prefix, &link->prefixes[at], sizeof *prefix);
        if (order == 0) {
            return;
        }
        if (order < 0) {
            break;
        }
    }
    if (at < LINK_PREFIXES_MAX) {
        link->n_prefixes = (uint8_t)MIN(link->n_prefixes + 1, LINK_PREFIXES_MAX);
        memmove(&link->prefixes[at + 1], &link->prefixes[at], (size_t)(link->n_prefixes - 1 - at) * sizeof *prefix);
        link->prefixes[at] = *prefix;
    }
}

/* The networks that an interface is in, each by the lowest address that it has there and the age of the oldest. */
struct networks
{
    int n;
    struct network
    {
        struct prefix lowest;
        uint32_t born;
    } of[LINK_PREFIXES_MAX];
};

/* The one that was there before; NULL: it is new. Of more than there is room for the oldest stay: VIPs may be in them. */
static struct network *add_network(struct networks *networks, const struct prefix *prefix, uint32_t born)
{
    struct network *youngest = networks->of;

    FOR_FIRST(network, networks->of, networks->n) {
        if (network->lowest.len == prefix->len && prefix_contains(&network->lowest, &prefix->addr)) {
            network->born = MIN(born, network->born);
            return network;
        }
        if (network->born > youngest->born) {
            youngest = network;
        }
    }
    const struct network added = {.lowest = *prefix, .born = born};
    if (networks->n < LINK_PREFIXES_MAX) {
        networks->of[networks->n++] = added;
    } else if (born < youngest->born) {
        *youngest = added;
    }
    return NULL;
}

/* Of each subnet the lowest address comes before further ones of any: where VIPs may be counts for more than which addresses are no VIPs. */
static void fill_prefixes(const struct netlink *nl, int ifindex, struct link *ret)
{
    struct networks networks = {0};
    struct link further = {0};

    FOR_ADDRESSES(at, &nl->mirror) {
        if (at->ifindex != ifindex || !is_own(at)) {
            continue;
        }
        struct prefix own = {.addr = at->addr, .len = at->len};
        if (!prefix_is_subnet(&own)) {
            link_add_prefix(&further, &own);
            continue;
        }
        struct network *network = add_network(&networks, &own, at->born);
        if (network && addr_compare(&own.addr, &network->lowest.addr) < 0) {
            link_add_prefix(&further, &network->lowest);
            network->lowest = own;
        } else if (network) {
            link_add_prefix(&further, &own);
        }
    }
    FOR_FIRST(route, nl->on_link.routes, nl->on_link.n) {
        if (route->ifindex == ifindex) { /* a subnet by a route alone, as hosts have it whose own address is a host prefix; the youngest of all */
            (void)add_network(&networks, &route->subnet, UINT32_MAX);
        }
    }
    FOR_FIRST(network, networks.of, networks.n) {
        link_add_prefix(ret, &network->lowest);
    }
    FOR_FIRST(prefix, further.prefixes, further.n_prefixes) {
        if (ret->n_prefixes >= LINK_PREFIXES_MAX) {
            break;
        }
        link_add_prefix(ret, prefix);
    }
}

/* ------------------------------------------------------------------ the interfaces that may carry VIPs */

/* Switched off by hand, or the interface has no IPv6 at all: its MTU is below 1280, or the kernel has none. The kernel tells when it
 * is back (RTSOCK_IPV6), not when it goes: that shows by addresses that went or were refused. It also tells of an interface's new name before that is
 * in its files. */
static bool refuses_ipv6(const struct netlink *nl, const char *dev)
{
    int value = device_read_sysctl(6, dev, "disable_ipv6");

    if (value == -ENOENT) {
        return clock_ms() >= nl->renamed_ms;
    }
    return value > '0';
}

/* By the name under which the kernel tells of it. Every byte is set, so that two answers can be compared. */
static void fill_link(const struct netlink *nl, const char *name, struct link *ret)
{
    const struct mirror_link *link = netlink_link(nl, name);

    memset(ret, 0, sizeof *ret);
    TEXT_COPY(ret->name, link ? link->name : name);
    if (!link) {
        return;
    }
    ret->up = link->up && !link->loopback /* that carries no VIP, though it was named */ && !(link->port && clock_ms() >= link->port_ms);
    ret->no_ipv6 = ret->up && refuses_ipv6(nl, ret->name);
    memcpy(ret->mac, link->mac, sizeof ret->mac);
    fill_prefixes(nl, link->ifindex, ret);
    FOR_FIRST(hop, nl->on_link.hops, nl->on_link.n_hops) {
        if (hop->ifindex == link->ifindex && hop->everywhere) {
            ret->out |= hop->via.family == 6 ? LINK_IPV6 : LINK_IPV4;
        }
        if (hop->ifindex == link->ifindex && ret->n_hops < LINK_HOPS_MAX) {
            ret->hops[ret->n_hops++] = hop->via;
        }
    }
}

/* Interfaces are selected for VIPs in this order, and by age within a rank. So a network that is made for
 * containers later displaces none. */
enum link_rank
{
    RANK_SUBNET,    /* The interface has an own address in a subnet. */
    RANK_PLAIN,     /* It has none, like a VLAN of a router whose only address is a VIP. */
    RANK_AUXILIARY, /* It has none, and is a port of a bridge or bond, or leads to a container. */
    RANK_EXCLUDED,
};

/* Auxiliary interfaces only fill the selection up to this size. A host may have hundreds that come and go
 * with its containers, and each change of the selection is an entry in the cluster's log. */
#define AUXILIARY_FILL_MAX 16
#define GENERATED_DIGITS_MIN 7

/* Container runtimes end the names of their interfaces with a hash: veth1a2b3c4, cali0123456789a. A name
 * that begins with "enx" ends with the hardware address of a real adapter. */
static bool is_generated_name(const char *name)
{
    size_t len = strlen(name);

    if (len < GENERATED_DIGITS_MIN || strncmp(name, "enx", strlen("enx")) == 0) {
        return false;
    }
    return strspn(name + len - GENERATED_DIGITS_MIN, "0123456789abcdef") == GENERATED_DIGITS_MIN;
}

/* Updates nl->has_subnet, which rank_link() reads. */
static void mark_subnets(struct netlink *nl)
{
    const struct mirror *mirror = &nl->mirror;

    memset(nl->has_subnet, 0, (size_t)mirror->n_links);
    FOR_ADDRESSES(at, mirror) {
        if (is_own(at) && at->len < addr_bits(&at->addr)) {
            nl->has_subnet[mirror_link(mirror, at->ifindex) - mirror->links] = true;
        }
    }
}

static enum link_rank rank_link(const struct netlink *nl, const struct mirror_link *link)
{
    if (link->loopback || mirror_is_vmac(link)) {
        return RANK_EXCLUDED;
    }
    if (nl->has_subnet[link - nl->mirror.links]) {
        return RANK_SUBNET;
    }
    if (link->port || is_generated_name(link->name)) {
        return RANK_AUXILIARY;
    }
    return RANK_PLAIN;
}

/* Appends the names of the interfaces of one rank to the `n` in `names`, until there are `max`. Returns the
 * new count. */
static int append_rank(const struct netlink *nl, enum link_rank rank, const char **names, int n, int max)
{
    FOR_MIRROR_LINKS(link, &nl->mirror) {
        if (n < max && rank_link(nl, link) == rank) {
            names[n++] = link->name;
        }
    }
    return n;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Selects at most `max` interfaces. Returns their count. The names are valid until the mirror changes. */
static int select_links(struct netlink *nl, const char *ret_names[LINKS_MAX], int max)
{
    int n = 0;

    max = MIN(max, LINKS_MAX);
    if (nl->config.n > 0) {
        for (; n < MIN(nl->config.n, max); n++) {
            ret_names[n] = nl->interfaces[n];
        }
        return n;
    }
    mark_subnets(nl);
    n = append_rank(nl, RANK_SUBNET, ret_names, n, max);
    n = append_rank(nl, RANK_PLAIN, ret_names, n, max);
    n = append_rank(nl, RANK_AUXILIARY, ret_names, n, MIN(max, AUXILIARY_FILL_MAX));
    qsort(ret_names, (size_t)n, sizeof *ret_names, compare_names);
    return n;
}

int netlink_links(struct netlink *nl, struct link *ret, int max)
{
    const char *names[LINKS_MAX];
    int n_interfaces = select_links(nl, names, max);
    int n_entries = n_interfaces;

    for (int i = 0; i < n_interfaces; i++) {
        fill_link(nl, names[i], &ret[i]);

        /* Each alternative name repeats the interface's entry after all interfaces, so it displaces none. */
        const struct mirror_link *link = netlink_link(nl, ret[i].name);
        if (!link) {
            continue;
        }
        for (int k = 0; k < MIRROR_ALTNAMES_MAX && link->altnames[k][0] && n_entries < max; k++) {
            ret[n_entries] = ret[i];
            memcpy(ret[n_entries].name, link->altnames[k], DEV_SIZE);
            n_entries++;
        }
    }
    return n_entries;
}

unsigned interfaces_list_indexes(struct netlink *nl, unsigned ret_ifindexes[LINKS_MAX])
{
    const char *names[LINKS_MAX];
    int n = select_links(nl, names, LINKS_MAX);

    for (int i = 0; i < n; i++) {
        ret_ifindexes[i] = netlink_index(nl, names[i]);
    }
    return (unsigned)n;
}

bool interfaces_exceed_limit(struct netlink *nl, unsigned max)
{
    unsigned n_candidates = 0;

    if (nl->config.n > 0) {
        return (unsigned)nl->config.n > max || nl->config.n == LINKS_MAX;
    }
    mark_subnets(nl);
    FOR_MIRROR_LINKS(link, &nl->mirror) {
        switch (rank_link(nl, link)) {
        case RANK_SUBNET:
        case RANK_PLAIN:
            n_candidates++;
            break;
        case RANK_AUXILIARY:
        case RANK_EXCLUDED:
            break;
        }
    }
    return n_candidates > max;
}
