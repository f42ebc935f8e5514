/* Clients behind this host, like containers. Other nodes know their connections through a VIP as this host's own, by a port of it.
 *
 * Happy path: the VIP is elsewhere, and netfilter translates the client's address (MASQUERADE). The VIP comes: the connections take over what the other
 * nodes told of those of this host, and pass netfilter no more. One that begins now gets a port of this host, by which the others are told of it. The VIP
 * leaves: the program sends the client's packets to the next owner from that port, and gives the answers back.
 *
 * Failure modes: no port is free: the others know the client's own address, and the connection goes on if they reach that. */

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "io/net/masquerade.h"

#define PORT_TRIES 16
#define ARRIVING_NS 1000000000ull /* until the kernel must have listed its connections */
#define PORT_STEP 2029 /* a prime: the tries are far from each other */

/* Its packets come by another interface than the VIP's. */
static bool is_transit(const struct flow_value *flow, const struct place *place)
{
    return place->ifindex && flow->ifindex && flow->ifindex != place->ifindex && flow->ifindex != LO_IFINDEX && flow->kind != FLOW_LOCAL;
}

/* Answers of the VIP to an address and port of this host are the client's from now on; false: they are another one's. */
static bool take(int fd, const struct endpoint *own, const struct endpoint *vip, const struct endpoint *client, uint8_t protocol, uint32_t ifindex)
{
    const struct tuple answer = packet_tuple(vip, own, protocol);
    struct origin origin = packet_shown(vip, client), taken;
    origin.ifindex = ifindex;
    if (bpf_map_update_elem(fd, &answer, &origin, BPF_NOEXIST) == 0) {
        return true;
    }
    return bpf_map_lookup_elem(fd, &answer, &taken) == 0 && memcmp(taken.client, origin.client, sizeof taken.client) == 0 &&
           taken.client_port == origin.client_port;
}

/* The address and port of this host by which others are to know the client; port 0: none is free. */
static struct endpoint lend(const struct balance *balance, const struct tuple *key, const struct flow_value *flow, const struct place *place)
{
    const struct endpoint client = endpoint_of(key->source, key->source_port, key->family), vip = endpoint_of(key->target, key->target_port, key->family);
    struct backend_value backend;
    struct endpoint own = endpoint_of(place->own, 0, key->family);
    int fd = MAP_FD(balance, replies);
    if (flow->kind == FLOW_TRANSIT && bpf_map_lookup_elem(MAP_FD(balance, backends), &flow->backend, &backend) == 0) { /* the backend sees it already */
        own = endpoint_of(backend.own, flow->port, key->family);
    }
    for (unsigned i = 0; i < PORT_TRIES && !own.port && (place->own[0] || place->own[1]); i++) {
        own.port = (uint16_t)TRANSIT_PORT(client.port + i * PORT_STEP);
        own.port = take(fd, &own, &vip, &client, (uint8_t)key->protocol, flow->ifindex) ? own.port : 0;
    }
    struct origin as = packet_shown(&own, &vip);
    return own.port && bpf_map_update_elem(fd, key, &as, BPF_ANY) == 0 ? own : (struct endpoint){.port = 0};
}

void transit_tell(const struct balance *balance, const struct tuple *key, const struct flow_value *flow, const struct place *place, struct flow_copy *ret)
{
    struct origin as;
    if (!is_transit(flow, place)) {
        return;
    }
    if (bpf_map_lookup_elem(MAP_FD(balance, replies), key, &as) == 0) {
        ret->client = endpoint_of(as.vip, as.vip_port, key->family);
    } else if (place->state == PLACE_HERE && ret->begins) {
        struct endpoint own = lend(balance, key, flow, place);
        ret->client = own.port ? own : ret->client;
    }
}

uint32_t client_ifindex(const struct balance *balance, const struct addr *client)
{
    const struct near_key key = near_key(client, addr_bits(client));
    uint32_t ifindex = 0;
    return bpf_map_lookup_elem(MAP_FD(balance, near), &key, &ifindex) == 0 ? ifindex : 0;
}

uint32_t transit_learn(const struct balance *balance, struct flow_copy *flow)
{
    const struct near_key key = near_key(&flow->client.addr, addr_bits(&flow->client.addr));
    const uint32_t *ifindex = mirror_written(&balance->near, &key);
    struct origin origin;
    if (!ifindex || *ifindex != LO_IFINDEX) {
        return 0; /* most are no clients of this host */
    }
    const struct tuple answer = packet_tuple(&flow->vip, &flow->client, flow->udp ? IPPROTO_UDP : IPPROTO_TCP);
    if (bpf_map_lookup_elem(MAP_FD(balance, replies), &answer, &origin) != 0) {
        return 0;
    }
    const struct endpoint client = endpoint_of(origin.client, origin.client_port, flow->client.addr.family);
    if (addr_equal(&client.addr, &flow->client.addr)) {
        return 0; /* balance_probe() */
    }
    flow->client = client;
    return client_ifindex(balance, &client.addr);
}

/* ---------------------------------------------------------------- a VIP has come */

/* Others took the client for this host. */
static void adopt(void *ud, const struct masquerade *one)
{
    const struct balance *balance = ud;
    const uint8_t protocol = one->udp ? IPPROTO_UDP : IPPROTO_TCP;
    const struct tuple told = packet_tuple(&one->seen, &one->server, protocol), key = packet_tuple(&one->client, &one->server, protocol);
    const struct tuple answer = packet_tuple(&one->server, &one->seen, protocol);
    const struct origin as = packet_shown(&one->seen, &one->server), back = packet_shown(&one->server, &one->client);
    int flows = MAP_FD(balance, flows), replies = MAP_FD(balance, replies);
    struct flow_value flow;
    struct backend_value backend;
    const uint32_t way = client_ifindex(balance, &one->client.addr);
    if (way == LO_IFINDEX) {
        return; /* a process of this host, whose packets go on passing netfilter */
    }
    if (bpf_map_lookup_elem(flows, &told, &flow) != 0 ||
        bpf_map_lookup_elem(MAP_FD(balance, backends), &flow.backend, &backend) != 0) {
        return;
    }
    const struct tuple from_backend = answer_tuple(&key, &backend, flow.port);
    if (flow.kind != FLOW_NAT) {
        flow.kind = FLOW_TRANSIT;
    }
    flow.ifindex = way;
    if (bpf_map_update_elem(replies, &answer, &back, BPF_ANY) == 0 && bpf_map_update_elem(replies, &key, &as, BPF_ANY) == 0 &&
        (flow.kind != FLOW_NAT || bpf_map_update_elem(replies, &from_backend, &back, BPF_ANY) == 0) &&
        bpf_map_update_elem(flows, &key, &flow, BPF_ANY) == 0) {
        (void)bpf_map_delete_elem(flows, &told);
    }
}

void transit_later(struct balance *balance, const struct fence_key *vip)
{
    const uint64_t until = clock_ns(CLOCK_BOOTTIME) + ARRIVING_NS;
    if (bpf_map_update_elem(MAP_FD(balance, moving), vip, &until, BPF_ANY) == 0) {
        atomic_store(&balance->arrivals, true);
    }
}

bool balance_has_arrivals(const struct balance *balance)
{
    return atomic_load(&balance->arrivals);
}

int balance_adopt(struct balance *balance)
{
    const int moving = MAP_FD(balance, moving), places = MAP_FD(balance, places);
    struct fence_key key, leaving;
    const struct fence_key *last = NULL;
    int r = 0;
    atomic_store(&balance->arrivals, false);
    for (int i = 0; r == 0 && i < BALANCE_PLACES_MAX && bpf_map_get_next_key(moving, last, &key) == 0; i++) {
        struct place place;
        if (bpf_map_lookup_elem(places, &key, &place) == 0 && place.state != PLACE_HERE) {
            leaving = key;
            last = &leaving;
            continue;
        }
        const struct addr vip = fence_key_addr(&key);
        r = masquerade_list(&vip, adopt, balance);
        (void)bpf_map_delete_elem(moving, &key);
    }
    return fence_if_failed(r, "connections of clients behind this host may be lost");
}
