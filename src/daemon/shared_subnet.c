/* Two interfaces of the host are in one subnet. A VIP goes to the first that can carry it, and where rp_filter is strict the kernel drops what comes
 * by another interface than its routes lead back by. So the interface that the kernel takes packets by comes first. Of those that are equal it is the
 * older one, unless the node's file names them: a network of containers with the addresses of the host's own takes no VIP from that.
 *
 * Happy path: the interfaces stay in their order, which costs a look at each pair. Failure modes: the kernel does not answer now: a pair stands as
 * it was told last. */

#include <string.h>

#include "daemon/routes.h"
#include "daemon/return_route.h"
#include "table/lookup.h"

#define LOOK_MS 1000
#define NEIGHBOURS 7 /* addresses beside the own one, of which another host may have one */

/* What this node told last. */
static bool stood_before(const struct daemon *d, const struct link *a, const struct link *b)
{
    for (unsigned i = 0; i < d->report.n_links && strcmp(d->report.links[i].name, b->name) != 0; i++) {
        if (!strcmp(d->report.links[i].name, a->name)) {
            return true;
        }
    }
    return false;
}

/* An address that is this host's own by none of its interfaces. */
static bool find_neighbour(const struct link *links, int n, const struct prefix *own, struct addr *ret)
{
    for (int beside = 1; beside <= NEIGHBOURS; beside++) {
        struct prefix there = *own;
        bool is_own = false;
        there.addr.bytes[3] ^= (uint8_t)beside;
        for (int i = 0; i < n; i++) {
            for (int k = 0; k < links[i].n_prefixes; k++) {
                is_own = is_own || addr_equal(&links[i].prefixes[k].addr, &there.addr);
            }
        }
        if (!is_own && prefix_contains(own, &there.addr) && prefix_is_host(&there)) {
            *ret = there.addr;
            return true;
        }
    }
    return false;
}

/* The first IPv4 address of `link` in a subnet that the other one is in, too; NULL: they share none. */
static const struct prefix *find_shared(const struct link *link, const struct link *other)
{
    for (int k = 0; k < link->n_prefixes; k++) {
        const struct prefix *own = &link->prefixes[k];
        if (own->addr.family == 4 && own->len < addr_bits(&own->addr) && prefix_is_host(own) && link_carries(other, &own->addr)) {
            return own;
        }
    }
    return NULL;
}

/* if_unknown: what is true while the kernel does not answer. */
static bool takes(const struct daemon *d, const struct link *links, int n, const struct link *link, const struct link *other, bool if_unknown)
{
    const struct prefix *own = find_shared(link, other);
    struct addr from;
    return own == NULL || !find_neighbour(links, n, own, &from) || host_accepts_packet(d, link->name, &from, &own->addr, if_unknown);
}

/* Whether one of them is in a subnet that contains an address of the other. */
static bool overlap(const struct link *a, const struct link *b)
{
    for (int k = 0; k < a->n_prefixes; k++) {
        if (a->prefixes[k].len < addr_bits(&a->prefixes[k].addr) && link_carries(b, &a->prefixes[k].addr)) {
            return true;
        }
    }
    return false;
}

static bool is_older(const struct daemon *d, const struct link *link, const struct link *than)
{
    return d->config->n_interfaces == 0 && netlink_index(d->netlink, link->name) < netlink_index(d->netlink, than->name);
}

static void put_before(struct link *links, int to, int from)
{
    struct link first = links[from];
    memmove(&links[to + 1], &links[to], (size_t)(from - to) * sizeof *links);
    links[to] = first;
}

uint64_t shared_subnets_order(const struct daemon *d, struct link *links, int n)
{
    bool any = false;
    for (int i = 0; i < n; i++) {
        for (int k = i + 1; k < n; k++) {
            if (!links[i].up || !links[k].up) {
                continue;
            }
            bool shared = find_shared(&links[i], &links[k]) && find_shared(&links[k], &links[i]), changed = stood_before(d, &links[k], &links[i]);
            bool first_takes = !shared || takes(d, links, n, &links[i], &links[k], !changed);
            bool second_takes = !shared || takes(d, links, n, &links[k], &links[i], changed);
            bool second_is_older = (overlap(&links[i], &links[k]) || overlap(&links[k], &links[i])) && is_older(d, &links[k], &links[i]);
            any = any || shared;
            if (second_takes && (!first_takes || second_is_older)) {
                put_before(links, i, k);
            }
        }
    }
    return any ? LOOK_MS : 0;
}
