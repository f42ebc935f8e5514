/* What this node reports of its interfaces, and where that differs from what the kernel has now. */

#include "daemon/vip/kernel.h"
#include "io/net/interfaces.h"
#include "io/peers/credential.h"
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
    FOR_USED_VIPS(slot, vip, d->table) {
        const struct link *on = prefix_contains(subnet, &vip->address.addr) ? core_link_for(d->core, slot) : NULL;
        if (on && streq(on->name, link->name) && (host_has_vip(d, vip) || may_hold(d, slot))) {
            return true;
        }
    }
    return false;
}

/* Whether an interface has got it that did not have it, as when a bridge is made of another one: the VIPs go there. */
static bool has_moved(const struct daemon *d, const struct report *now, const struct prefix *subnet)
{
    FOR_FIRST(to, now->links, now->n_links) {
        const struct link *before = own_link(d, to->name);
        if (to->up && attachment_covers(d, to->name) && link_carries(to, &subnet->addr) && !(before && link_carries(before, &subnet->addr))) {
            return true;
        }
    }
    return false;
}

/* Keeps in the report what interfaces have lost lately, and in d->lost. Returns in how many ms the first of that is given up, or UINT64_MAX. */
static uint64_t let_linger(struct daemon *d, struct report *report)
{
    struct lost_subnet lost[LOST_SUBNETS_MAX];
    uint64_t now_ms = daemon_now_ms(), first_ms = UINT64_MAX;
    int n = 0;

    FOR_FIRST(link, report->links, report->n_links) {
        const struct link *before = own_link(d, link->name);
        for (int i = 0; link->up && before && before->up && i < before->n_prefixes && link->n_prefixes < LINK_PREFIXES_MAX && n < LOST_SUBNETS_MAX; i++) {
            const struct prefix *subnet = &before->prefixes[i];
            lost[n] = (struct lost_subnet){.subnet = *subnet, .since_ms = now_ms};
            TEXT_COPY(lost[n].dev, link->name);
            FOR_FIRST(known, d->lost, d->n_lost) {
                lost[n] = streq(known->dev, link->name) && memcmp(&known->subnet, subnet, sizeof *subnet) == 0 ? *known : lost[n];
            }
            if (prefix_is_subnet(subnet) && !link_carries(link, &subnet->addr) && now_ms - lost[n].since_ms < LINGERS_MS &&
                !(subnet->addr.family == 6 && link->no_ipv6) && !has_moved(d, report, subnet) && has_vip_in(d, link, subnet)) {
                first_ms = MIN(first_ms, lost[n].since_ms + LINGERS_MS - now_ms + 1);
                link_add_prefix(link, subnet);
                n++;
            }
        }
    }
    memcpy(d->lost, lost, (size_t)n * sizeof *lost);
    d->n_lost = n;
    return first_ms;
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

/* The first address of `link` in a subnet that the other one is in, too, of any family or, with `of_host`, a host's of IPv4; NULL: they share none. */
static const struct prefix *find_shared(const struct link *link, const struct link *other, bool of_host)
{
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        if (prefix_is_subnet(own) && link_carries(other, &own->addr) && (!of_host || (own->addr.family == 4 && prefix_is_host(own)))) {
            return own;
        }
    }
    return NULL;
}

/* Whether the kernel takes what a neighbour sends to that address of the interface. if_unknown: what is true while it does not answer. */
static bool takes(const struct daemon *d, const struct link *link, const struct prefix *own, bool if_unknown)
{
    for (int beside = 1; beside <= NEIGHBOURS; beside++) {
        struct prefix there = *own;
        there.addr.bytes[3] ^= (uint8_t)beside;
        if (!netlink_has(d->netlink, &there.addr) && prefix_contains(own, &there.addr) && prefix_is_host(&there)) {
            return host_accepts_packet(d, link->name, &there.addr, &own->addr, if_unknown);
        }
    }
    return true;
}

/* Whether it is to stand before the other one. *any: they share a subnet of IPv4. */
static bool goes_first(const struct daemon *d, const struct link *link, const struct link *other, bool *any)
{
    const struct prefix *own = find_shared(link, other, true), *others = find_shared(other, link, true);
    if (!find_shared(link, other, false) && !find_shared(other, link, false)) {
        return false; /* This is the case for nearly all pairs, and a router has tens of thousands. */
    }
    unsigned ifindex = netlink_index(d->netlink, link->name);
    unsigned other_ifindex = netlink_index(d->netlink, other->name);
    if (ifindex == other_ifindex) {
        return false; /* These are two names of one interface, so no route can ever change their order. */
    }
    const struct link *was = own_link(d, link->name), *other_was = own_link(d, other->name);
    bool shared = own && others, stood_first = was && (!other_was || was < other_was);
    bool is_older = d->config->n_interfaces == 0 && ifindex < other_ifindex;

    *any |= shared;
    return !shared ? is_older : takes(d, link, own, stood_first) && (is_older || !takes(d, other, others, !stood_first));
}

/* Returns in how many ms to look again, as routes and rp_filter may change, or UINT64_MAX. */
static uint64_t order_shared(const struct daemon *d, struct report *report)
{
    bool any = false;

    FOR_FIRST(first, report->links, report->n_links) {
        for (struct link *later = first + 1; later < report->links + report->n_links; later++) {
            if (first->up && later->up && goes_first(d, later, first, &any)) {
                const struct link link = *later;
                memmove(first + 1, first, (size_t)(later - first) * sizeof link);
                *first = link;
            }
        }
    }
    return any ? LOOK_MS : UINT64_MAX;
}

/* ----------------------------------------------------------------
 * Interfaces that VIPs need besides their own: this node tells how they are here. */

/* Writes the state of the tracked interfaces into `ret_tracked`. Returns their count. */
static uint8_t list_tracked(const struct daemon *d, struct tracked_link ret_tracked[TRACKED_MAX])
{
    char names[TRACKED_MAX][DEV_SIZE];
    unsigned n = track_names(d->table, names);

    n = MIN(n, TRACKED_MAX);
    for (unsigned i = 0; i < n; i++) {
        memcpy(ret_tracked[i].name, names[i], DEV_SIZE);
        ret_tracked[i].up = netlink_is_up(d->netlink, names[i]);
    }
    return (uint8_t)n;
}

bool links_tracked_differ(const struct daemon *d, const struct command *command)
{
    if (!d->replica.caught_up) {
        return false;
    }
    /* The cluster's format decides how many interfaces the report may have, and a snapshot can change it. */
    if (!command || command->type == COMMAND_FOUND || command->type == COMMAND_FORMAT) {
        return true;
    }
    bool may_change = (command->type == COMMAND_VIP_SET && (command->vip_set.set & VIP_SET_TRACK)) || command->type == COMMAND_VIP_ADD ||
                      command->type == COMMAND_VIP_DELETE || command->type == COMMAND_APPLY;
    if (!may_change) {
        return false;
    }
    struct tracked_link tracked[TRACKED_MAX];
    uint8_t n_tracked = list_tracked(d, tracked);
    return !tracked_equal(tracked, n_tracked, d->report.tracked, d->report.n_tracked);
}

/* ---------------------------------------------------------------- the report */

#define NO_MEMORY_RETRY_MS 100

/* The caller notifies the core, once for all the links that it has updated. */
void links_heard(struct daemon *d, const char *dev, bool answered, bool alone)
{
    struct link *link = (struct link *)own_link(d, dev);

    if (link && link->up && (link->answered != answered || alone != (link->alone_ms != 0))) {
        link->answered = answered;
        link->alone_ms = !alone ? 0 : link->alone_ms ? link->alone_ms : daemon_wall_ms();
    }
}

/* Fills the zeroed report with this node's identity and with the interfaces as the kernel has them. */
static void begin_report(struct daemon *d, struct report *report)
{
    uint32_t format = d->table->format;

    report->node = d->self;
    report->identity = d->identity;
    report->run = d->run;
    report->witness = d->config->witness;
    TEXT_COPY(report->version, VIPD_VERSION);
    report->reads_first = FORMAT_FIRST;
    report->reads_last = FORMAT_LAST;
    memcpy(report->credential, credential_public(d->credential), sizeof report->credential);
    report->n_links = (uint16_t)netlink_links(d->netlink, report->links, (int)link_names_limit(format));
    report->kernel_errors = d->report.kernel_errors;
    report->faults = d->faults;
    report->links_full = interfaces_exceed_limit(d->netlink, links_limit(format));
}

/* With the fence, an interface counts as up where that is in force. Those that have come up are announced on, those that have gone are told of; of
 * containers and the like nobody wants to hear. */
void links_changed(struct daemon *d)
{
    if (!d->replica.caught_up) {
        adopt_links_changed(d);
        return; /* an earlier run's fence, which knows its VIPs, stays in force until this run knows them */
    }
    AUTO_FREE struct report *report = HEAP_NEW(struct report, 1); /* A report is too large for the stack. */
    if (!report) {
        timer_start(d, &d->linger_timer, links_changed, NO_MEMORY_RETRY_MS);
        return;
    }
    char names[LINKS_MAX][DEV_SIZE];
    int n_names = 0;
    bool is_cut = false;

    begin_report(d, report);
    uint64_t lingers_ms = let_linger(d, report);
    FOR_FIRST(link, report->links, report->n_links) {
        const struct link *before = own_link(d, link->name);
        const struct mirror_link *known = netlink_link(d->netlink, link->name);
        link->up = link->up && attachment_covers(d, link->name);
        bool stays_up = before && before->up && link->up; /* else it is not known yet whether anybody answers there */
        link->answered = !d->reach || (stays_up && before->answered); /* who cannot ask is taken at the interface's word */
        link->alone_ms = stays_up && !d->config->witness ? before->alone_ms : 0;
        if (link->up && !stays_up) {
            addresses_announce_on(d, link->name);
        }
        if (!known || streq(known->name, link->name)) { /* no alternative name */
            TEXT_COPY(names[n_names++], link->name);
        }
        FOR_FIRST(own, link->prefixes, link->n_prefixes) {
            is_cut |= !link->up && addr_equal(&own->addr, &d->config->listen.addr);
        }
    }
    FOR_FIRST(before, d->report.links, d->report.n_links) {
        const struct link *link = link_named(report->links, report->n_links, before->name);
        if (before->up && link_has_subnet(before) && (!link || !link->up)) {
            log_write(LOG_LINK_DOWN, "dev=%s", before->name);
        }
    }
    uint64_t shared_ms = order_shared(d, report);
    if (MIN(lingers_ms, shared_ms) != UINT64_MAX) {
        timer_start(d, &d->linger_timer, links_changed, MIN(lingers_ms, shared_ms));
    }
    bgp_fill(d, report);
    report->n_tracked = list_tracked(d, report->tracked);
    (void)log_error(LOG_NETLINK, "watch", watch_set_links(d->watch, (const char(*)[DEV_SIZE])names, n_names));
    bool changed = report->n_links != d->report.n_links ||
                   memcmp(report->links, d->report.links, report->n_links * sizeof report->links[0]) != 0;
    report_copy(&d->report, report);
    d->cut_ms = !is_cut ? 0 : d->cut_ms ? d->cut_ms : daemon_now_ms();
    if (changed) {
        host_links_changed(d, report->links, report->n_links);
        guard_update_here(d);
        brought_soon(d);
    }
    TELL_CORE(d, EV_LINKS, .report = &d->report);
    brought_follow(d);
}
