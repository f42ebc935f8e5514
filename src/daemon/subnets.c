/* An interface loses its address in the subnet of VIPs, and has it again in a moment: its lease of DHCP begins anew, or the service that configures
 * the host's network starts again. No VIP moves for that.
 *
 * Happy path: the subnet is told as before, and its route is set for the VIPs that are there, as the kernel has taken the host's own away; the
 * address comes back, and nothing has happened. Failure modes: it does not come back within LINGERS_MS: the subnet is told no more, and the VIPs go
 * where there is one; the interface itself is down or gone: nothing lingers. */

#include <string.h>

#include "daemon/brought.h"
#include "daemon/attachment.h"
#include "daemon/routes.h"
#include "table/lookup.h"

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
    for (unsigned i = 0; i < d->report.n_links; i++) {
        if (!strcmp(d->report.links[i].name, dev)) {
            return link_carries(&d->report.links[i], addr);
        }
    }
    return false;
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
    struct search search = {.d = d, .links = links, .n = n, .now_ms = daemon_now() / MS};
    uint64_t first_ms = search.now_ms;
    brought_tidy(d, links, n); /* by what the host has itself: nothing is kept in `links` yet */
    for (int i = 0; i < n; i++) {
        for (unsigned k = 0; k < d->report.n_links && links[i].up; k++) {
            const struct link *before = &d->report.links[k];
            if (before->up && !strcmp(before->name, links[i].name)) {
                keep(&search, before, &links[i]);
            }
        }
    }
    for (int i = 0; i < search.n_lost; i++) {
        first_ms = search.lost[i].since_ms < first_ms ? search.lost[i].since_ms : first_ms;
        d->lost[i] = search.lost[i];
    }
    d->n_lost = search.n_lost;
    return search.n_lost ? first_ms + LINGERS_MS - search.now_ms + 1 : 0;
}
