#include "daemon/vip/links.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/timer.h"
#include "daemon/vip/interface_flaps.h"
#include "io/net/interfaces.h"
#include "placement/plan.h"
#include "table/vip/track.h"

#define LOST_SUBNET_GRACE_MS 5000
/*
 * How often interfaces in the same subnet are sorted again. Their order depends on routes and rp_filter,
 * which may change.
 */
#define SHARED_SUBNET_POLL_MS 1000
/* How many addresses next to the host's own are tried, to find a source address for a test of rp_filter. */
#define NEIGHBOUR_CANDIDATES 7
#define NO_MEMORY_RETRY_MS 100
#define NO_DELAY UINT64_MAX /* No later update of the report is needed. */

struct links
{
    const struct context *context;
    struct links_deps deps;
    struct timer update_timer;
    uint8_t credential[CREDENTIAL_SIZE];
    uint64_t yielded_ms;
    bool has_prober;
    uint64_t cluster_link_down_ms;
    struct lost_subnet lost[LOST_SUBNETS_MAX];
    int n_lost;
    struct interface_flaps flaps;
};

/* Returns the interface with that name in this node's previous health report, or NULL. */
static const struct link *find_previous_link(const struct links *links, const char *name)
{
    return own_report_find_link(links->deps.own_report, name);
}

/* ---------------------------------------------------------------- Subnets that were just lost
 *
 * An interface loses its address for a moment when a DHCP lease starts over, or when the host's network
 * service restarts. No VIP should move for that. So the subnet stays in the report for LOST_SUBNET_GRACE_MS,
 * and vipd provides its route. An interface that is down or gone gets no such grace period.
 *
 * The report keeps the host's address itself, and not just its network. The VIPs therefore remain /32 or
 * /128, and the address does not return as a secondary address of a VIP. */

/*
 * Returns whether this node has a VIP in `subnet` on `link`. A VIP that the kernel has deleted together with
 * the host's address counts, because the ownership state machine adds it again.
 */
static bool has_vip_in_subnet(const struct context *context, const struct link *link,
                              const struct prefix *subnet)
{
    FOR_USED_VIPS(slot, vip, context->table) {
        if (!prefix_contains(subnet, &vip->address.addr)) {
            continue;
        }
        const struct link *carrier = core_link_for(context->core, slot);
        if (carrier && streq(carrier->name, link->name) &&
            (context_host_has_vip(context, vip) || context_may_hold(context, slot))) {
            return true;
        }
    }
    return false;
}

/* Returns whether another interface has gained the subnet, as when a bridge takes over a port's address. */
static bool has_subnet_moved(const struct links *links, const struct report *report,
                             const struct prefix *subnet)
{
    FOR_FIRST(link, report->links, report->n_links) {
        const struct link *previous = find_previous_link(links, link->name);
        bool had_subnet = previous && link_carries(previous, &subnet->addr);
        if (link->up && packet_fence_covers_interface(links->deps.fence, link->name) &&
            link_carries(link, &subnet->addr) && !had_subnet) {
            return true;
        }
    }
    return false;
}

/* Returns when the interface lost the subnet, which is `now_ms` unless an earlier update has recorded it. */
static uint64_t find_loss_time_ms(const struct links *links, const char *dev, const struct prefix *subnet,
                                  uint64_t now_ms)
{
    FOR_FIRST(lost, links->lost, links->n_lost) {
        if (streq(lost->dev, dev) && memcmp(&lost->subnet, subnet, sizeof *subnet) == 0) {
            return lost->since_ms;
        }
    }
    return now_ms;
}

/* Returns whether an address of the host, and not just an on-link route, puts `addr` on the link. */
static bool has_host_address_in_subnet_of(const struct link *link, const struct addr *addr)
{
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        if (prefix_is_host(own) && prefix_is_subnet(own) && prefix_contains(own, addr)) {
            return true;
        }
    }
    return false;
}

/*
 * Returns whether the interface still has `subnet`, a prefix of the previous report, or an equivalent.
 *
 * Routes are read later than addresses, so the route of a deleted address is in the report for a moment. That
 * route is no equivalent of the address, and the address's grace period covers the loss of both.
 */
static bool is_subnet_covered(const struct links *links, const struct link *link, const struct prefix *subnet)
{
    if (table_vip_by_addr(links->context->table, &subnet->addr) != SLOT_NONE) {
        return link_carries(link, &subnet->addr); /* Another program had added a VIP's address. */
    }
    if (prefix_is_host(subnet)) {
        return has_host_address_in_subnet_of(link, &subnet->addr);
    }
    FOR_FIRST(lost, links->lost, links->n_lost) {
        if (streq(lost->dev, link->name) && prefix_is_host(&lost->subnet) &&
            lost->subnet.len == subnet->len && prefix_contains(subnet, &lost->subnet.addr)) {
            return true;
        }
    }
    return link_carries(link, &subnet->addr);
}

/* Returns whether the interface has lost a subnet of the previous report that its VIPs still need. */
static bool has_lost_needed_subnet(const struct links *links, const struct report *report,
                                   const struct link *link, const struct prefix *subnet)
{
    if (!prefix_is_subnet(subnet) || is_subnet_covered(links, link, subnet)) {
        return false;
    }
    if (subnet->addr.family == 6 && link->no_ipv6) {
        return false;
    }
    return !has_subnet_moved(links, report, subnet) && has_vip_in_subnet(links->context, link, subnet);
}

/*
 * Puts the subnets that interfaces have just lost back into the health report, as long as their grace period
 * lasts. Returns the milliseconds until the first grace period ends, or NO_DELAY.
 */
static uint64_t keep_lost_subnets(struct links *links, struct report *report)
{
    struct lost_subnet lost[LOST_SUBNETS_MAX];
    uint64_t now_ms = daemon_now_ms();
    uint64_t delay_ms = NO_DELAY;
    int n_lost = 0;

    FOR_FIRST(link, report->links, report->n_links) {
        const struct link *previous = find_previous_link(links, link->name);
        if (!link->up || !previous || !previous->up) {
            continue;
        }
        FOR_FIRST(subnet, previous->prefixes, previous->n_prefixes) {
            if (link->n_prefixes >= LINK_PREFIXES_MAX || n_lost == LOST_SUBNETS_MAX) {
                break;
            }
            uint64_t since_ms = find_loss_time_ms(links, link->name, subnet, now_ms);
            if (now_ms - since_ms >= LOST_SUBNET_GRACE_MS ||
                !has_lost_needed_subnet(links, report, link, subnet)) {
                continue;
            }
            lost[n_lost] = (struct lost_subnet){.subnet = *subnet, .since_ms = since_ms};
            TEXT_COPY(lost[n_lost].dev, link->name);
            n_lost++;
            link_add_prefix(link, subnet);
            delay_ms = MIN(delay_ms, since_ms + LOST_SUBNET_GRACE_MS - now_ms + 1);
        }
    }
    memcpy(links->lost, lost, (size_t)n_lost * sizeof *lost);
    links->n_lost = n_lost;
    vip_routes_set_lost_subnets(links->deps.routes, lost, n_lost);
    return delay_ms;
}

/* ---------------------------------------------------------------- Two interfaces in one subnet
 *
 * A VIP goes to the first interface that can carry it. With strict rp_filter the kernel accepts packets only
 * on the interface through which it would reply, so that one must come first.
 *
 * Otherwise the older interface comes first, so that a container bridge with the same prefix does not take
 * VIPs away. That rule does not apply if the node's file lists the interfaces. If a route lookup times out,
 * the two interfaces keep their previous order.
 */

/* Returns the first address of `link` in a subnet that `other` has too, or NULL. */
static const struct prefix *find_shared_subnet(const struct link *link, const struct link *other)
{
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        if (prefix_is_subnet(own) && link_carries(other, &own->addr)) {
            return own;
        }
    }
    return NULL;
}

/* Returns the first IPv4 host address of `link` in a subnet that `other` has too, or NULL. */
static const struct prefix *find_shared_ipv4_address(const struct link *link, const struct link *other)
{
    FOR_FIRST(own, link->prefixes, link->n_prefixes) {
        if (own->addr.family == 4 && prefix_is_host(own) && prefix_is_subnet(own) &&
            link_carries(other, &own->addr)) {
            return own;
        }
    }
    return NULL;
}

/* Returns whether the kernel accepts a neighbour's packets to the interface's address `own`. */
static bool kernel_accepts_neighbour_packets(const struct context *context, const struct link *link,
                                             const struct prefix *own, bool if_unknown)
{
    for (int distance = 1; distance <= NEIGHBOUR_CANDIDATES; distance++) {
        struct prefix neighbour = *own;
        neighbour.addr.bytes[3] ^= (uint8_t)distance;
        if (!netlink_has(context->netlink, &neighbour.addr) && prefix_contains(own, &neighbour.addr) &&
            prefix_is_host(&neighbour)) {
            return host_accepts_packet(context, link->name, &neighbour.addr, &own->addr, if_unknown);
        }
    }
    return true;
}

/* Returns whether `link` must come before `other`. Sets `*depends_on_routes` if rp_filter has decided that.
 */
static bool must_link_precede_other(const struct links *links, const struct link *link,
                                    const struct link *other, bool *depends_on_routes)
{
    const struct context *context = links->context;

    if (!find_shared_subnet(link, other) && !find_shared_subnet(other, link)) {
        /* Nearly all pairs of interfaces share no subnet. Returning early matters, because a router has tens
         * of thousands of pairs. */
        return false;
    }
    unsigned ifindex = netlink_index(context->netlink, link->name);
    unsigned other_ifindex = netlink_index(context->netlink, other->name);
    if (ifindex == other_ifindex) {
        return false; /* These are two names of one interface, so no route can ever change their order. */
    }
    bool wins_by_age = context->config->n_interfaces == 0 && ifindex < other_ifindex;
    const struct prefix *address = find_shared_ipv4_address(link, other);
    const struct prefix *other_address = find_shared_ipv4_address(other, link);
    if (!address || !other_address) {
        return wins_by_age;
    }

    *depends_on_routes = true;
    const struct link *previous = find_previous_link(links, link->name);
    const struct link *other_previous = find_previous_link(links, other->name);
    bool was_first = previous && (!other_previous || previous < other_previous);
    if (!kernel_accepts_neighbour_packets(context, link, address, was_first)) {
        return false;
    }
    return wins_by_age || !kernel_accepts_neighbour_packets(context, other, other_address, !was_first);
}

/* Sorts interfaces that share a subnet. Returns the milliseconds until that must be repeated, or NO_DELAY. */
static uint64_t sort_links_sharing_subnet(const struct links *links, struct report *report)
{
    bool depends_on_routes = false;

    FOR_FIRST(first, report->links, report->n_links) {
        for (struct link *later = first + 1; later < report->links + report->n_links; later++) {
            if (first->up && later->up && must_link_precede_other(links, later, first, &depends_on_routes)) {
                const struct link moved = *later;
                memmove(first + 1, first, (size_t)(later - first) * sizeof moved);
                *first = moved;
            }
        }
    }
    return depends_on_routes ? SHARED_SUBNET_POLL_MS : NO_DELAY;
}

/* ---------------------------------------------------------------- Interfaces that VIPs track */

/* Writes the state of the tracked interfaces into `ret_tracked`. Returns their count. */
static uint8_t list_tracked_links(const struct context *context, struct tracked_link ret_tracked[TRACKED_MAX])
{
    char names[TRACKED_MAX][DEV_SIZE];
    unsigned n = track_collect_interface_names(context->table, names);

    n = MIN(n, TRACKED_MAX);
    for (unsigned i = 0; i < n; i++) {
        memcpy(ret_tracked[i].name, names[i], DEV_SIZE);
        ret_tracked[i].up = netlink_is_up(context->netlink, names[i]);
    }
    return (uint8_t)n;
}

static bool may_change_tracked_links(const struct command *command)
{
    if (command->type == COMMAND_VIP_SET) {
        return (command->vip_set.set & VIP_SET_TRACK) != 0;
    }
    return command->type == COMMAND_VIP_ADD || command->type == COMMAND_VIP_DELETE ||
           command->type == COMMAND_APPLY;
}

static bool have_tracked_links_changed(const struct links *links)
{
    const struct report *report = own_report_get(links->deps.own_report);
    struct tracked_link tracked[TRACKED_MAX];
    uint8_t n_tracked = list_tracked_links(links->context, tracked);

    return !tracked_links_equal(tracked, n_tracked, report->tracked, report->n_tracked);
}

void links_command_applied(struct links *links, const struct command *command)
{
    if (!links->context->caught_up) {
        return;
    }
    if (may_change_tracked_links(command) && have_tracked_links_changed(links)) {
        links_update(links);
    }
}

/* ------------------------------------------------------ Building and publishing this node's health report */

/* Fills the zeroed report with this node's identity and with the interfaces as the kernel has them. */
static void fill_report_identity_and_links(const struct links *links, struct report *report)
{
    const struct context *context = links->context;
    const struct report *previous = own_report_get(links->deps.own_report);

    report->node = context->self;
    report->identity = context->identity;
    report->run = context->incarnation;
    report->witness = context->config->witness;
    TEXT_COPY(report->version, VIPD_VERSION);
    report->reads_first = FORMAT_FIRST;
    report->reads_last = FORMAT_LAST;
    memcpy(report->credential, links->credential, sizeof report->credential);
    report->n_links = (uint16_t)netlink_links(context->netlink, report->links, LINK_NAMES_MAX);
    report->kernel_errors = previous->kernel_errors;
    report->faults = previous->faults;
    report->yielded_ms = links->yielded_ms;
    report->links_full = interfaces_exceed_limit(context->netlink, LINKS_MAX);
}

/*
 * Updates an interface in the new health report. The interface counts as up only if the packet fence is in
 * force on it, and keeps the reachability prober's finding on whether other hosts reply there. If the
 * interface has come up, its VIPs are announced.
 */
static void apply_fence_and_probe_state(struct links *links, struct link *link)
{
    const struct link *previous = find_previous_link(links, link->name);

    link->up = link->up && packet_fence_covers_interface(links->deps.fence, link->name);
    /* What the prober has found is valid only as long as the interface stays up. */
    bool has_stayed_up = previous && previous->up && link->up;
    link->answered = !links->has_prober || (has_stayed_up && previous->answered);
    link->alone_ms = has_stayed_up && !links->context->config->witness ? previous->alone_ms : 0;
    if (link->up && !has_stayed_up) {
        addresses_announce_vips_on_link(links->deps.addresses, link->name);
    }
}

/* Counts the interfaces' drops since the previous report, and marks the flapping ones. Returns the
 * milliseconds until that must be repeated, or NO_DELAY. */
static uint64_t mark_flapping_links(struct links *links, struct report *report)
{
    const struct table *table = links->context->table;
    const struct backoff rule = plan_hold_down(table);
    uint64_t now_ms = daemon_now_ms();
    uint64_t delay_ms = NO_DELAY;

    FOR_FIRST(link, report->links, report->n_links) {
        const struct link *previous = find_previous_link(links, link->name);
        if (previous && previous->up && !link->up) {
            interface_flaps_count_drop(&links->flaps, rule, link->name, now_ms);
        }
        uint64_t hold_down_ms = interface_flaps_get_hold_down_ms(&links->flaps, rule, link->name, now_ms);
        link->is_flapping = hold_down_ms > 0;
        if (link->is_flapping) {
            delay_ms = MIN(delay_ms, hold_down_ms);
        }
    }
    return delay_ms;
}

static bool is_cluster_link_down(const struct context *context, const struct report *report)
{
    FOR_FIRST(link, report->links, report->n_links) {
        FOR_FIRST(own, link->prefixes, link->n_prefixes) {
            if (!link->up && addr_equal(&own->addr, &context->config->listen.addr)) {
                return true;
            }
        }
    }
    return false;
}

/*
 * Logs the interfaces that have gone down or vanished since the previous report. Those without a subnet,
 * such as the interfaces of containers, come and go too often to be logged.
 */
static void log_links_gone_down(const struct links *links, const struct report *report)
{
    const struct report *previous_report = own_report_get(links->deps.own_report);

    FOR_FIRST(previous, previous_report->links, previous_report->n_links) {
        const struct link *link = link_named(report->links, report->n_links, previous->name);
        if (previous->up && link_has_subnet(previous) && (!link || !link->up)) {
            log_write(LOG_LINK_DOWN, "dev=%s", previous->name);
        }
    }
}

/* Has the conflict detector watch each reported interface once, by its primary name. */
static void watch_reported_links(struct links *links, const struct report *report)
{
    char names[LINKS_MAX][DEV_SIZE];
    int n_names = 0;

    FOR_FIRST(link, report->links, report->n_links) {
        const struct mirror_link *cached = netlink_link(links->context->netlink, link->name);
        if (n_names < LINKS_MAX && (!cached || streq(cached->name, link->name))) {
            TEXT_COPY(names[n_names], link->name);
            n_names++;
        }
    }
    conflict_set_links(links->deps.conflict, (const char(*)[DEV_SIZE])names, n_names);
}

/* Makes `report` this node's report, and updates everything that depends on it. */
static void publish_report(struct links *links, const struct report *report)
{
    const struct report *previous = own_report_get(links->deps.own_report);
    bool have_links_changed =
        report->n_links != previous->n_links ||
        memcmp(report->links, previous->links, report->n_links * sizeof report->links[0]) != 0;

    own_report_replace(links->deps.own_report, report, packet_fence_is_attached(links->deps.fence));
    if (!is_cluster_link_down(links->context, report)) {
        links->cluster_link_down_ms = 0;
    } else if (links->cluster_link_down_ms == 0) {
        links->cluster_link_down_ms = daemon_now_ms();
    }
    if (have_links_changed) {
        host_update_linkdown_sysctls(links->deps.host, report->links, report->n_links);
        fence_map_update_senders(links->deps.map);
        vip_routes_schedule_repair(links->deps.routes);
    }
    own_report_post_to_core(links->deps.own_report);
    vip_routes_reconcile(links->deps.routes);
}

static void on_update_timer(void *ud)
{
    links_update(ud);
}

void links_update(struct links *links)
{
    if (!links->context->caught_up) {
        return; /* An earlier process's packet fence stays in force until this process knows the VIPs. */
    }
    AUTO_FREE struct report *report = HEAP_NEW(struct report, 1); /* A report is too large for the stack. */
    if (!report) {
        timer_start(&links->update_timer, on_update_timer, NO_MEMORY_RETRY_MS);
        return;
    }

    fill_report_identity_and_links(links, report);
    uint64_t grace_delay_ms = keep_lost_subnets(links, report);
    FOR_FIRST(link, report->links, report->n_links) {
        apply_fence_and_probe_state(links, link);
    }
    log_links_gone_down(links, report);
    watch_reported_links(links, report);
    uint64_t order_delay_ms = sort_links_sharing_subnet(links, report);
    uint64_t flap_delay_ms = mark_flapping_links(links, report);
    uint64_t delay_ms = MIN(grace_delay_ms, order_delay_ms);
    delay_ms = MIN(delay_ms, flap_delay_ms);
    if (delay_ms != NO_DELAY) {
        timer_start(&links->update_timer, on_update_timer, delay_ms);
    }
    bgp_fill_report(links->deps.bgp, report);
    report->n_tracked = list_tracked_links(links->context, report->tracked);
    publish_report(links, report);
}

uint64_t links_get_cluster_link_down_since_ms(const struct links *links)
{
    return links->cluster_link_down_ms;
}

/* ---------------------------------------------------------------- Creating and freeing the module */

struct links *links_new(const struct context *context, const struct links_deps *deps)
{
    struct links *links = daemon_alloc(sizeof *links);

    links->context = context;
    links->deps = *deps;
    timer_init(&links->update_timer, context, links);
    return links;
}

void links_free(struct links *links)
{
    free(links);
}

void links_set_credential(struct links *links, const uint8_t credential[CREDENTIAL_SIZE])
{
    memcpy(links->credential, credential, CREDENTIAL_SIZE);
}

void links_set_yield_time(struct links *links, uint64_t yielded_ms)
{
    links->yielded_ms = yielded_ms;
}

void links_expect_prober(struct links *links)
{
    links->has_prober = true;
}
