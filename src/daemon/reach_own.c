/* What speaks against answers of VIPs that this node holds itself. */

#include "daemon/reach_private.h"
#include "daemon/return_route.h"
#include "table/lookup.h"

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
