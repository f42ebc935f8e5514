/* What this node reports of its interfaces, where that differs from what the kernel has now. */

#include <string.h>

#include "daemon/attachment.h"
#include "daemon/brought.h"
#include "daemon/daemon.h"
#include "daemon/return_route.h"
#include "daemon/routes.h"
#include "table/lookup.h"
#include "table/track.h"

/* ----------------------------------------------------------------
 * An interface loses its address in the subnet of VIPs, and has it again in a moment: its lease of DHCP begins anew, or the service that configures
 * the host's network starts again. No VIP moves for that.
 *
 * Happy path: the subnet is told as before, and its route is set for the VIPs that are there, as the kernel has taken the host's own away; the
 * address comes back, and nothing has happened. Failure modes: it does not come back within LINGERS_MS: the subnet is told no more, and the VIPs go
 * where there is one; the interface itself is down or gone: nothing lingers. */

#define LINGERS_MS 5000

/* Also one that was taken away together with the host's own address: it is put back. */
static bool has_vip_in(const struct daemon *d, const struct link *link, const struct prefix *subnet)
{
    time_ns now = daemon_now();
    for (int i = 0; i < d->table->vips_end; i++) {
        const struct vip *vip = &d->table->vips[i];
        const struct link *on = vip->used && prefix_contains(subnet, &vip->address.addr) ? core_link_for(d->core, i) : NULL;
        if (on && !strcmp(on->name, link->name) && (netlink_has(d->netlink, &vip->address.addr) || core_may_hold(d->core, i, now))) {
            return true;
        }
    }
    return false;
}

/* At its place: they are sorted. */
static void put(struct link *link, const struct prefix *subnet)
{
    int at = link->n_prefixes++;
    for (; at > 0 && addr_compare(&link->prefixes[at - 1].addr, &subnet->addr) > 0; at--) {
        link->prefixes[at] = link->prefixes[at - 1];
    }
    link->prefixes[at] = *subnet;
}

/* Since when the interface lacks the subnet; `now_ms` if it had it until now. */
static uint64_t lost_since(const struct daemon *d, const struct link *link, const struct prefix *subnet, uint64_t now_ms)
{
    for (int i = 0; i < d->n_lost; i++) {
        const struct lost_subnet *lost = &d->lost[i];
        if (!strcmp(lost->dev, link->name) && lost->subnet.len == subnet->len && addr_equal(&lost->subnet.addr, &subnet->addr)) {
            return lost->since_ms;
        }
    }
    return now_ms;
}

/* What this node has told of the interface carried the address. */
static bool carried(const struct daemon *d, const char *dev, const struct addr *addr)
{
    const struct link *link = link_named(d->report.links, d->report.n_links, dev);
    return link && link_carries(link, addr);
}

struct search
{
    struct daemon *d;
    struct link *links;
    int n;
    uint64_t now_ms;
    struct lost_subnet lost[LOST_SUBNETS_MAX];
    int n_lost;
};

/* Whether another interface has got it, as when a bridge is made of this one: the VIPs go there. */
static bool has_moved(const struct search *search, const struct link *from, const struct prefix *subnet)
{
    for (int i = 0; i < search->n; i++) {
        const struct link *to = &search->links[i];
        if (to != from && to->up && attachment_covers(search->d, to->name) && link_carries(to, &subnet->addr) && !carried(search->d, to->name, &subnet->addr)) {
            return true;
        }
    }
    return false;
}

/* Keeps what the interface has lost lately. */
static void keep(struct search *search, const struct link *before, struct link *now)
{
    for (int i = 0; i < before->n_prefixes && now->n_prefixes < LINK_PREFIXES_MAX && search->n_lost < LOST_SUBNETS_MAX; i++) {
        const struct prefix *subnet = &before->prefixes[i];
        bool is_lost = subnet->len < addr_bits(&subnet->addr) && !link_carries(now, &subnet->addr) && !has_moved(search, now, subnet);
        uint64_t since_ms = lost_since(search->d, now, subnet, search->now_ms);
        if (is_lost && search->now_ms - since_ms < LINGERS_MS && !(subnet->addr.family == 6 && now->no_ipv6) && has_vip_in(search->d, now, subnet)) {
            struct lost_subnet *lost = &search->lost[search->n_lost++];
            *lost = (struct lost_subnet){.subnet = *subnet, .since_ms = since_ms};
            memcpy(lost->dev, now->name, DEV_SIZE);
            brought_need_subnet(search->d, now, subnet);
            put(now, subnet);
        }
    }
}

uint64_t subnets_linger(struct daemon *d, struct link *links, int n)
{
    struct search search = {.d = d, .links = links, .n = n, .now_ms = daemon_now_ms()};
    uint64_t first_ms = search.now_ms;
    brought_tidy(d, links, n); /* by what the host has itself: nothing is kept in `links` yet */
    for (int i = 0; i < n; i++) {
        const struct link *before = link_named(d->report.links, d->report.n_links, links[i].name);
        if (links[i].up && before && before->up) {
            keep(&search, before, &links[i]);
        }
    }
    for (int i = 0; i < search.n_lost; i++) {
        first_ms = search.lost[i].since_ms < first_ms ? search.lost[i].since_ms : first_ms;
        d->lost[i] = search.lost[i];
    }
    d->n_lost = search.n_lost;
    return search.n_lost ? first_ms + LINGERS_MS - search.now_ms + 1 : 0;
}

/* ----------------------------------------------------------------
 * Two interfaces of the host are in one subnet. A VIP goes to the first that can carry it, and where rp_filter is strict the kernel drops what comes
 * by another interface than its routes lead back by. So the interface that the kernel takes packets by comes first. Of those that are equal it is the
 * older one, unless the node's file names them: a network of containers with the addresses of the host's own takes no VIP from that.
 *
 * Happy path: the interfaces stay in their order, which costs a look at each pair. Failure modes: the kernel does not answer now: a pair stands as
 * it was told last. */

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

/* ----------------------------------------------------------------
 * Interfaces that VIPs need besides their own: this node tells how they are here. */

void tracked_fill(const struct daemon *d, struct report *report)
{
    char names[TRACKED_MAX][DEV_SIZE];
    unsigned n = track_names(d->table, names);

    n = n < TRACKED_MAX ? n : TRACKED_MAX;
    for (unsigned i = 0; i < n; i++) {
        memcpy(report->tracked[i].name, names[i], DEV_SIZE);
        report->tracked[i].up = netlink_is_up(d->netlink, names[i]);
    }
    report->n_tracked = (uint8_t)n;
}

static bool may_change(const struct command *command)
{
    if (command->type == COMMAND_VIP_SET) {
        return (command->vip_set.set & VIP_SET_TRACK) != 0;
    }
    return command->type == COMMAND_VIP_ADD || command->type == COMMAND_VIP_DELETE || command->type == COMMAND_APPLY;
}

bool tracked_differ(const struct daemon *d, const struct command *command)
{
    struct report now = {0};

    if (!d->replica.caught_up || (command != NULL && !may_change(command))) {
        return false;
    }
    tracked_fill(d, &now);
    return !tracked_equal(now.tracked, now.n_tracked, d->report.tracked, d->report.n_tracked);
}
