/* Checks the VIPs that this node owns. See self_check.h. */

#include "daemon/reach/self_check.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/vip/host.h"
#include "io/net/echo.h"
#include "io/net/neighbours.h"
#include "io/net/route.h"
#include "table/bgp.h"

#define GATEWAYS_TRACKED 4
#define GATEWAY_FAILURES_MAX 6     /* unanswered ARP or ND requests, 1 s apart, until a gateway is silent */
#define GATEWAY_MAC_VALID_TICKS 50 /* The MAC address that a gateway has given is trusted this long. */
/*
 * How long a reply that this host's firewall has dropped counts as a fault. The next probe of the VIP
 * arrives sooner, unless thousands of VIPs do not reply.
 */
#define DROPPED_REPLY_VALID_TICKS 150
/* The end of a fault is reported this many times, because heartbeats can get lost. */
#define CLEAR_REPEATS 3
#define CACHED_SUBNETS_PER_LINK 4
constexpr unsigned RETRIES_PER_TICK = 512;

/* What is known about a VIP of this node. It is reset when the VIP moves. */
struct own_vip_state
{
    uint32_t dropped_reply_tick;
    uint8_t n_unanswered; /* consecutive echoes from a routed VIP without a reply */
    bool has_own_reply;   /* A router has replied to the last echo from the node's own address. */
    uint8_t n_clears_to_send;
};

/*
 * The cached result of find_reply_fault() for all VIPs of one address family that are on one interface and
 * in the subnet of `probe_link`.
 */
struct cached_result
{
    uint32_t tick; /* 0 if there is no result */
    unsigned ifindex;
    int16_t probe_link;
    uint8_t result;
};

/* A gateway through which VIPs reply to clients outside their subnet. */
struct gateway_state
{
    struct next_hop hop;
    uint8_t n_failures; /* consecutive resolutions without a reply */
    uint32_t mac_tick;  /* when the gateway gave `mac` as its own */
    uint8_t mac[MAC_SIZE];
};

struct self_check
{
    struct reach_round *round;
    const struct interface_check *links;
    struct echo sockets[2]; /* They are read once in a tick, so that no stranger can wake the event loop. */
    struct gateway_state gateways[GATEWAYS_TRACKED];
    unsigned next_gateway;
    struct cached_result cache[LINK_NAMES_MAX][CACHED_SUBNETS_PER_LINK][2];
    struct own_vip_state vips[VIPS_MAX];
};

struct self_check *self_check_new(struct reach_round *round, const struct interface_check *links)
{
    struct self_check *check = daemon_alloc(sizeof *check);

    check->round = round;
    check->links = links;
    check->sockets[0] = (struct echo){.fd = -1, .family = 4, .answers = true};
    check->sockets[1] = (struct echo){.fd = -1, .family = 6, .answers = true};
    return check;
}

void self_check_free(struct self_check *check)
{
    FOR_ALL(socket, check->sockets) {
        fd_close(&socket->fd);
    }
    free(check);
}

int self_check_open(struct self_check *check)
{
    int ipv4_fd = echo_open(&check->sockets[0]);
    int ipv6_fd = echo_open(&check->sockets[1]);

    return ipv4_fd < 0 && ipv6_fd < 0 ? ipv4_fd : 0;
}

/* ---------------------------------------------------------------- The gateway to clients outside the subnet
 *
 * Two faults are detected. In the first, the gateway does not reply to ARP or ND; that may affect all nodes.
 * In the second, the kernel has a static neighbour entry for the gateway, but the gateway announces another
 * MAC address.
 */

struct gateway_lookup
{
    struct route_packet packet;
    struct neighbour gateway;
};

/* Finds a packet's next hop, and that hop's neighbour entry. Runs on the requester's thread. */
static int look_up_gateway(void *arg)
{
    struct gateway_lookup *lookup = arg;
    const struct next_hop *hop = &lookup->packet.hop;

    int err = route_look_up_next_hop(&lookup->packet);
    if (err != 0 || hop->via.family == 0) {
        return err;
    }
    return neighbour_find((unsigned)hop->ifindex, &hop->via, &lookup->gateway);
}

/* Returns the state of the gateway `hop`. If the gateway is new, it takes the place of the oldest one. */
static struct gateway_state *find_or_add_gateway(struct self_check *check, const struct next_hop *hop)
{
    FOR_ALL(gateway, check->gateways) {
        if (gateway->hop.ifindex == hop->ifindex && addr_equal(&gateway->hop.via, &hop->via)) {
            return gateway;
        }
    }
    struct gateway_state *gateway = &check->gateways[check->next_gateway++ % GATEWAYS_TRACKED];
    *gateway = (struct gateway_state){.hop = *hop};
    return gateway;
}

void self_check_handle_message(struct self_check *check, const struct arp_nd *message)
{
    struct addr claimed;

    FOR_ALL(gateway, check->gateways) {
        if (arp_nd_claim(message, &claimed) && addr_equal(&gateway->hop.via, &claimed)) {
            gateway->mac_tick = check->round->tick;
            memcpy(gateway->mac, message->mac, MAC_SIZE);
        }
    }
}

static enum reach check_unresolved_gateway(struct self_check *check, const struct gateway_state *gateway)
{
    const struct probe_request request = {
        .class = PROBE_CLASS_HOSTS, .to.addr = gateway->hop.via, .ifindex = (unsigned)gateway->hop.ifindex};

    /* The request only makes the kernel resolve the gateway. */
    (void)probe_engine_send(check->round->engine, &request);
    return gateway->n_failures == GATEWAY_FAILURES_MAX ? REACH_GATEWAY_SILENT : REACH_UNKNOWN;
}

/*
 * Compares the gateway's static neighbour entry with the MAC address in the gateway's ARP or ND replies.
 * Returns REACH_NO_GATEWAY if they differ, and REACH_UNKNOWN if they match or there is no recent reply.
 */
static enum reach check_static_gateway_entry(struct self_check *check, const struct gateway_state *gateway,
                                             const uint8_t static_mac[MAC_SIZE])
{
    const char *dev = mirror_name(netlink_mirror(check->round->context->netlink), gateway->hop.ifindex);

    conflict_solicit(check->round->conflict, dev, &gateway->hop.via, &(struct addr){0});
    if (reach_is_recent(check->round, gateway->mac_tick, GATEWAY_MAC_VALID_TICKS) &&
        memcmp(gateway->mac, static_mac, MAC_SIZE) != 0) {
        return REACH_NO_GATEWAY;
    }
    return REACH_UNKNOWN;
}

/* Returns the fault of the VIP's gateway, or REACH_UNKNOWN if none is found. */
static enum reach find_gateway_fault(struct self_check *check, const struct addr *vip)
{
    struct gateway_lookup lookup = {.packet = {.from = *vip, .to = *host_get_sample_remote_address(vip)}};

    int err =
        requester_run_request(check->round->context->requester, look_up_gateway, &lookup, sizeof lookup);
    if (err != 0 || lookup.packet.hop.via.family == 0) {
        return REACH_UNKNOWN;
    }
    struct gateway_state *gateway = find_or_add_gateway(check, &lookup.packet.hop);
    switch (lookup.gateway.is) {
    case NEIGHBOUR_NONE:
        return check_unresolved_gateway(check, gateway);
    case NEIGHBOUR_SOUGHT:
        gateway->n_failures = (uint8_t)MIN(gateway->n_failures + 1, GATEWAY_FAILURES_MAX);
        return check_unresolved_gateway(check, gateway);
    case NEIGHBOUR_KNOWN:
        gateway->n_failures = 0;
        return REACH_UNKNOWN;
    case NEIGHBOUR_FIXED:
        gateway->n_failures = 0;
        return check_static_gateway_entry(check, gateway, lookup.gateway.mac);
    }
    abort();
}

/* ---------------------------------- Checking a VIP that is in the subnet of one of this node's interfaces */

/* Finds the address from which one of the other nodes probes the VIP. Returns false if there is none. */
static bool find_prober_address(const struct table *table, int vip, struct addr *ret)
{
    FOR_BITS(node, reach_select_probers(table, vip)) {
        if (node_address_beside(&table->nodes[node], &table->vips[vip].address.addr, ret)) {
            return true;
        }
    }
    return false;
}

/* Returns why a VIP on the interface `dev` cannot reply to `prober`, or REACH_UNKNOWN if no fault is found.
 */
static enum reach find_reply_fault(struct self_check *check, const struct addr *vip,
                                   const struct addr *prober, const char *dev, int probe_link)
{
    const struct context *context = check->round->context;
    const struct node *self = reach_get_own_node(check->round);
    struct addr own;

    if (!host_has_route(vip, prober) || host_misroutes_subnet(context, self, vip, prober)) {
        return REACH_NO_ROUTE;
    }
    if (!host_answers_arp(context, dev, vip, node_address_beside(self, vip, &own))) {
        return REACH_NO_ARP;
    }
    if (!host_accepts_packet(context, dev, prober, vip, true)) {
        return REACH_DROPPED;
    }
    if (interface_check_is_alone(check->links, probe_link)) {
        return REACH_ALONE;
    }
    if (!host_has_route(vip, host_get_sample_remote_address(vip))) {
        return REACH_NO_GATEWAY;
    }
    return find_gateway_fault(check, vip);
}

/* Calls find_reply_fault() at most once in REACH_RETRY_TICKS for each interface, subnet and family. */
static enum reach find_reply_fault_cached(struct self_check *check, int vip, int probe_link,
                                          const struct link *carrier)
{
    const struct addr *addr = context_vip_addr(check->round->context, vip);
    int position = (int)(carrier - reach_get_own_node(check->round)->links);
    unsigned ifindex = netlink_index(check->round->context->netlink, carrier->name);
    struct cached_result *cached =
        &check->cache[position][probe_link % CACHED_SUBNETS_PER_LINK][addr->family == 6];
    struct addr prober;

    if (cached->ifindex == ifindex && cached->probe_link == probe_link &&
        reach_is_recent(check->round, cached->tick, REACH_RETRY_TICKS - 1)) {
        return (enum reach)cached->result;
    }
    if (!find_prober_address(check->round->context->table, vip, &prober)) {
        return REACH_UNKNOWN;
    }
    enum reach result = find_reply_fault(check, addr, &prober, carrier->name, probe_link);
    *cached = (struct cached_result){.tick = check->round->tick,
                                     .ifindex = ifindex,
                                     .probe_link = (int16_t)probe_link,
                                     .result = (uint8_t)result};
    return result;
}

static void check_vip_on_link(struct self_check *check, int vip)
{
    const struct table *table = check->round->context->table;
    struct own_vip_state *state = &check->vips[vip];
    int self = check->round->self;
    int probe_link = reach_find_probe_interface(table, self, &table->vips[vip].address.addr);
    const struct link *carrier = table_link_for(table, self, &table->vips[vip]);

    if (probe_link == SLOT_NONE || !carrier) {
        return;
    }
    enum reach result = REACH_MUTE;
    if (!reach_is_recent(check->round, state->dropped_reply_tick, DROPPED_REPLY_VALID_TICKS)) {
        result = find_reply_fault_cached(check, vip, probe_link, carrier);
    }
    if (result != REACH_UNKNOWN) {
        state->n_clears_to_send = CLEAR_REPEATS;
    } else if (state->n_clears_to_send > 0) {
        state->n_clears_to_send--;
    } else {
        return;
    }
    reach_add_result(check->round, vip, result);
}

/* ---------------------------------------------------------------- A routed VIP
 *
 * BGP does not tell the sender of a route that it was rejected. So the owner sends its routers an ICMP echo
 * with the VIP as source address, and a reply can only return by that route. If none returns, the owner also
 * sends echoes from its own address. A router that replies only to the latter does not route the VIP. If a
 * router replies to neither, nothing is known about it.
 */

static void on_router_result(const struct probe_request *request, enum probe_result result)
{
    struct self_check *check = request->ud;
    int vip = reach_find_tagged_vip(check->round, request->tag);

    if (result != PROBE_ANSWERED || vip == SLOT_NONE || check->vips[vip].n_unanswered == 0) {
        return; /* Another router may have replied already. */
    }
    struct own_vip_state *state = &check->vips[vip];
    state->has_own_reply = request->from.family == 0;
    if (!state->has_own_reply) {
        state->n_unanswered = 0;
        reach_schedule_turn(check->round, vip, PROBE_CLASS_OWN, REACH_INTERVAL_TICKS);
        reach_add_result(check->round, vip, REACH_ANSWERED);
    }
}

/* A probe without room counts as lost. */
static void send_router_echoes(struct self_check *check, int vip, bool adds_own_address)
{
    const struct addr *addr = context_vip_addr(check->round->context, vip);
    const struct node *self = reach_get_own_node(check->round);
    struct probe_request request = {.class = PROBE_CLASS_OWN,
                                    .timeout_ms = REACH_TIMEOUT_MS,
                                    .on_result = on_router_result,
                                    .ud = check,
                                    .tag = reach_make_tag(check->round, vip)};

    FOR_FIRST(router, self->neighbors, self->n_neighbors) {
        if ((neighbor_get_routed_families(router) & link_family_bit(addr->family)) == 0 ||
            router->at.addr.family != addr->family) {
            continue;
        }
        request.to.addr = router->at.addr;
        request.ifindex = netlink_index(check->round->context->netlink, router->dev);
        request.from = *addr;
        (void)probe_engine_send(check->round->engine, &request);
        request.class = PROBE_CLASS_HOSTS;
        request.from = (struct addr){};
        if (adds_own_address) {
            (void)probe_engine_send(check->round->engine, &request);
        }
    }
}

static void check_routed_vip(struct self_check *check, int vip)
{
    struct own_vip_state *state = &check->vips[vip];
    bool routers_ignore_echoes = state->n_unanswered > 1 && !state->has_own_reply;

    state->has_own_reply = false;
    if (routers_ignore_echoes || check->round->context->config->bgp.skips_echoes) {
        state->n_unanswered = 0;
        reach_add_result(check->round, vip, REACH_UNKNOWN);
        return;
    }
    reach_schedule_turn(check->round, vip, PROBE_CLASS_OWN, REACH_RETRY_TICKS);
    if (state->n_unanswered > REACH_MISSES_MIN) {
        reach_add_result(check->round, vip, REACH_NOT_PASSED);
    } else {
        state->n_unanswered++;
    }
    send_router_echoes(check, vip, state->n_unanswered > 1);
}

/* ---------------------------------------------------------------- The tick */

static void on_retry(void *ud, const struct addr *own, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct self_check *check = ud;
    int vip = table_vip_by_addr(check->round->context->table, own);

    if (outcome == ECHO_REPLY_BLOCKED && vip != SLOT_NONE) {
        check->vips[vip].dropped_reply_tick = check->round->tick;
    }
}

void self_check_poll(struct self_check *check)
{
    struct pollfd polled[] = {{.fd = check->sockets[0].fd, .events = POLLIN},
                              {.fd = check->sockets[1].fd, .events = POLLIN}};

    /* One poll() is cheaper than reading the two queues of each socket, which are usually empty. */
    if (poll(polled, countof(polled), 0) > 0) {
        FOR_ALL(socket, check->sockets) {
            echo_receive(socket, RETRIES_PER_TICK, on_retry, check);
        }
    }
}

void self_check_take_turn(struct self_check *check, int slot)
{
    const struct vip *vip = &check->round->context->table->vips[slot];

    reach_schedule_turn(check->round, slot, PROBE_CLASS_OWN, REACH_INTERVAL_TICKS);
    if (!vip_is_there(vip) || !context_host_has_vip(check->round->context, vip)) {
        return;
    }
    if (vip->settings.bgp) {
        check_routed_vip(check, slot);
    } else {
        check_vip_on_link(check, slot);
    }
}

void self_check_forget_vip(struct self_check *check, int slot)
{
    check->vips[slot] = (struct own_vip_state){};
}
