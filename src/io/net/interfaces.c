/* What the mirror says: of addresses, and of the interfaces as the table wants them. */

#include "io/net/device.h"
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

static bool knows_mac(const struct netlink *nl, const uint8_t mac[6])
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
    return knows_mac(nl, mac) || (netlink_sync(nl) == 0 && knows_mac(nl, mac));
}

bool netlink_comes(const struct netlink *nl, const struct addr *addr)
{
    FOR_FIRST(request, nl->submission.requests, nl->late ? nl->submission.n : 0) {
        if (request->act != RTSOCK_DELETE && addr_equal(&request->address.addr, addr)) {
            return true;
        }
    }
    return false;
}

bool netlink_has(const struct netlink *nl, const struct addr *addr)
{
    return mirror_find(&nl->mirror, addr) || netlink_comes(nl, addr);
}

bool netlink_expires(const struct netlink *nl, const struct addr *addr)
{
    FOR_ENTRIES_OF(at, &nl->mirror, addr) {
        if (!at->marked) {
            return false;
        }
    }
    return true;
}

bool netlink_is_ours(const struct netlink *nl, const char *dev, const struct addr *addr)
{
    const struct mirror_address *at = mirror_find(&nl->mirror, addr);
    return at && at->marked && at->len == addr_bits(addr) && at->ifindex == (int)netlink_index(nl, dev) && !mirror_next(at->next, addr);
}

/* ------------------------------------------------------------------ the prefixes of an interface */

/* Whether it is the host's own, and to be told: it can be no VIP. A temporary address would make the answer change by itself every
 * day; link-local ones are no VIPs anyway. */
static bool is_own(const struct mirror_address *address)
{
    return !address->marked && !address->temporary && !addr_is_link_local(&address->addr);
}

void link_add_prefix(struct link *link, const struct prefix *prefix)
{
    int at = 0, order = 1;

    while (at < link->n_prefixes && (order = memcmp(prefix, &link->prefixes[at], sizeof *prefix)) > 0) {
        at++;
    }
    if (order != 0 && at < LINK_PREFIXES_MAX) {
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
        youngest = network->born > youngest->born ? network : youngest;
    }
    if (networks->n < LINK_PREFIXES_MAX || born < youngest->born) {
        *(networks->n < LINK_PREFIXES_MAX ? &networks->of[networks->n++] : youngest) = (struct network){.lowest = *prefix, .born = born};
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
        struct network *network = prefix_is_subnet(&own) ? add_network(&networks, &own, at->born) : NULL;
        if (network && addr_compare(&own.addr, &network->lowest.addr) < 0) {
            link_add_prefix(&further, &network->lowest);
            network->lowest = own;
        } else if (network || !prefix_is_subnet(&own)) {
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
    FOR_FIRST(prefix, further.prefixes, ret->n_prefixes < LINK_PREFIXES_MAX ? further.n_prefixes : 0) {
        link_add_prefix(ret, prefix);
    }
}

/* ------------------------------------------------------------------ the interfaces that may carry VIPs */

/* Switched off by hand, or the interface has no IPv6 at all: its MTU is below 1280, or the kernel has none. The kernel tells when it
 * is back (RTSOCK_IPV6), not when it goes: that shows by addresses that went or were refused. It also tells of an interface's new name before that is
 * in its files. */
static bool refuses_ipv6(const struct netlink *nl, const char *dev)
{
    int value = device_switch(6, dev, "disable_ipv6");
    return value == -ENOENT ? clock_ms() >= nl->renamed_ms : value > '0';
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

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Who has a subnet first, then who is older: a network that is made for containers later displaces none. */
static int choose(struct netlink *nl, char ret[LINKS_MAX][DEV_SIZE], int max)
{
    const struct mirror *mirror = &nl->mirror;
    int n = 0;

    memset(nl->has_subnet, 0, (size_t)mirror->n_links);
    FOR_ADDRESSES(at, mirror) {
        if (is_own(at) && at->len < addr_bits(&at->addr)) {
            nl->has_subnet[mirror_link(mirror, at->ifindex) - mirror->links] = true;
        }
    }
    for (int has_subnet = 1; has_subnet >= 0; has_subnet--) {
        FOR_MIRROR_LINKS(link, mirror) {
            if (n < max && nl->has_subnet[link - mirror->links] == has_subnet && !link->loopback && !mirror_is_vmac(link)) {
                memcpy(ret[n++], link->name, DEV_SIZE);
            }
        }
    }
    qsort(ret, (size_t)n, DEV_SIZE, by_name);
    return n;
}

int netlink_links(struct netlink *nl, struct link *ret, int max)
{
    char chosen[LINKS_MAX][DEV_SIZE];
    int n = nl->config.n ? MIN(nl->config.n, max) : choose(nl, chosen, MIN(max, LINKS_MAX)), all = n;

    for (int i = 0; i < n; i++) {
        fill_link(nl, nl->config.n ? nl->interfaces[i] : chosen[i], &ret[i]);
        /* The same again, behind all others, by the names that it has besides, as far as there is room; the last place stays free, for where all are
         * taken there may be more interfaces than are looked at. */
        const struct mirror_link *link = netlink_link(nl, ret[i].name);
        for (int k = 0; link && k < MIRROR_ALTNAMES_MAX && link->altnames[k][0] && all < MIN(max, LINKS_MAX - 1); k++) {
            ret[all] = ret[i];
            memcpy(ret[all++].name, link->altnames[k], DEV_SIZE);
        }
    }
    return all;
}
