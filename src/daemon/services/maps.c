#include "daemon/services/maps.h"

#include <stdlib.h>
#include <string.h>

#include "io/fence/ebpf/fence.h"
#include "table/bgp.h"
#include "table/service/service_pool.h"

static_assert(BALANCE_SERVICES_MAX == SERVICES_MAX && BALANCE_BACKENDS_MAX == BACKENDS_MAX,
              "the maps have room for everything that the table can have");

struct service_maps
{
    const struct context *context;
    struct datapath *datapath;
    const struct backends *backends;
    const struct flow_sync *flow_sync;
    uint32_t synced_since_s[VIPS_MAX]; /* since when this node has been receiving the VIP's flows from another
                                          owner */
};

/* The arguments of the calls that write the maps. */
struct map_contents
{
    struct balance_service services[SERVICES_MAX];
    struct balance_vip vips[SERVICES_MAX][SERVICE_VIPS_MAX];
    struct balance_backend backends[SERVICES_MAX][BACKENDS_MAX];
    struct balance_node nodes[NODES_MAX];
    struct subnet subnets[BALANCE_SUBNETS_MAX];
    size_t n_services;
    bool needs_shared_subnets; /* A service is in mode dnat, or has a backend on this node. */
};

struct service_maps *service_maps_new(const struct context *context, struct datapath *datapath,
                                      const struct backends *backends, const struct flow_sync *flow_sync)
{
    struct service_maps *maps = daemon_alloc(sizeof *maps);

    maps->context = context;
    maps->datapath = datapath;
    maps->backends = backends;
    maps->flow_sync = flow_sync;
    return maps;
}

void service_maps_free(struct service_maps *maps)
{
    free(maps);
}

/* Writes the IP and MAC addresses of all nodes. Returns 0 or a negative errno. */
static int write_nodes(const struct service_maps *maps, struct map_contents *contents)
{
    const struct table *table = maps->context->table;
    size_t n_links = 0;

    FOR_EACH_NODE(slot, node, table) {
        n_links += node->n_links;
    }
    AUTO_FREE struct addr *addrs = HEAP_NEW(struct addr, NODES_MAX + n_links * LINK_PREFIXES_MAX);
    AUTO_FREE uint8_t *macs = HEAP_NEW(uint8_t, n_links * MAC_SIZE);
    if (!addrs || !macs) {
        return 0; /* The maps keep their entries until the next round. */
    }

    struct addr *next_addr = addrs;
    uint8_t *next_mac = macs;
    FOR_EACH_NODE(slot, node, table) {
        struct balance_node *entry = &contents->nodes[slot];
        entry->addrs = next_addr;
        entry->macs = (const uint8_t(*)[MAC_SIZE])next_mac;
        *next_addr++ = node->at.addr;
        FOR_FIRST(link, node->links, node->n_links) {
            memcpy(next_mac, link->mac, MAC_SIZE);
            next_mac += MAC_SIZE;
            FOR_FIRST(own, link->prefixes, link->n_prefixes) {
                *next_addr++ = own->addr;
            }
        }
        entry->n_macs = node->n_links;
        entry->n_addrs = (unsigned)(next_addr - entry->addrs);
    }
    return balance_set_nodes(datapath_get_load_balancer(maps->datapath), contents->nodes, NODES_MAX);
}

/* Returns whether another node has an address of its own in the subnet of this host's address `own`. */
static bool is_shared_subnet(const struct context *context, const struct prefix *own)
{
    const int self = context_own_slot(context);

    FOR_EACH_NODE(slot, node, context->table) {
        FOR_FIRST(link, node->links, node->n_links) {
            FOR_FIRST(other, link->prefixes, link->n_prefixes) {
                if (slot != self && prefix_contains(own, &other->addr) &&
                    !addr_equal(&own->addr, &other->addr)) {
                    return true;
                }
            }
        }
    }
    return false;
}

/* Writes the host's own addresses with their interfaces. Returns 0 or a negative errno. */
static int write_subnets(const struct service_maps *maps, struct map_contents *contents)
{
    size_t n_subnets = 0;

    FOR_ADDRESSES(entry, netlink_mirror(maps->context->netlink)) {
        if (!entry->marked && n_subnets < BALANCE_SUBNETS_MAX) {
            contents->subnets[n_subnets++] = (struct subnet){
                .address = {.addr = entry->addr, .len = entry->len}, .ifindex = (unsigned)entry->ifindex};
        }
    }
    FOR_FIRST(subnet, contents->subnets, n_subnets) {
        subnet->is_shared =
            contents->needs_shared_subnets && is_shared_subnet(maps->context, &subnet->address);
    }
    return balance_set_subnets(datapath_get_load_balancer(maps->datapath), contents->subnets, n_subnets);
}

/* Returns this node's address in the VIP's subnet, or else its listening address if that has the VIP's
 * family. Without either, the result has no family. */
static struct addr choose_own_address(const struct context *context, const struct addr *vip)
{
    const struct addr *in_subnet = datapath_find_own_address(context, vip);
    const struct node *self = context_find_node(context, context->self);

    if (in_subnet) {
        return *in_subnet;
    }
    if (self && self->at.addr.family == vip->family) {
        return self->at.addr;
    }
    return (struct addr){0};
}

/* Returns the VIP's entry for the eBPF maps, and adds the VIP to the datapath's list. */
static struct balance_vip make_vip_map_entry(struct service_maps *maps, int slot)
{
    const struct context *context = maps->context;
    const struct vip *vip = &context->table->vips[slot];
    const struct link *link = core_link_for(context->core, slot);
    int self = context_own_slot(context);
    struct balance_vip entry = {
        .addr = vip->address.addr,
        .ifindex = link ? netlink_index(context->netlink, link->name) : 0,
        .owner = vip->owner == self || core_holds_by_link(context->core, slot) ? -1 : vip->owner,
        .before = vip->prev == self ? -1 : vip->prev,
        .own = choose_own_address(context, &vip->address.addr),
        .ends_s = datapath_get_connection_resets_end_s(maps->datapath, slot),
    };

    entry.state = datapath_add_vip(maps->datapath, slot);
    if (vip_is_everywhere(vip)) {
        maps->synced_since_s[slot] =
            0; /* A flow of an anycast VIP goes on even if no node has reported it. */
        if (self != SLOT_NONE) {
            (void)bgp_find_owner_address_in_subnet(
                context->table, self, vip,
                &entry.beside); /* Without such an address, `beside` stays empty. */
        }
    } else if (vip->owner != self && vip->owner != SLOT_NONE) {
        maps->synced_since_s[slot] = flow_sync_get_receive_start_s(maps->flow_sync, vip->owner);
    }
    entry.since_s = maps->synced_since_s[slot];
    return entry;
}

/*
 * Returns whether `addr` belongs to an admitted node that runs the same eBPF programs. A backend on it can be
 * shown the client's address.
 */
static bool is_forwarding_node(const struct table *table, const struct addr *addr)
{
    int node = table_node_by_addr(table, addr);

    if (node == SLOT_NONE || node_faults_prevent_services(&table->nodes[node].faults)) {
        return false;
    }
    return table->nodes[node].status == NODE_ADMITTED && !table->nodes[node].witness;
}

/* Returns the prefix length of this host's subnet that contains `addr`, or else that of a single address. */
static uint8_t find_subnet_length(const struct context *context, const struct addr *addr)
{
    FOR_ADDRESSES(entry, netlink_mirror(context->netlink)) {
        if (prefix_contains(&(struct prefix){.addr = entry->addr, .len = entry->len}, addr)) {
            return entry->len;
        }
    }
    return addr_bits(addr);
}

/* Returns whether a backend runs on a node that may hold VIPs, and so cannot use one as its gateway. */
static bool is_backend_on_node(const struct table *table, const struct addr *addr)
{
    int node = table_node_by_addr(table, addr);

    return (node != SLOT_NONE && !table->nodes[node].witness) || table_vip_by_addr(table, addr) != SLOT_NONE;
}

static bool has_backend_on_this_node(const struct context *context, const struct service *service)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (netlink_has(context->netlink, &backend->at.addr)) {
            return true;
        }
    }
    return false;
}

static bool has_vip_held_by_link(const struct context *context, const struct service *service)
{
    FOR_FIRST(vip, service->vips, service->n_vips) {
        if (core_holds_by_link(context->core, *vip)) {
            return true;
        }
    }
    return false;
}

/* Another node serves forwarded packets only with a lease, and only from the VIP's owner. So a node that
 * holds the VIP by the link's decision uses SNAT for a backend there, and in mode direct cannot use that
 * backend. */
static void avoid_other_nodes(const struct context *context, const struct service *service,
                              struct balance_backend *backend)
{
    if (!backend->node ||
        table_node_by_addr(context->table, &backend->at.addr) == context_own_slot(context)) {
        return;
    }
    backend->node = false;
    if (service->mode == SERVICE_DIRECT) {
        backend->takes = false;
        backend->is_working = false;
        backend->is_on_trial = false;
    }
}

/* Returns the backends on nodes that have probably lost their leases, which the table cannot record without a
 * quorum. With a quorum, silence proves nothing, because not all nodes exchange heartbeats. */
static uint32_t find_backends_on_lost_nodes(const struct context *context, const struct service *service)
{
    const time_ns now = daemon_now();
    uint32_t backends = 0;

    if (core_has_quorum(context->core, now)) {
        return 0;
    }
    for (int i = 0; i < service->n_backends; i++) {
        int node = table_node_by_addr(context->table, &service->backends[i].at.addr);

        if (node != SLOT_NONE && core_node_state(context->core, node, now) == NODE_STATE_DOWN) {
            backends |= UINT32_C(1) << i;
        }
    }
    return backends;
}

/* Returns the backends on nodes that are shutting down. Such a node removes its eBPF programs before it is
 * fenced. */
static uint32_t find_backends_on_leaving_nodes(const struct table *table, const struct service *service)
{
    uint32_t backends = 0;

    for (int i = 0; i < service->n_backends; i++) {
        int node = table_node_by_addr(table, &service->backends[i].at.addr);

        if (node != SLOT_NONE && table->nodes[node].leaving && table->nodes[node].status == NODE_ADMITTED) {
            backends |= UINT32_C(1) << i;
        }
    }
    return backends;
}

/* Returns the backends in `chosen` without the fenced ones, unless an address family would then have none. */
static uint32_t avoid_fenced_backends(const struct service *service, uint32_t chosen, uint32_t fenced)
{
    static const unsigned FAMILIES[] = {4, 6};

    FOR_ALL(family, FAMILIES) {
        uint32_t of_family = service_get_backends_of_family(service, *family);
        if (chosen & of_family & ~fenced) {
            chosen &= ~(fenced & of_family);
        }
    }
    return chosen;
}

static void make_backend_map_entries(const struct service_maps *maps, int slot, const struct service *chooser,
                                     struct balance_backend ret[BACKENDS_MAX])
{
    const struct context *context = maps->context;
    const struct service *service = &context->table->services[slot];
    const struct service_health health = backends_get_service_health(maps->backends, slot);
    /* SNAT reaches a backend on a lost node. Mode direct has no such way, so it prefers the other backends.
     */
    uint32_t lost = find_backends_on_lost_nodes(context, service) |
                    find_backends_on_leaving_nodes(context->table, service);
    bool is_direct = service->mode == SERVICE_DIRECT;
    uint32_t fenced = backends_get_fenced(maps->backends, slot) | (is_direct ? lost : 0);
    uint32_t taking_new_flows =
        avoid_fenced_backends(service, service_select_backends_for_new_flows(service, &health, NULL), fenced);
    uint32_t on_trial = service_find_avoided_silent_backends(service, &health);
    uint32_t keeping_flows = service_select_backends_keeping_flows(service, &health);

    for (int i = 0; i < service_count_backends_including_removed(service); i++) {
        const struct backend *backend = &service->backends[i];
        const struct addr *own = datapath_find_own_address(context, &backend->at.addr);
        bool needs_snat = has_bit(lost, i) || backends_is_host_joining(maps->backends, slot, &backend->at);

        ret[i] = (struct balance_backend){
            .at = backend->at,
            .weight = backend->weight ? backend->weight : 1,
            .place = i < service->n_backends ? service_get_backend_hash_position(chooser, backend)
                                             : backend->place,
            .takes = has_bit(taking_new_flows, i),
            .keeps = has_bit(keeping_flows, i),
            .is_working = !has_bit(health.failing | fenced | on_trial, i),
            .is_on_trial = has_bit(on_trial & ~fenced, i),
            .node = is_forwarding_node(context->table, &backend->at.addr) && (is_direct || !needs_snat),
            .own = own ? *own : (struct addr){0},
        };
        if (has_vip_held_by_link(context, service)) {
            avoid_other_nodes(context, service, &ret[i]);
        }
        if (service->mode == SERVICE_DNAT && !is_backend_on_node(context->table, &backend->at.addr)) {
            ret[i].dnat = true;
            ret[i].subnet_len = find_subnet_length(context, &backend->at.addr);
        }
    }
}

static void append_service(struct service_maps *maps, int slot, struct map_contents *contents)
{
    const struct service *service = &maps->context->table->services[slot];
    const struct service *chooser = service_find_oldest_with_shared_hash(maps->context->table, service);
    const struct node *self = context_find_node(maps->context, maps->context->self);
    size_t position = contents->n_services++;

    for (int i = 0; i < service->n_vips; i++) {
        contents->vips[position][i] = make_vip_map_entry(maps, service->vips[i]);
    }
    if (service->mode == SERVICE_DNAT || has_backend_on_this_node(maps->context, service)) {
        contents->needs_shared_subnets = true;
    }
    make_backend_map_entries(maps, slot, chooser, contents->backends[position]);
    contents->services[position] = (struct balance_service){
        .id = (uint16_t)slot,
        .udp = service->protocol == SERVICE_UDP,
        .direct = service->mode == SERVICE_DIRECT,
        .sticky = service->sticky,
        .refuse = service->refuse,
        .seed = service->seed,
        .clients = chooser->seed,
        .vips = contents->vips[position],
        .ports = service->ports,
        .probe_port = self ? self->at.port : 0,
        .allow = service->allow,
        .backends = contents->backends[position],
        .n_vips = service->n_vips,
        .n_ports = service->n_ports,
        .n_allow = service->n_allow,
        .n_backends = (unsigned)service_count_backends_including_removed(service),
    };
}

/* Writes the nodes, the subnets and the services into the eBPF maps. Returns 0 or a negative errno. */
static int write_all_maps(const struct service_maps *maps, struct map_contents *contents)
{
    int err = write_nodes(maps, contents);
    if (err != 0) {
        return err;
    }
    err = write_subnets(maps, contents);
    if (err != 0) {
        return err;
    }
    return balance_set_services(datapath_get_load_balancer(maps->datapath), contents->services,
                                contents->n_services);
}

bool service_maps_write(struct service_maps *maps)
{
    const struct table *table = maps->context->table;
    AUTO_FREE struct map_contents *contents = HEAP_NEW(struct map_contents, 1);

    if (!contents) {
        return false;
    }
    datapath_begin_map_rewrite(maps->datapath);
    for (int slot = 0; slot < table->services_end; slot++) {
        if (table->services[slot].name[0] != '\0') {
            append_service(maps, slot, contents);
        }
    }
    int err = write_all_maps(maps, contents);
    datapath_set_error(maps->datapath, err != 0 ? fence_error() : "");
    return true;
}
