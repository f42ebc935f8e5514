/* Transit clients: clients behind this host, such as containers. Other nodes know their connections to a VIP
 * by an address and port of this host.
 *
 * While the VIP is on another node, netfilter translates the client's address (MASQUERADE). When the VIP
 * moves here, each connection takes over the flow that the previous owner had reported, and bypasses
 * netfilter from then on. A connection that begins while the VIP is here gets a port of this host, under
 * which it is reported to the other nodes. When the VIP moves away, the eBPF program sends the client's
 * packets to the new owner from that port, and returns the replies to the client.
 *
 * If no port is free, the other nodes get the client's own address. The connection then survives a move only
 * if they have a route to that address. */

#include <string.h>

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "io/net/conntrack.h"

#define PORT_TRIES 16
#define ADOPTION_TIMEOUT_NS 1000000000ull /* time allowed for the conntrack dump after a VIP has arrived */
#define PORT_STEP 2029                    /* A prime step spreads the tried ports over the range. */

/*
 * Returns whether a flow belongs to a transit client: its packets arrive on an interface that is neither the
 * VIP's nor `lo`, and it is neither a FLOW_LOCAL nor a FLOW_DNAT.
 */
static bool is_transit_flow(const struct flow_value *flow, const struct place *place)
{
    return place->ifindex && flow->ifindex && flow->ifindex != place->ifindex &&
           flow->ifindex != LO_IFINDEX && flow->kind != FLOW_LOCAL && flow->kind != FLOW_DNAT;
}

/* Returns whether a flow's client is in a network of the cluster and uses a service in mode dnat. Its packets
 * then follow the gateway VIP to the next owner, which must know the client by its own address. */
static bool follows_gateway_vip(const struct balance *balance, const struct flow_value *flow)
{
    struct backend_value backend;
    uint32_t unused;

    return bpf_map_lookup_elem(MAP_FD(balance, shared_links), &flow->ifindex, &unused) == 0 &&
           bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) == 0 &&
           backend.flags & BACKEND_DNAT;
}

/*
 * Reserves `own`, an address and port of this host, for a transit client: adds an entry to the map `replies`
 * that rewrites packets from `vip` to `own` so that they go to `client`. Returns false if another client has
 * that port.
 */
static bool claim_transit_port(int fd, const struct endpoint *own, const struct endpoint *vip,
                               const struct endpoint *client, uint8_t protocol, uint32_t ifindex)
{
    const struct tuple reply = make_tuple(vip, own, protocol);
    struct origin origin = make_rewrite_entry(vip, client);
    struct origin existing;

    origin.ifindex = ifindex;
    if (bpf_map_update_elem(fd, &reply, &origin, BPF_NOEXIST) == 0) {
        return true;
    }
    return bpf_map_lookup_elem(fd, &reply, &existing) == 0 &&
           memcmp(existing.client, origin.client, sizeof existing.client) == 0 &&
           existing.client_port == origin.client_port;
}

/* Chooses the address and port of this host by which other nodes will know a transit client, and installs the
 * rewrite entries. The returned port is 0 if none is free. */
static struct endpoint allocate_transit_endpoint(const struct balance *balance, const struct tuple *key,
                                                 const struct flow_value *flow, const struct place *place)
{
    const struct endpoint client = make_endpoint(key->source, key->source_port, key->family);
    const struct endpoint vip = make_endpoint(key->target, key->target_port, key->family);
    const struct endpoint none = {.port = 0};
    const int fd = MAP_FD(balance, replies);
    struct endpoint own = make_endpoint(place->own, 0, key->family);
    struct backend_value backend;

    /* In a flow of the kind FLOW_TRANSIT, the backend already sees an address and port of this host as the
     * client's. */
    if (flow->kind == FLOW_TRANSIT &&
        bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) == 0) {
        own = make_endpoint(backend.own, flow->port, key->family);
    }
    if (!own.port && !place->own[0] && !place->own[1]) {
        return none;
    }
    for (unsigned i = 0; i < PORT_TRIES && !own.port; i++) {
        own.port = (uint16_t)TRANSIT_PORT(client.port + i * PORT_STEP);
        if (!claim_transit_port(fd, &own, &vip, &client, (uint8_t)key->protocol, flow->ifindex)) {
            own.port = 0;
        }
    }
    if (!own.port) {
        return none;
    }
    const struct origin rewrite = make_rewrite_entry(&own, &vip);
    if (bpf_map_update_elem(fd, key, &rewrite, BPF_ANY) != 0) {
        return none;
    }
    return own;
}

void transit_export_flow(const struct balance *balance, const struct tuple *key,
                         const struct flow_value *flow, const struct place *place, struct flow_copy *ret)
{
    struct origin rewrite;
    if (!is_transit_flow(flow, place)) {
        return;
    }
    if (bpf_map_lookup_elem(MAP_FD(balance, replies), key, &rewrite) == 0) {
        ret->client = make_endpoint(rewrite.vip, rewrite.vip_port, key->family);
    } else if (place->state == PLACE_HERE && ret->begins && !follows_gateway_vip(balance, flow)) {
        struct endpoint own = allocate_transit_endpoint(balance, key, flow, place);
        if (own.port) {
            ret->client = own;
        }
    }
}

uint32_t find_client_ifindex(const struct balance *balance, const struct addr *client)
{
    const struct near_key key = make_local_subnet_key(client, addr_bits(client));
    uint32_t ifindex = 0;

    if (bpf_map_lookup_elem(MAP_FD(balance, near), &key, &ifindex) != 0) {
        return 0;
    }
    return ifindex;
}

uint32_t transit_import_flow(const struct balance *balance, struct flow_copy *flow)
{
    const struct near_key key = make_local_subnet_key(&flow->client.addr, addr_bits(&flow->client.addr));
    const uint32_t *ifindex = shadow_map_lookup(&balance->near, &key);
    struct origin origin;
    if (!ifindex || *ifindex != LO_IFINDEX) {
        return 0; /* This is the usual case: the client's address is not one of this host's. */
    }
    const struct tuple reply = make_tuple(&flow->vip, &flow->client, flow->udp ? IPPROTO_UDP : IPPROTO_TCP);
    if (bpf_map_lookup_elem(MAP_FD(balance, replies), &reply, &origin) != 0) {
        return 0;
    }
    const struct endpoint client = make_endpoint(origin.client, origin.client_port, flow->client.addr.family);
    if (addr_equal(&client.addr, &flow->client.addr)) {
        return 0; /* The entry belongs to a health check; see balance_redirect_health_check(). */
    }
    flow->client = client;
    return find_client_ifindex(balance, &client.addr);
}

/*
 * Takes over one masqueraded connection. The VIP's previous owner knew its flow by this host's address, so
 * this moves the flow's entry to the tuple of the real client. If a map cannot be updated, the flow stays
 * under its old key.
 */
static void adopt_masqueraded_flow(void *ud, const struct masquerade *connection)
{
    const struct balance *balance = ud;
    const uint8_t protocol = connection->udp ? IPPROTO_UDP : IPPROTO_TCP;
    const struct tuple masqueraded_key = make_tuple(&connection->seen, &connection->server, protocol);
    const struct tuple client_key = make_tuple(&connection->client, &connection->server, protocol);
    const struct tuple vip_reply = make_tuple(&connection->server, &connection->seen, protocol);
    const struct origin to_vip = make_rewrite_entry(&connection->seen, &connection->server);
    const struct origin to_client = make_rewrite_entry(&connection->server, &connection->client);
    const int flows_fd = MAP_FD(balance, flows);
    const int replies_fd = MAP_FD(balance, replies);
    struct flow_value flow;
    struct backend_value backend;

    const uint32_t ifindex = find_client_ifindex(balance, &connection->client.addr);
    if (ifindex == LO_IFINDEX) {
        return; /* The client is a process of this host, whose packets continue to pass netfilter. */
    }
    if (bpf_map_lookup_elem(flows_fd, &masqueraded_key, &flow) != 0) {
        return;
    }
    if (bpf_map_lookup_elem(MAP_FD(balance, backends), &flow.backend, &backend) != 0) {
        return;
    }

    if (bpf_map_update_elem(replies_fd, &vip_reply, &to_client, BPF_ANY) != 0) {
        return;
    }
    if (bpf_map_update_elem(replies_fd, &client_key, &to_vip, BPF_ANY) != 0) {
        return;
    }
    if (flow.kind == FLOW_NAT) {
        const struct tuple backend_reply = make_reply_tuple(&client_key, &backend, &flow);
        if (bpf_map_update_elem(replies_fd, &backend_reply, &to_client, BPF_ANY) != 0) {
            return;
        }
    } else {
        flow.kind = FLOW_TRANSIT;
    }
    flow.ifindex = ifindex;
    if (bpf_map_update_elem(flows_fd, &client_key, &flow, BPF_ANY) != 0) {
        return;
    }
    (void)bpf_map_delete_elem(flows_fd, &masqueraded_key); /* The entry may have been evicted. */
}

void transit_schedule_flow_adoption(struct balance *balance, const struct fence_key *vip)
{
    const uint64_t until = clock_ns(CLOCK_BOOTTIME) + ADOPTION_TIMEOUT_NS;
    if (bpf_map_update_elem(MAP_FD(balance, moving), vip, &until, BPF_ANY) == 0) {
        atomic_store(&balance->has_arrivals, true);
    }
}

bool balance_has_arrived_vips(const struct balance *balance)
{
    return atomic_load(&balance->has_arrivals);
}

int balance_adopt_masqueraded_flows(struct balance *balance)
{
    const int moving_fd = MAP_FD(balance, moving);
    const int places_fd = MAP_FD(balance, places);
    struct fence_key key, leaving;
    const struct fence_key *cursor = NULL;

    atomic_store(&balance->has_arrivals, false);
    for (int i = 0; i < BALANCE_PLACES_MAX && bpf_map_get_next_key(moving_fd, cursor, &key) == 0; i++) {
        struct place place;
        if (bpf_map_lookup_elem(places_fd, &key, &place) == 0 && place.state != PLACE_HERE) {
            /*
             * This VIP is leaving this node. Its entry stays in the map, so the iteration can continue from
             * its key.
             */
            leaving = key;
            cursor = &leaving;
            continue;
        }
        const struct addr vip = fence_key_to_addr(&key);
        int err = conntrack_for_each_masquerade(&vip, adopt_masqueraded_flow, balance);
        (void)bpf_map_delete_elem(moving_fd, &key); /* An entry that remains expires by itself. */
        if (err) {
            return fence_set_error_if_failed(err, "connections that this host masquerades may be lost");
        }
    }
    return 0;
}
