#include "daemon/reach/self_check.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/vip/host.h"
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
#define ROUTED_VIPS_PER_TICK 8 /* This is limited because routers rate-limit their replies. */
/*
 * This bit marks an echo that is sent to a router from the node's own address, not from the VIP. The rest of
 * the sequence number is ECHO_TO_ROUTER and the VIP's slot.
 */
#define ECHO_FROM_OWN_ADDRESS 0x4000u

_Static_assert(VIPS_MAX <= ECHO_FROM_OWN_ADDRESS, "a VIP's slot fits below the flags of the sequence number");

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
    const struct context *context;
    struct reach_round *round;
    const struct reach_neighbours *neighbours;
    struct conflict_detector *conflict;
    uint64_t token_secret;
    unsigned n_routed_in_tick;
    struct gateway_state gateways[GATEWAYS_TRACKED];
    unsigned next_gateway;
    struct cached_result cache[LINK_NAMES_MAX][CACHED_SUBNETS_PER_LINK][2];
    struct own_vip_state vips[VIPS_MAX];
};

struct self_check *self_check_new(const struct context *context, struct reach_round *round,
                                  const struct reach_neighbours *neighbours,
                                  struct conflict_detector *conflict)
{
    struct self_check *check = daemon_alloc(sizeof *check);

    check->context = context;
    check->round = round;
    check->neighbours = neighbours;
    check->conflict = conflict;
    check->token_secret = daemon_random();
    return check;
}

void self_check_free(struct self_check *check)
{
    free(check);
}

void self_check_begin_tick(struct self_check *check)
{
    check->n_routed_in_tick = 0;
}

void self_check_forget_vip(struct self_check *check, int vip)
{
    check->vips[vip] = (struct own_vip_state){0};
}

void self_check_record_dropped_reply(struct self_check *check, int vip)
{
    check->vips[vip].dropped_reply_tick = reach_round_get_current_tick(check->round);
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

void self_check_record_gateway_mac(struct self_check *check, const struct addr *addr,
                                   const uint8_t mac[MAC_SIZE])
{
    FOR_ALL(gateway, check->gateways) {
        if (addr_equal(&gateway->hop.via, addr)) {
            gateway->mac_tick = reach_round_get_current_tick(check->round);
            memcpy(gateway->mac, mac, MAC_SIZE);
        }
    }
}

static enum reach check_unresolved_gateway(struct self_check *check, const struct gateway_state *gateway)
{
    reach_round_resolve_neighbour(check->round, &gateway->hop.via);
    return gateway->n_failures == GATEWAY_FAILURES_MAX ? REACH_GATEWAY_SILENT : REACH_UNKNOWN;
}

/*
 * Compares the gateway's static neighbour entry with the MAC address in the gateway's ARP or ND replies.
 * Returns REACH_NO_GATEWAY if they differ, and REACH_UNKNOWN if they match or there is no recent reply.
 */
static enum reach check_static_gateway_entry(struct self_check *check, const struct gateway_state *gateway,
                                             const uint8_t static_mac[MAC_SIZE])
{
    const char *dev = mirror_name(netlink_mirror(check->context->netlink), gateway->hop.ifindex);

    conflict_solicit(check->conflict, dev, &gateway->hop.via, &(struct addr){0});
    if (reach_round_is_tick_recent(check->round, gateway->mac_tick, GATEWAY_MAC_VALID_TICKS) &&
        memcmp(gateway->mac, static_mac, MAC_SIZE) != 0) {
        return REACH_NO_GATEWAY;
    }
    return REACH_UNKNOWN;
}

/* Returns the fault of the VIP's gateway, or REACH_UNKNOWN if none is found. */
static enum reach find_gateway_fault(struct self_check *check, const struct addr *vip)
{
    struct gateway_lookup lookup = {.packet = {.from = *vip, .to = *host_get_sample_remote_address(vip)}};

    int err = requester_run_request(check->context->requester, look_up_gateway, &lookup, sizeof lookup);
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

static bool is_alone_on_link(const struct self_check *check, int link)
{
    int self = reach_round_get_own_node_slot(check->round);

    return !reach_neighbours_any_node_replied(check->neighbours, link, self, OWN_PROOF_TICKS) &&
           reach_neighbours_find_any_host(check->neighbours, link, UINT64_MAX) == HOST_ABSENT;
}

/* Returns why a VIP on the interface `dev` cannot reply to `prober`, or REACH_UNKNOWN if no fault is found.
 */
static enum reach find_reply_fault(struct self_check *check, const struct addr *vip,
                                   const struct addr *prober, const char *dev, int probe_link)
{
    const struct context *context = check->context;
    const struct node *self = reach_round_get_own_node(check->round);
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
    if (is_alone_on_link(check, probe_link)) {
        return REACH_ALONE;
    }
    if (!host_has_route(vip, host_get_sample_remote_address(vip))) {
        return REACH_NO_GATEWAY;
    }
    return find_gateway_fault(check, vip);
}

/* Calls find_reply_fault() at most once in PROBE_TIMEOUT_TICKS for each interface, subnet and family. */
static enum reach find_reply_fault_cached(struct self_check *check, int vip, int probe_link,
                                          const struct link *carrier)
{
    const struct addr *addr = context_vip_addr(check->context, vip);
    int position = (int)(carrier - reach_round_get_own_node(check->round)->links);
    unsigned ifindex = reach_neighbours_get_ifindex(check->neighbours, position);
    struct cached_result *cached =
        &check->cache[position][probe_link % CACHED_SUBNETS_PER_LINK][addr->family == 6];
    struct addr prober;

    if (cached->ifindex == ifindex && cached->probe_link == probe_link &&
        reach_round_is_tick_recent(check->round, cached->tick, PROBE_TIMEOUT_TICKS - 1)) {
        return (enum reach)cached->result;
    }
    if (!find_prober_address(check->context->table, vip, &prober)) {
        return REACH_UNKNOWN;
    }
    enum reach result = find_reply_fault(check, addr, &prober, carrier->name, probe_link);
    *cached = (struct cached_result){.tick = reach_round_get_current_tick(check->round),
                                     .ifindex = ifindex,
                                     .probe_link = (int16_t)probe_link,
                                     .result = (uint8_t)result};
    return result;
}

static bool check_vip_on_link(struct self_check *check, int vip)
{
    const struct table *table = check->context->table;
    struct own_vip_state *state = &check->vips[vip];
    int self = reach_round_get_own_node_slot(check->round);
    int probe_link = reach_find_probe_interface(table, self, &table->vips[vip].address.addr);
    const struct link *carrier = table_link_for(table, self, &table->vips[vip]);

    if (probe_link == SLOT_NONE || !carrier) {
        return false;
    }
    enum reach result = REACH_MUTE;
    if (!reach_round_is_tick_recent(check->round, state->dropped_reply_tick, DROPPED_REPLY_VALID_TICKS)) {
        result = find_reply_fault_cached(check, vip, probe_link, carrier);
    }
    if (result != REACH_UNKNOWN) {
        state->n_clears_to_send = CLEAR_REPEATS;
    } else if (state->n_clears_to_send > 0) {
        state->n_clears_to_send--;
    } else {
        return false;
    }
    reach_round_add_result(check->round, vip, result);
    return true;
}

/* ---------------------------------------------------------------- A routed VIP
 *
 * BGP does not tell the sender of a route that it was rejected. So the owner sends its routers an ICMP echo
 * with the VIP as source address, and a reply can only return by that route. If none returns, the owner also
 * sends echoes from its own address. A router that replies only to the latter does not route the VIP. If a
 * router replies to neither, nothing is known about it.
 */

static uint64_t make_router_token(const struct self_check *check, int vip)
{
    return check->token_secret + reach_round_get_vip_move_index(check->round, vip);
}

void self_check_handle_router_reply(struct self_check *check, const struct addr *router,
                                    const struct echo_tag *tag)
{
    int vip = tag->number % VIPS_MAX;
    struct own_vip_state *state = &check->vips[vip];

    if (tag->token != make_router_token(check, vip) || state->n_unanswered == 0) {
        return; /* The reply is late or forged, or another router has replied already. */
    }
    state->has_own_reply = (tag->number & ECHO_FROM_OWN_ADDRESS) != 0;
    reach_round_log_probe(check->round, vip, router, state->has_own_reply ? "icmp" : "icmp-from-vip",
                          "reply");
    if (!state->has_own_reply) {
        state->n_unanswered = 0;
        reach_round_schedule_probe(check->round, vip, PROBE_INTERVAL_TICKS, false);
        reach_round_add_result(check->round, vip, REACH_ANSWERED);
    }
}

static void send_router_echoes(struct self_check *check, int vip, bool is_from_own_address)
{
    const struct addr *addr = context_vip_addr(check->context, vip);
    const struct node *self = reach_round_get_own_node(check->round);
    unsigned flags = is_from_own_address ? ECHO_TO_ROUTER | ECHO_FROM_OWN_ADDRESS : ECHO_TO_ROUTER;
    const struct echo_tag tag = {.number = (uint16_t)(flags | (unsigned)vip),
                                 .token = make_router_token(check, vip)};

    FOR_FIRST(router, self->neighbors, self->n_neighbors) {
        if ((neighbor_get_routed_families(router) & link_family_bit(addr->family)) == 0 ||
            router->at.addr.family != addr->family) {
            continue;
        }
        const struct echo_source source = {.from = is_from_own_address ? (struct addr){0} : *addr,
                                           .ifindex = netlink_index(check->context->netlink, router->dev)};
        int err = reach_round_send_echo(check->round, &router->at.addr, &source, &tag);
        /* An echo that cannot be sent counts as lost. */
        reach_round_log_probe(check->round, vip, &router->at.addr,
                              is_from_own_address ? "icmp" : "icmp-from-vip",
                              err == 0 ? "sent" : "cannot-send");
    }
}

static bool check_routed_vip(struct self_check *check, int vip)
{
    struct own_vip_state *state = &check->vips[vip];

    if (check->context->config->bgp.skips_echoes) {
        reach_round_schedule_probe(check->round, vip, PROBE_INTERVAL_TICKS, true);
        reach_round_add_result(check->round, vip, REACH_UNKNOWN);
        return false;
    }
    if (check->n_routed_in_tick == ROUTED_VIPS_PER_TICK) {
        reach_round_schedule_probe(check->round, vip, 0, true);
        return false;
    }
    check->n_routed_in_tick++;

    bool routers_ignore_echoes = state->n_unanswered > 1 && !state->has_own_reply;
    state->has_own_reply = false;
    if (routers_ignore_echoes) {
        state->n_unanswered = 0;
        reach_round_schedule_probe(check->round, vip, PROBE_INTERVAL_TICKS, true);
        reach_round_add_result(check->round, vip, REACH_UNKNOWN);
        return false;
    }
    reach_round_schedule_probe(check->round, vip, PROBE_TIMEOUT_TICKS, true);
    if (state->n_unanswered > PROBE_TIMEOUTS_MAX) {
        reach_round_add_result(check->round, vip, REACH_NOT_PASSED);
    } else {
        state->n_unanswered++;
    }
    send_router_echoes(check, vip, false);
    if (state->n_unanswered > 1) {
        send_router_echoes(check, vip, true);
    }
    return true;
}

bool self_check_test_vip_can_reply(struct self_check *check, int vip)
{
    const struct vip *entry = &check->context->table->vips[vip];

    if (!context_host_has_vip(check->context, entry)) {
        return false;
    }
    if (entry->settings.bgp) {
        return check_routed_vip(check, vip);
    }
    return check_vip_on_link(check, vip);
}
