/* Collects the facts on which keep_rules.c judges kept connections; see kept_needs.h. */

#include "daemon/connections/kept_needs.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/heap.h"
#include "io/net/conntrack.h"
#include "io/net/listeners.h"
#include "io/net/own_sockets.h"

struct departed_vip
{
    struct prefix address; /* The address comes first, so that it is the key of a search. */
    int ifindex;
    uint16_t slot;
    int16_t group;
    int8_t owner;
    bool has_route;
    bool may_reset;
    bool is_default_source; /* The VIP's routes have made it the source, so new connections choose another. */
};

/* A VIP, or an address that a node has by itself. */
struct node_address
{
    struct addr addr;
    int8_t node;
};

/* A connection of one of this host's programs, to which SNAT has given a VIP as its source. */
struct translated_connection
{
    struct connection connection; /* It comes first, so that it is the key of a search. */
    const struct departed_vip *vip;
};

struct kept_needs
{
    struct topology topology;
    uint32_t n_vips;
    uint32_t n_addresses;
    struct node_address *addresses;
    uint64_t is_cluster_port[(UINT16_MAX + 1) / 64]; /* the ports on which the nodes' daemons listen */
    bool is_sorted;
    uint64_t was_port_used[(UINT16_MAX + 1) / 64]; /* the ports of the VIPs' sockets when the VIPs left */

    /* These members exist during a pass. */
    struct route_finder *finder;
    struct ephemeral_ports ephemeral_ports;
    uint64_t has_listener[(UINT16_MAX + 1) / 64];
    struct host_rules host_rules;
    uint32_t n_borrowed;
    struct addr *borrowed; /* the addresses of other hosts from which a transparent proxy connects */
    uint32_t n_translated;
    struct translated_connection *translated;
    struct own_ports own_ports; /* They are read only if a connection is translated. */
    struct connection_list doomed;

    /* These are the results of a pass. */
    uint64_t is_needed[VIPS_MAX / 64];
    bool is_group_needed[GROUPS_MAX];
    uint32_t n_verdicts[CONNECTION_VERDICTS_N];

    struct addr addrs[VIPS_MAX]; /* of `vips` */
    struct departed_vip vips[VIPS_MAX];
};

struct kept_needs *kept_needs_new(void)
{
    return daemon_alloc(sizeof(struct kept_needs));
}

void kept_needs_free(struct kept_needs *needs)
{
    free(needs->addresses);
    free(needs);
}

/* ---------------------------------------------------------------- The input and the results */

void kept_needs_clear(struct kept_needs *needs)
{
    if (needs->n_vips == 0) {
        memset(needs->was_port_used, 0, sizeof needs->was_port_used);
    }
    free(needs->addresses);
    needs->addresses = NULL;
    needs->n_addresses = 0;
    needs->n_vips = 0;
    needs->is_sorted = false;
}

void kept_needs_add_vip(struct kept_needs *needs, const struct context *context, int slot, bool has_route)
{
    const struct vip *vip = &context->table->vips[slot];
    const struct link *link = core_link_for(context->core, slot);

    needs->addrs[needs->n_vips] = vip->address.addr;
    needs->vips[needs->n_vips++] = (struct departed_vip){
        .address = vip->address,
        .ifindex = link != NULL ? (int)netlink_index(context->netlink, link->name) : 0,
        .slot = (uint16_t)slot,
        .group = vip->group,
        .owner = vip->owner,
        .has_route = has_route,
        .may_reset = !vip->settings.no_reset,
        .is_default_source = vip->settings.source || vip->settings.source_subnet,
    };
}

static void add_node_address(struct kept_needs *needs, const struct addr *addr, int node)
{
    if (node != SLOT_NONE && HEAP_GROW(needs->addresses, needs->n_addresses)) {
        needs->addresses[needs->n_addresses++] = (struct node_address){.addr = *addr, .node = (int8_t)node};
    }
}

static void add_addresses_of_node(struct kept_needs *needs, const struct node *node, int slot)
{
    add_node_address(needs, &node->at.addr, slot);
    FOR_FIRST(link, node->links, node->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            add_node_address(needs, &prefix->addr, slot);
        }
    }
}

void kept_needs_copy_cluster(struct kept_needs *needs, const struct context *context)
{
    topology_collect(context, &needs->topology);
    memset(needs->is_cluster_port, 0, sizeof needs->is_cluster_port);
    FOR_OTHERS(slot, node, context) {
        add_addresses_of_node(needs, node, slot);
        bitset_assign(needs->is_cluster_port, node->at.port, true);
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        add_node_address(needs, &vip->address.addr, vip->owner);
    }
}

bool kept_needs_is_vip_needed(const struct kept_needs *needs, int slot)
{
    return bitset_test(needs->is_needed, slot);
}

uint32_t kept_needs_count_verdicts(const struct kept_needs *needs, enum connection_verdict verdict)
{
    return needs->n_verdicts[verdict];
}

const struct topology *kept_needs_get_topology(const struct kept_needs *needs)
{
    return &needs->topology;
}

/* ---------------------------------------------------------------- Searching the input */

/* Orders addresses, and structs that begin with one. */
static int compare_addrs(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static int compare_node_addresses(const void *left, const void *right)
{
    const struct node_address *a = left;
    const struct node_address *b = right;

    return a->node != b->node ? a->node - b->node : addr_compare(&a->addr, &b->addr);
}

static void sort_input(struct kept_needs *needs)
{
    if (needs->is_sorted) {
        return;
    }
    needs->is_sorted = true;
    qsort(needs->vips, needs->n_vips, sizeof *needs->vips, compare_addrs);
    if (needs->n_addresses > 0) {
        qsort(needs->addresses, needs->n_addresses, sizeof *needs->addresses, compare_node_addresses);
    }
}

static const struct departed_vip *find_vip(const struct kept_needs *needs, const struct addr *addr)
{
    return bsearch(addr, needs->vips, needs->n_vips, sizeof *needs->vips, compare_addrs);
}

static bool is_on_node(const struct kept_needs *needs, int node, const struct addr *addr)
{
    const struct node_address key = {.addr = *addr, .node = (int8_t)node};

    return needs->n_addresses > 0 &&
           bsearch(&key, needs->addresses, needs->n_addresses, sizeof key, compare_node_addresses) != NULL;
}

bool kept_needs_is_on_owner(struct kept_needs *needs, const struct addr *vip, const struct addr *addr)
{
    sort_input(needs);
    const struct departed_vip *departed = find_vip(needs, vip);
    return departed != NULL && is_on_node(needs, departed->owner, addr);
}

/* ---------------------------------------------------------------- Connections that this host has opened */

/* The kernel does not record which side has opened a connection, so the port has to tell. */
static bool is_outgoing(struct kept_needs *needs, uint16_t port)
{
    if (port < needs->ephemeral_ports.first || port > needs->ephemeral_ports.last ||
        bitset_test(needs->has_listener, port)) {
        return false;
    }
    if (listeners_count(IPPROTO_TCP, AF_INET, port) == 0 &&
        listeners_count(IPPROTO_TCP, AF_INET6, port) == 0) {
        return true;
    }
    bitset_assign(needs->has_listener, port, true);
    return false;
}

/* Returns whether a connection leads to vipd on a node or a VIP, as a probe of reachability does. No server
 * needs such a connection. */
static bool leads_to_daemon(const struct kept_needs *needs, const struct endpoint *destination)
{
    if (!bitset_test(needs->is_cluster_port, destination->port)) {
        return false;
    }
    for (int node = 0; node < NODES_MAX; node++) {
        if (is_on_node(needs, node, &destination->addr)) {
            return true;
        }
    }
    return find_vip(needs, &destination->addr) != NULL; /* A departed VIP may have no owner. */
}

static void record_need(struct kept_needs *needs, const struct departed_vip *vip)
{
    bitset_assign(needs->is_needed, vip->slot, true);
    if (vip->group != SLOT_NONE) {
        needs->is_group_needed[vip->group] = true;
    }
}

static void examine_socket_of_vip(struct kept_needs *needs, const struct departed_vip *vip,
                                  const struct connection *connection, bool is_connecting)
{
    /* A program that has connected to the VIP on its holder has got the VIP as its own address. */
    if (bitset_test(needs->is_needed, vip->slot) ||
        addr_equal(&connection->remote.addr, &vip->address.addr)) {
        return;
    }
    if (leads_to_daemon(needs, &connection->remote)) {
        return;
    }
    /* The first pass comes before the local route. Later, only a new connection is news. */
    bool is_suspect = !vip->has_route && !vip->is_default_source;
    if (is_connecting || (is_suspect && is_outgoing(needs, connection->local.port))) {
        record_need(needs, vip);
    }
}

/* An entry outlives its socket, and no server needs the daemon's own connections, such as a check's. So an
 * entry counts only once the socket of another program has been found for it. */
static void examine_translated_socket(struct kept_needs *needs, const struct connection *connection)
{
    if (needs->n_translated == 0 || bitset_test(needs->own_ports.is_used, connection->local.port)) {
        return;
    }
    const struct translated_connection *found =
        bsearch(connection, needs->translated, needs->n_translated, sizeof *found, connections_compare);
    if (found != NULL) {
        record_need(needs, found->vip);
    }
}

static void examine_socket(void *ud, const struct connection *connection, bool is_connecting)
{
    struct kept_needs *needs = ud;
    const struct departed_vip *vip = find_vip(needs, &connection->local.addr);

    if (vip != NULL) {
        if (!vip->has_route) {
            bitset_assign(needs->was_port_used, connection->local.port, true);
        }
        examine_socket_of_vip(needs, vip, connection, is_connecting);
        return;
    }
    examine_translated_socket(needs, connection);
    if (route_finder_look_up(needs->finder, NULL, &connection->local.addr).is_local ||
        topology_is_behind_this_host(&needs->topology, needs->finder, &connection->remote.addr)) {
        return;
    }
    if (needs->n_borrowed < CONNECTIONS_MAX && HEAP_GROW(needs->borrowed, needs->n_borrowed)) {
        needs->borrowed[needs->n_borrowed++] = connection->local.addr;
    }
}

/* A server that opens a port for a client's next connection, as for passive FTP, waits in vain. One that has
 * only restarted uses a well-known port, or one that it had before. */
static void examine_listener(void *ud, const struct connection *listener, bool is_connecting)
{
    struct kept_needs *needs = ud;
    const struct departed_vip *vip = find_vip(needs, &listener->local.addr);
    uint16_t port = listener->local.port;

    if (vip == NULL || port < IPPORT_RESERVED) {
        return;
    }
    if (!vip->has_route) {
        bitset_assign(needs->was_port_used, port, true);
    } else if (!bitset_test(needs->was_port_used, port)) {
        record_need(needs, vip);
    }
}

/* Looks for connections of this host and its containers to which SNAT has given a VIP as their source. */
static void examine_translation(void *ud, const struct conntrack_connection *entry)
{
    struct kept_needs *needs = ud;
    const struct addr *source = &entry->original.source.addr;
    const struct departed_vip *vip = find_vip(needs, &entry->reply.destination.addr);

    if (vip == NULL || addr_equal(source, &vip->address.addr)) {
        return;
    }
    if (leads_to_daemon(needs, &entry->original.destination)) {
        return;
    }
    if (!topology_is_behind_this_host(&needs->topology, needs->finder, source)) {
        return;
    }
    bool has_socket_here = route_finder_look_up(needs->finder, NULL, source).is_local;
    if (!has_socket_here || needs->n_translated == CONNECTIONS_MAX ||
        !HEAP_GROW(needs->translated, needs->n_translated)) {
        record_need(needs, vip);
        return;
    }
    needs->translated[needs->n_translated++] = (struct translated_connection){
        .connection = {.local = entry->original.source, .remote = entry->original.destination}, .vip = vip};
}

/* The daemon's ports are read after the entries and before the sockets. A socket of the daemon that has an
 * entry and is listed later is then sure to be among them. */
static int examine_translations(struct kept_needs *needs)
{
    if (conntrack_is_empty()) {
        return 0;
    }
    int err = conntrack_for_each_open_connection(examine_translation, needs);
    if (err < 0 || needs->n_translated == 0) {
        return err;
    }
    qsort(needs->translated, needs->n_translated, sizeof *needs->translated, connections_compare);
    own_sockets_read_ports(&needs->own_ports);
    return 0;
}

static int examine_host(struct kept_needs *needs)
{
    int err = route_finder_open(&needs->finder);
    if (err < 0) {
        return err;
    }
    err = host_rules_read(&needs->host_rules);
    if (err < 0) {
        return err;
    }
    needs->ephemeral_ports = connections_read_ephemeral_ports();
    err = examine_translations(needs);
    if (err < 0) {
        return err;
    }
    err = connections_for_each_open(examine_socket, needs);
    if (err < 0) {
        return err;
    }
    return connections_for_each_listener(examine_listener, needs);
}

static void free_pass(struct kept_needs *needs)
{
    route_finder_close(&needs->finder);
    free(needs->borrowed);
    needs->borrowed = NULL;
    needs->n_borrowed = 0;
    free(needs->translated);
    needs->translated = NULL;
    needs->n_translated = 0;
    free(needs->doomed.items);
    needs->doomed = (struct connection_list){0};
}

int kept_needs_begin_pass(struct kept_needs *needs)
{
    memset(needs->has_listener, 0, sizeof needs->has_listener);
    memset(needs->is_needed, 0, sizeof needs->is_needed);
    memset(needs->is_group_needed, 0, sizeof needs->is_group_needed);
    memset(needs->n_verdicts, 0, sizeof needs->n_verdicts);
    sort_input(needs);

    int err = examine_host(needs);
    if (err < 0) {
        free_pass(needs);
        return err;
    }
    FOR_FIRST(vip, needs->vips, needs->n_vips) {
        if (vip->group != SLOT_NONE && needs->is_group_needed[vip->group]) {
            bitset_assign(needs->is_needed, vip->slot, true);
        }
    }
    if (needs->n_borrowed > 0) {
        qsort(needs->borrowed, needs->n_borrowed, sizeof *needs->borrowed, compare_addrs);
    }
    return 0;
}

/* ---------------------------------------------------------------- The connections of clients */

static bool has_source_rules(const struct host_rules *rules, const struct departed_vip *vip)
{
    FOR_FIRST(rule, rules->of, rules->n) {
        if (rule->ifindex == vip->ifindex && rule->rule.from.addr.family == vip->address.addr.family) {
            return true;
        }
    }
    return false;
}

static struct connection_facts collect_facts(struct kept_needs *needs, const struct departed_vip *vip,
                                             const struct addr *client)
{
    const struct found_route route = route_finder_look_up(needs->finder, &vip->address.addr, client);

    return (struct connection_facts){
        .to_client = topology_describe_route(&needs->topology, &route),
        .uses_link_of_vip = route.ifindex == vip->ifindex,
        .is_client_in_subnet = prefix_contains(&vip->address, client),
        .is_client_on_owner = is_on_node(needs, vip->owner, client),
        .is_gateway_on_owner = is_on_node(needs, vip->owner, &route.gateway),
        .has_source_rules = has_source_rules(&needs->host_rules, vip),
        .is_impersonated = needs->n_borrowed > 0 && bsearch(client, needs->borrowed, needs->n_borrowed,
                                                            sizeof *client, compare_addrs) != NULL,
    };
}

bool kept_needs_judge_connection(struct kept_needs *needs, const struct connection *connection)
{
    const struct departed_vip *vip = find_vip(needs, &connection->local.addr);

    if (vip == NULL || !vip->has_route) {
        return true;
    }
    const struct connection_facts facts = collect_facts(needs, vip, &connection->remote.addr);
    enum connection_verdict verdict = keep_decide_connection(&facts);
    if (verdict == VERDICT_KEEP) {
        return true;
    }
    needs->n_verdicts[verdict]++;
    if (vip->may_reset && HEAP_GROW(needs->doomed.items, needs->doomed.n_items)) {
        needs->doomed.items[needs->doomed.n_items++] = *connection;
    }
    return false;
}

void kept_needs_end_pass(struct kept_needs *needs)
{
    struct connection_list *doomed = &needs->doomed;
    struct connections_result result;

    if (doomed->n_items > 0) {
        /* Errors are ignored, because the VIP's holder resets these clients too, with tickle ACKs. Only
         * those reach the clients of port forwards. */
        qsort(doomed->items, doomed->n_items, sizeof *doomed->items, connections_compare);
        connections_reset_only(needs->addrs, needs->n_vips, doomed, &result);
    }
    free_pass(needs);
}
