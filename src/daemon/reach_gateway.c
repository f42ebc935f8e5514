/* Clients beyond the subnet get a VIP's answers by a gateway: whether that gets them.
 *
 * Happy path: the kernel has the gateway's hardware address, by its own questions. Failure modes: it asked in vain, again and again: the gateway is
 * silent, which may be so for all nodes; somebody wrote the address down, and the gateway says another one: what is sent there is lost. A gateway
 * that says nothing of itself is taken at that entry's word. */

#include <net/if.h>
#include <string.h>

#include "daemon/reach_private.h"
#include "daemon/return_route.h"
#include "io/net/requester.h"
#include "io/net/neighbours.h"
#include "table/lookup.h"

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
    (void)!echo_send(round->echo, &hop->via, &nobody);
}

enum reach reach_look_at_gateway(struct reach_round *round, const struct addr *vip)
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
