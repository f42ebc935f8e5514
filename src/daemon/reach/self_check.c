/* What speaks against answers of VIPs that this node holds itself. */

#include "daemon/reach/round.h"

/* ----------------------------------------------------------------
 * Clients beyond the subnet get a VIP's answers by a gateway: whether that gets them.
 *
 * Happy path: the kernel has the gateway's hardware address, by its own questions. Failure modes: it asked in vain, again and again: the gateway is
 * silent, which may be so for all nodes; somebody wrote the address down, and the gateway says another one: what is sent there is lost. A gateway
 * that says nothing of itself is taken at that entry's word. */

#define SILENT_AFTER 6 /* looks, a second apart */
#define SAID_TICKS 50  /* for which it counts what the gateway said of itself */

struct egress
{
    struct route_packet packet;
    struct neighbour gateway;
};

static int find_egress(void *arg)
{
    struct egress *egress = arg;
    const struct next_hop *hop = &egress->packet.hop;
    int err = route_follow(&egress->packet);

    return err || hop->via.family == 0 ? err : neighbour_find((unsigned)hop->ifindex, &hop->via, &egress->gateway);
}

static struct far_gateway *gateway_of(struct reach_round *round, const struct next_hop *hop)
{
    FOR_ALL(gateway, round->gateways) {
        if (gateway->hop.ifindex == hop->ifindex && addr_equal(&gateway->hop.via, &hop->via)) {
            return gateway;
        }
    }
    struct far_gateway *gateway = &round->gateways[round->next_gateway++ % FAR_GATEWAYS];
    *gateway = (struct far_gateway){.hop = *hop};
    return gateway;
}

static enum reach look_at_gateway(struct reach_round *round, const struct addr *vip)
{
    struct daemon *d = round->d;
    struct egress egress = {.packet = {.from = *vip, .to = *host_far_from(vip)}};
    const struct next_hop *hop = &egress.packet.hop;

    if (requester_ask(d->requester, find_egress, &egress, sizeof egress) || hop->via.family == 0) {
        return REACH_UNKNOWN;
    }
    struct far_gateway *gateway = gateway_of(round, hop);
    if (egress.gateway.is < NEIGHBOUR_KNOWN) {
        gateway->fails = (uint8_t)MIN(gateway->fails + (egress.gateway.is == NEIGHBOUR_SOUGHT), SILENT_AFTER);
        (void)reach_echo(round, &hop->via, NULL, NULL);
        return gateway->fails == SILENT_AFTER ? REACH_GATEWAY_SILENT : REACH_UNKNOWN;
    }
    gateway->fails = 0;
    if (egress.gateway.is == NEIGHBOUR_KNOWN) {
        return REACH_UNKNOWN;
    }
    probe_once(d->probe, mirror_name(netlink_mirror(d->netlink), hop->ifindex), &hop->via, &(struct addr){0});
    return gateway->said && round->tick - gateway->said <= SAID_TICKS && memcmp(gateway->mac, egress.gateway.mac, MAC_SIZE) != 0 ? REACH_NO_GATEWAY : REACH_UNKNOWN;
}

/* ---------------------------------------------------------------- a VIP on a link */

/* What speaks against answers of this node by one of its interfaces, `on`: the same for all VIPs there that are in the subnet of `link`, by which
 * it asks others. */
static enum reach look_at_link(struct reach_round *round, int vip, int link, const struct link *on)
{
    struct daemon *d = round->d;
    const struct addr *addr = vip_addr(d, vip);
    struct own_link *own = &round->heard[on - round->node->links].own[link % OWN_CACHE_SLOTS][addr->family == 6];
    uint64_t askers = reach_askers(d->table, vip);
    struct addr to, beside;

    if (own->at && own->link == link && round->tick - own->at < AGAIN) {
        return (enum reach)own->reach;
    }
    while (askers && !node_address_beside(&d->table->nodes[__builtin_ctzll(askers)], addr, &to)) {
        askers &= askers - 1;
    }
    if (!askers) {
        return REACH_UNKNOWN;
    }
    bool alone = !heard_node(round, link, round->self, FRESH_OWN) && heard_anybody(round, link, UINT64_MAX) == HOST_GONE;
    enum reach reach = !host_has_route(addr, &to) || host_route_strays(d, round->node, addr, &to)               ? REACH_NO_ROUTE
                       : !host_answers_arp(d, on->name, addr, node_address_beside(round->node, addr, &beside)) ? REACH_NO_ARP
                       : !host_accepts_packet(d, on->name, &to, addr, true)                                    ? REACH_DROPPED
                       : alone                                                                                 ? REACH_ALONE
                       : !host_has_route(addr, host_far_from(addr))                                            ? REACH_NO_GATEWAY
                                                                                                               : look_at_gateway(round, addr);
    *own = (struct own_link){.at = round->tick, .link = (int16_t)link, .reach = (uint8_t)reach};
    return reach;
}

/* ----------------------------------------------------------------
 * Whether routers take the route to a routed VIP. BGP does not tell the sender of a route that it was refused, so the owner sends its routers an echo
 * from the VIP: the answer comes back only by that route.
 *
 * Happy path: one of them answers. Failure modes: none does, so they are asked from the node's own address, too. If they answer that, again and again, they
 * do not pass the VIP; if not, they answer no echoes, and nothing is known. */

#define OF_OWN_ADDRESS 0x4000u /* in the number of an echo, beside REACH_OF_ROUTER and the VIP's slot */
#define ROUTED 8               /* VIPs in one tick: routers limit what they answer themselves */

_Static_assert(VIPS_MAX <= OF_OWN_ADDRESS && OUT_MAX + LINK_PROBES_MAX <= REACH_OF_ROUTER, "the number tells what an echo is about");

void reach_router_answers(struct reach_round *round, const struct echo_tag *tag)
{
    int vip = tag->number % VIPS_MAX;
    struct state *state = &round->states[vip];

    if (tag->token != round->secret + state->moved || state->fails == 0) {
        return; /* late, a stranger's, or that of another router */
    }
    state->compared = tag->number & OF_OWN_ADDRESS;
    if (!state->compared) {
        state->fails = 0;
        reach_plan(round, vip, EVERY, false);
        reach_tell_of(round, vip, REACH_ANSWERED);
    }
}

static bool ask_routers(struct reach_round *round, int vip)
{
    const struct addr *addr = &round->d->table->vips[vip].address.addr;
    struct state *state = &round->states[vip];
    bool has_turn = round->n_routed < ROUTED, in_vain = state->fails > 1 && !state->compared;

    reach_plan(round, vip, !has_turn ? 0 : in_vain ? EVERY : AGAIN, true);
    if (!has_turn) {
        return false;
    }
    round->n_routed++;
    if (in_vain || state->fails > FALL) {
        reach_tell_of(round, vip, in_vain ? REACH_UNKNOWN : REACH_NOT_PASSED);
    }
    state->fails = in_vain ? 0 : (uint8_t)MIN(state->fails + 1, FALL + 1);
    state->compared = false;
    for (unsigned own = 0; !in_vain && own <= (state->fails > 1); own++) {
        const struct echo_tag tag = {.number = (uint16_t)(REACH_OF_ROUTER | own * OF_OWN_ADDRESS | (unsigned)vip), .token = round->secret + state->moved};
        FOR_FIRST(router, round->node->neighbors, round->node->n_neighbors) {
            const struct echo_source source = {.from = own ? (struct addr){0} : *addr, .ifindex = netlink_index(round->d->netlink, router->dev)};
            if (router->up && router->at.addr.family == addr->family) {
                (void)reach_echo(round, &router->at.addr, &source, &tag); /* as if it were lost */
            }
        }
    }
    return !in_vain;
}

/* ---------------------------------------------------------------- either */

bool reach_look_at_own(struct reach_round *round, int vip)
{
    const struct table *table = round->d->table;
    const struct vip *v = &table->vips[vip];
    struct state *state = &round->states[vip];
    int link = reach_link(table, round->self, &v->address.addr);
    const struct link *on = table_link_for(table, round->self, v);
    bool is_here = netlink_has(round->d->netlink, &v->address.addr);

    if (!is_here || v->settings.bgp || link == SLOT_NONE || !on) {
        return is_here && v->settings.bgp && ask_routers(round, vip);
    }
    enum reach reach = state->mute_at && round->tick - state->mute_at <= MUTE_FOR ? REACH_MUTE : look_at_link(round, vip, link, on);
    if (reach == REACH_UNKNOWN && state->own == 0) {
        return false;
    }
    state->own = reach == REACH_UNKNOWN ? (uint8_t)(state->own - 1) : TAKE_BACK;
    reach_tell_of(round, vip, reach);
    return true;
}
