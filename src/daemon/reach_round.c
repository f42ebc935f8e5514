/* What a round of questions has heard so far, and what it will tell. */

#include <net/if.h>
#include <string.h>

#include "base/loop.h"
#include "daemon/reach_private.h"
#include "daemon/return_route.h"
#include "io/net/neighbours.h"
#include "io/net/requester.h"
#include "table/lookup.h"

void reach_tell_of(struct reach_round *round, int vip, uint64_t moved, enum reach reach)
{
    if (round->n_told < LENGTH(round->told)) {
        round->told[round->n_told++] = (struct asked_vip){.moved = moved, .item = {.vip = (uint16_t)vip, .reach = (uint8_t)reach}};
    }
}

void reach_put_soon(struct reach_round *round, int vip, bool on)
{
    uint64_t bit = 1ull << (vip % 64);
    round->soon[vip / 64] = on ? round->soon[vip / 64] | bit : round->soon[vip / 64] & ~bit;
}

bool reach_hears(const struct reach_round *round, int link, int but, uint32_t ticks)
{
    for (int i = 0; i < NODES_MAX; i++) {
        if (i != but && round->heard[link][i] && round->tick - round->heard[link][i] <= ticks) {
            return true;
        }
    }
    return false;
}

bool reach_counts(struct reach_round *round, const struct question *question)
{
    uint32_t *heard = &round->heard[question->link][question->node];
    if (question->vip == SLOT_NONE || !round->states[question->vip].claimed) {
        *heard = round->tick;
        return true;
    }
    return *heard && round->tick - *heard <= FRESH_OWN;
}

void reach_claimed(struct daemon *d, int vip, const uint8_t mac[MAC_SIZE])
{
    if (d->reach) {
        d->reach->states[vip].claimed = !neighbour_watch_is_member(d, vip, mac);
    }
}

void reach_doubt(struct reach_round *round, const struct addr *silent)
{
    round->doubt = round->tick + EVERY + AGAIN;
    round->silent = *silent;
}

/* ----------------------------------------------------------------
 * Clients beyond the subnet get a VIP's answers by a gateway: whether that gets them.
 *
 * Happy path: the kernel has the gateway's hardware address, by its own questions. Failure modes: it asked in vain, again and again: the gateway is
 * silent, which may be so for all nodes; somebody wrote the address down, and the gateway says another one: what is sent there is lost. A gateway
 * that says nothing of itself is taken at that entry's word. */

#define SILENT_AFTER 6 /* looks, a second apart */
#define SAID_TICKS 50  /* for which it counts what the gateway said of itself */

struct look
{
    struct addr vip;
    struct next_hop hop;
    struct neighbour_entry entry;
};

static int look_at(void *arg)
{
    struct look *look = arg;
    int err = return_route_far(&look->vip, &look->hop);
    return err != 0 || look->hop.via.family == 0 ? err : neighbour_find((unsigned)look->hop.ifindex, &look->hop.via, &look->entry);
}

static struct far_gateway *find(struct reach_round *round, const struct next_hop *hop)
{
    for (int i = 0; i < FAR_GATEWAYS; i++) {
        struct far_gateway *gateway = &round->gateways[i];
        if (gateway->hop.ifindex == hop->ifindex && addr_equal(&gateway->hop.via, &hop->via)) {
            return gateway;
        }
    }
    struct far_gateway *gateway = &round->gateways[round->next_gateway++ % FAR_GATEWAYS];
    *gateway = (struct far_gateway){.hop = *hop};
    return gateway;
}

static void ask(struct reach_round *round, const struct next_hop *hop)
{
    const struct echo_tag nobody = {.number = 0}; /* whatever comes back: the kernel asks for the neighbour */
    (void)!echo_send(round->echo, &hop->via, NULL, &nobody);
}

/* What speaks against answers of this node's VIP to clients beyond its subnet, where there is a route. */
static enum reach reach_look_at_gateway(struct reach_round *round, const struct addr *vip)
{
    struct look look = {.vip = *vip};
    char dev[IF_NAMESIZE];
    int err = requester_ask(round->d->requester, look_at, &look, sizeof look);
    if (err != 0 || look.hop.via.family == 0) {
        return REACH_UNKNOWN;
    }
    struct far_gateway *gateway = find(round, &look.hop);
    switch (look.entry.is) {
    case NEIGHBOUR_KNOWN:
        gateway->fails = 0;
        break;
    case NEIGHBOUR_SOUGHT:
        gateway->fails = gateway->fails < SILENT_AFTER ? (uint8_t)(gateway->fails + 1) : SILENT_AFTER;
        ask(round, &look.hop);
        break;
    case NEIGHBOUR_NONE:
        ask(round, &look.hop);
        break;
    case NEIGHBOUR_FIXED:
        gateway->fails = 0;
        if (if_indextoname((unsigned)look.hop.ifindex, dev)) {
            probe_once(round->d->probe, dev, &look.hop.via, &(struct addr){0});
        }
        if (gateway->said && round->tick - gateway->said <= SAID_TICKS && memcmp(gateway->mac, look.entry.mac, MAC_SIZE) != 0) {
            return REACH_NO_GATEWAY;
        }
        break;
    }
    return gateway->fails == SILENT_AFTER ? REACH_GATEWAY_SILENT : REACH_UNKNOWN;
}

/* A node that has the address as its own answers by the interface with that subnet. */
static void note_node(struct reach_round *round, const struct addr *addr)
{
    const struct table *table = round->d->table;
    int self = table_node_by_id(table, round->d->self), link = self == SLOT_NONE ? SLOT_NONE : reach_link(table, self, addr);
    struct addr own;
    for (int i = 0; link != SLOT_NONE && i < NODES_MAX; i++) {
        if (i != self && table->nodes[i].used && node_address_beside(&table->nodes[i], addr, &own) && addr_equal(&own, addr)) {
            round->heard[link][i] = round->tick;
        }
    }
}

void reach_heard_of(struct daemon *d, const struct addr *addr, const uint8_t mac[MAC_SIZE])
{
    for (int i = 0; d->reach && i < FAR_GATEWAYS; i++) {
        struct far_gateway *gateway = &d->reach->gateways[i];
        if (addr_equal(&gateway->hop.via, addr)) {
            gateway->said = d->reach->tick;
            memcpy(gateway->mac, mac, MAC_SIZE);
        }
    }
    if (d->reach) {
        note_node(d->reach, addr);
    }
}

/* ----------------------------------------------------------------
 * What speaks against answers of VIPs that this node holds itself. */

/* What speaks against answers of this node by one of its interfaces, `on`: the same for all VIPs there that are in the subnet of `link`, by which
 * it asks others. */
static enum reach look_at_link(struct reach_round *round, int vip, int link, int on, int self)
{
    struct daemon *d = round->d;
    const struct node *node = &d->table->nodes[self];
    const struct addr *addr = &d->table->vips[vip].address.addr;
    struct own_link *own = &round->own[on][link][addr->family == 6];
    uint64_t askers = reach_askers(d->table, vip);
    struct addr to;
    if (own->at && round->tick - own->at < AGAIN) {
        return (enum reach)own->reach;
    }
    while (askers && !node_address_beside(&d->table->nodes[__builtin_ctzll(askers)], addr, &to)) {
        askers &= askers - 1;
    }
    if (!askers) {
        return REACH_UNKNOWN;
    }
    bool alone = !reach_hears(round, link, self, FRESH_OWN) && neighbour_watch_on(round->seen, link, UINT64_MAX) == HOST_GONE;
    own->at = round->tick;
    struct addr there;
    const char *dev = node->links[on].name;
    enum reach reach = !return_route_exists(addr, &to) || return_route_strays(d, node, addr, &to)                 ? REACH_NO_ROUTE
                       : !host_answers_arp(d, dev, addr, node_address_beside(node, addr, &there)) ? REACH_NO_ARP
                       : !host_accepts_packet(d, dev, &to, addr, true)                                   ? REACH_DROPPED
                       : alone                                                                   ? REACH_ALONE
                       : !return_route_leads_far(addr)                                                    ? REACH_NO_GATEWAY
                                                                                                 : reach_look_at_gateway(round, addr);
    own->reach = (uint8_t)reach;
    return (enum reach)own->reach;
}

bool reach_look_at_own(struct reach_round *round, int vip, int self)
{
    const struct vip *v = &round->d->table->vips[vip];
    struct state *state = &round->states[vip];
    int link = reach_link(round->d->table, self, &v->address.addr);
    const struct link *on = table_link_for(round->d->table, self, v);
    if (link == SLOT_NONE || !on || !netlink_has(round->d->netlink, &v->address.addr)) {
        return false;
    }
    bool mute = state->mute_at && round->tick - state->mute_at <= MUTE_FOR;
    enum reach reach = mute ? REACH_MUTE : look_at_link(round, vip, link, (int)(on - round->d->table->nodes[self].links), self);
    if (reach == REACH_UNKNOWN && state->own == 0) {
        return false;
    }
    state->own = reach == REACH_UNKNOWN ? (uint8_t)(state->own - 1) : TAKE_BACK;
    reach_tell_of(round, vip, v->moved, reach);
    return true;
}
