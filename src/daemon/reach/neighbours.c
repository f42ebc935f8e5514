#include "daemon/reach/neighbours.h"

#include <stdlib.h>

#include "daemon/vip/member_mac.h"
#include "io/net/neighbours.h"
#include "io/net/route.h"
#include "table/arp_limit.h"

#define SNAPSHOT_INTERVAL_MS 800 /* It is below 1 s, so that one snapshot per second is always allowed. */
#define LIMITED_NEIGHBOURS_MAX 4 /* So many hosts are resolved again at a time if ARP is limited. */
#define SNAPSHOT_MAX_AGE_MS 5000
#define REPLY_MAX_AGE_MS                                                                                     \
    3000 /* A neighbour counts as present if it replied this recently before the snapshot. */
#define RESOLVE_AFTER_MS                                                                                     \
    1500 /* On an interface without a reply for this long, neighbours are resolved again. */
#define EMPTY_SNAPSHOTS_FOR_ABSENCE 4

#define RESOLVE_LIST_MAX 16

/* Addresses that the kernel is made to resolve again. */
struct resolve_list
{
    unsigned n;
    struct addr addrs[RESOLVE_LIST_MAX];
};

struct link_replies
{
    unsigned ifindex;
    uint32_t reply_ticks[NODES_MAX];
    uint64_t echoing_nodes;     /* bit set of the nodes that reply to ICMP echoes */
    unsigned n_empty_snapshots; /* consecutive snapshots without a present neighbour */
};

struct neighbour_snapshot
{
    uint64_t taken_ms;
    unsigned n_links;
    unsigned ifindex[LINK_NAMES_MAX];
    /* A bit set of the interfaces for which a default gateway is looked up in the routing table. */
    uint64_t may_have_gateway[(LINK_NAMES_MAX + 63) / 64];
    struct neighbours entries;
    struct resolve_list to_resolve; /* the addresses to resolve again after this snapshot */
};

/*
 * The worker job that reads the kernel's neighbour table. Its input in `snapshot` is the list of interfaces.
 */
struct snapshot_job
{
    struct job job;
    struct neighbour_snapshot snapshot;
    unsigned n_resolved_max;     /* Known neighbours fill `to_resolve` up to this length. */
    struct resolve_list skipped; /* These neighbours are not resolved again. */
    int err;
};

struct reach_neighbours
{
    const struct context *context;
    const struct reach_round *round;
    struct neighbour_snapshot snapshot;
    struct snapshot_job job;
    struct link_replies links[LINK_NAMES_MAX];
};

/* ------------------------------------------------------- Taking snapshots of the kernel's neighbour table */

static bool is_address_in_resolve_list(const struct resolve_list *list, const struct addr *addr)
{
    FOR_FIRST(listed, list->addrs, list->n) {
        if (addr_equal(listed, addr)) {
            return true;
        }
    }
    return false;
}

static void add_address_to_resolve_list(struct resolve_list *list, const struct addr *addr)
{
    if (list->n < RESOLVE_LIST_MAX && !is_address_in_resolve_list(list, addr)) {
        list->addrs[list->n++] = *addr;
    }
}

static bool has_recent_reply(const struct neighbour_snapshot *snapshot, unsigned ifindex, uint32_t max_age_ms)
{
    FOR_FIRST(entry, snapshot->entries.list, snapshot->entries.n) {
        if (entry->ifindex == ifindex && entry->confirmed_ms <= max_age_ms) {
            return true;
        }
    }
    return false;
}

static int compare_reply_age(const void *a, const void *b)
{
    uint32_t a_ms = ((const struct neighbour *)a)->confirmed_ms;
    uint32_t b_ms = ((const struct neighbour *)b)->confirmed_ms;

    return (a_ms > b_ms) - (a_ms < b_ms);
}

/* Adds the interface's IPv4 gateway to the list or, if it has none, its IPv6 gateway. */
static void add_gateway_to_resolve_list(struct resolve_list *list, unsigned ifindex)
{
    struct gateways found = {.family = 4, .ifindex = (int)ifindex};

    (void)!route_read_default_gateways(&found); /* After an error the list of gateways is empty. */
    if (found.n == 0) {
        found.family = 6;
        (void)!route_read_default_gateways(&found);
    }
    if (found.n > 0) {
        add_address_to_resolve_list(list, &found.hops[0].via);
    }
}

static void run_snapshot_job(void *data)
{
    struct snapshot_job *job = data;
    struct neighbour_snapshot *snapshot = &job->snapshot;

    job->err = neighbours_look(snapshot->ifindex, snapshot->n_links, &snapshot->entries);
    if (job->err != 0) {
        return;
    }
    /*
     * Gateways are listed for resolution before other neighbours, because a host without traffic may have no
     * neighbour entries at all.
     */
    for (unsigned i = 0; i < snapshot->n_links; i++) {
        if (bitset_test(snapshot->may_have_gateway, (int)i) &&
            !has_recent_reply(snapshot, snapshot->ifindex[i], RESOLVE_AFTER_MS)) {
            add_gateway_to_resolve_list(&snapshot->to_resolve, snapshot->ifindex[i]);
        }
    }
    /* The neighbours that replied last are the most likely to be still there. */
    qsort(snapshot->entries.list, snapshot->entries.n, sizeof *snapshot->entries.list, compare_reply_age);
    FOR_FIRST(entry, snapshot->entries.list, snapshot->entries.n) {
        if (snapshot->to_resolve.n < job->n_resolved_max &&
            !is_address_in_resolve_list(&job->skipped, &entry->addr) &&
            !has_recent_reply(snapshot, entry->ifindex, RESOLVE_AFTER_MS)) {
            add_address_to_resolve_list(&snapshot->to_resolve, &entry->addr);
        }
    }
    /* If this fails, the kernel still resolves these addresses again by itself, only later. */
    (void)!neighbours_ask_again(snapshot->to_resolve.addrs, snapshot->to_resolve.n);
}

static bool is_snapshot_stale(const struct reach_neighbours *neighbours)
{
    return daemon_now_ms() - neighbours->snapshot.taken_ms > SNAPSHOT_MAX_AGE_MS;
}

static void on_snapshot_taken(void *ud)
{
    struct reach_neighbours *neighbours = ud;
    struct neighbour_snapshot *snapshot = &neighbours->job.snapshot;
    const struct neighbour_snapshot *previous = &neighbours->snapshot;
    bool is_previous_stale = is_snapshot_stale(neighbours);

    if (neighbours->job.err != 0) {
        return;
    }
    for (unsigned i = 0; i < snapshot->n_links; i++) {
        struct link_replies *link = &neighbours->links[i];
        if (has_recent_reply(snapshot, snapshot->ifindex[i], REPLY_MAX_AGE_MS)) {
            link->n_empty_snapshots = 0;
        } else if (is_previous_stale || snapshot->ifindex[i] != previous->ifindex[i]) {
            link->n_empty_snapshots = 1;
        } else {
            link->n_empty_snapshots++;
        }
    }
    snapshot->taken_ms = daemon_now_ms();
    neighbours->snapshot = *snapshot;
    FOR_FIRST(addr, snapshot->to_resolve.addrs, snapshot->to_resolve.n) {
        reach_round_resolve_neighbour(neighbours->round, addr);
    }
}

/* The kernel's requests cannot wait for the ARP budget, and it repeats those for the VIPs of a failed node.
 */
static void limit_resolutions(struct reach_neighbours *neighbours)
{
    const struct table *table = neighbours->context->table;
    struct snapshot_job *job = &neighbours->job;

    job->n_resolved_max = RESOLVE_LIST_MAX;
    job->skipped.n = 0;
    if (!arp_limit_applies(table->settings.announce_rate, arp_limit_count_vips(table))) {
        return;
    }
    /* The other nodes get echo requests with the first snapshot. If one replies, no neighbour has to. */
    bool awaits_nodes = arp_limit_is_tight(arp_limit_count_vips(table)) && is_snapshot_stale(neighbours);
    job->n_resolved_max = awaits_nodes ? 0 : LIMITED_NEIGHBOURS_MAX;
    FOR_USED_VIPS(slot, vip, table) {
        add_address_to_resolve_list(&job->skipped, &vip->address.addr);
    }
}

void reach_neighbours_take_snapshot(struct reach_neighbours *neighbours)
{
    const struct context *context = neighbours->context;
    const struct node *self = reach_round_get_own_node(neighbours->round);
    struct neighbour_snapshot *snapshot = &neighbours->job.snapshot;

    if (daemon_now_ms() - neighbours->snapshot.taken_ms < SNAPSHOT_INTERVAL_MS ||
        job_is_pending(&neighbours->job.job)) {
        return;
    }
    snapshot->n_links = self->n_links;
    for (int i = 0; i < self->n_links; i++) {
        snapshot->ifindex[i] = netlink_index(context->netlink, self->links[i].name);
        bitset_assign(snapshot->may_have_gateway, i, i < EAGER_LINKS_MAX || self->links[i].n_hops > 0);
    }
    snapshot->to_resolve.n = 0;
    limit_resolutions(neighbours);
    worker_queue(context->workers[WORKER_KERNEL], &neighbours->job.job);
}

enum host_presence reach_neighbours_find_any_host(const struct reach_neighbours *neighbours, int link,
                                                  uint64_t within_ms)
{
    uint64_t age_ms = daemon_now_ms() - neighbours->snapshot.taken_ms;

    if ((unsigned)link >= neighbours->snapshot.n_links || age_ms > MIN(within_ms, SNAPSHOT_MAX_AGE_MS)) {
        return HOST_UNKNOWN;
    }
    unsigned n_empty = neighbours->links[link].n_empty_snapshots;
    if (n_empty == 0) {
        return HOST_PRESENT;
    }
    bool are_all_recent = within_ms >= (uint64_t)EMPTY_SNAPSHOTS_FOR_ABSENCE * SNAPSHOT_INTERVAL_MS;
    return n_empty >= EMPTY_SNAPSHOTS_FOR_ABSENCE && are_all_recent ? HOST_ABSENT : HOST_UNKNOWN;
}

bool reach_neighbours_has_other_host_replied(const struct reach_neighbours *neighbours, int link, int except)
{
    const struct neighbour_snapshot *snapshot = &neighbours->snapshot;

    if (is_snapshot_stale(neighbours) || (unsigned)link >= snapshot->n_links) {
        return false;
    }
    FOR_FIRST(entry, snapshot->entries.list, snapshot->entries.n) {
        if (entry->ifindex == snapshot->ifindex[link] && entry->confirmed_ms <= REPLY_MAX_AGE_MS &&
            !member_mac_is_of_node(neighbours->context->table, except, &entry->addr, entry->mac)) {
            return true;
        }
    }
    return false;
}

/* ---------------------------------------------------------------- Replies of other nodes */

bool reach_neighbours_update_ifindex(struct reach_neighbours *neighbours, int link, unsigned ifindex)
{
    struct link_replies *replies = &neighbours->links[link];

    if (replies->ifindex == ifindex) {
        return false;
    }
    *replies = (struct link_replies){.ifindex = ifindex, .n_empty_snapshots = replies->n_empty_snapshots};
    return true;
}

unsigned reach_neighbours_get_ifindex(const struct reach_neighbours *neighbours, int link)
{
    return neighbours->links[link].ifindex;
}

void reach_neighbours_record_reply(struct reach_neighbours *neighbours, int link, int node)
{
    neighbours->links[link].reply_ticks[node] = reach_round_get_current_tick(neighbours->round);
}

void reach_neighbours_record_echo_reply(struct reach_neighbours *neighbours, int link, int node)
{
    neighbours->links[link].echoing_nodes |= UINT64_C(1) << node;
}

uint32_t reach_neighbours_get_last_reply_tick(const struct reach_neighbours *neighbours, int link, int node)
{
    return neighbours->links[link].reply_ticks[node];
}

bool reach_neighbours_has_replied_to_echo(const struct reach_neighbours *neighbours, int link, int node)
{
    return has_bit(neighbours->links[link].echoing_nodes, node);
}

bool reach_neighbours_any_node_replied(const struct reach_neighbours *neighbours, int link, int except,
                                       uint32_t max_age_ticks)
{
    uint32_t tick = reach_round_get_current_tick(neighbours->round);

    for (int node = 0; node < NODES_MAX; node++) {
        uint32_t reply_tick = neighbours->links[link].reply_ticks[node];
        if (node != except && reply_tick != 0 && tick - reply_tick <= max_age_ticks) {
            return true;
        }
    }
    return false;
}

/* ---------------------------------------------------------------- Start and stop */

struct reach_neighbours *reach_neighbours_new(const struct context *context, const struct reach_round *round)
{
    struct reach_neighbours *neighbours = daemon_alloc(sizeof *neighbours);

    neighbours->context = context;
    neighbours->round = round;
    neighbours->job.job = (struct job){
        .work = run_snapshot_job, .data = &neighbours->job, .done = on_snapshot_taken, .ud = neighbours};
    return neighbours;
}

void reach_neighbours_free(struct reach_neighbours *neighbours)
{
    free(neighbours);
}

void reach_neighbours_close(struct reach_neighbours *neighbours)
{
    worker_cancel(neighbours->context->workers[WORKER_KERNEL], &neighbours->job.job);
}
