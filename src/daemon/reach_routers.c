/* Whether routers take the route to a VIP of this node. BGP does not tell the sender of a route that it was refused, so the owner sends its routers an echo
 * from the VIP: the answer comes back only by that route.
 *
 * Happy path: one of them answers. Failure modes: none does, so they are asked from the node's own address, too. If they answer that, again and again, they
 * do not pass the VIP; if not, they answer no echoes, and nothing is known. */

#include "daemon/reach_private.h"

#define OF_OWN_ADDRESS 0x4000u /* in the number of an echo, beside REACH_OF_ROUTER and the VIP's slot */
#define ROUTED 8               /* VIPs in one tick: routers limit what they answer themselves */
_Static_assert(VIPS_MAX <= OF_OWN_ADDRESS && OUT_MAX <= REACH_OF_ROUTER, "the number tells what an echo is about");

void reach_router_answers(struct reach_round *round, const struct echo_tag *tag)
{
    int vip = tag->number % VIPS_MAX;
    struct state *state = &round->states[vip];

    if (tag->token != round->secret + state->moved || state->fails == 0) {
        return; /* late, a stranger's, or that of another router */
    }
    if (tag->number & OF_OWN_ADDRESS) {
        state->compared = true;
        return;
    }
    state->fails = 0;
    state->compared = false;
    state->due = round->tick + EVERY;
    reach_put_soon(round, vip, false);
    reach_tell_of(round, vip, state->moved, REACH_ANSWERED);
}

/* from: of no family, for the node's own address. */
static void ask(struct reach_round *round, int vip, int self, const struct addr *from)
{
    const struct node *node = &round->d->table->nodes[self];
    const struct echo_tag tag = {.number = (uint16_t)(REACH_OF_ROUTER | (from->family ? 0 : OF_OWN_ADDRESS) | (unsigned)vip),
                                 .token = round->secret + round->states[vip].moved};

    for (const struct neighbor *router = node->neighbors; router < node->neighbors + node->n_neighbors; router++) {
        if (router->up && router->at.addr.family == round->d->table->vips[vip].address.addr.family) {
            const struct echo_way way = {.from = *from, .ifindex = netlink_index(round->d->netlink, router->dev)};
            (void)!echo_send(round->echo, &router->at.addr, &way, &tag); /* as if it were lost */
        }
    }
}

bool reach_ask_routers(struct reach_round *round, int vip, int self)
{
    const struct addr *addr = &round->d->table->vips[vip].address.addr;
    struct state *state = &round->states[vip];

    if (!netlink_has(round->d->netlink, addr)) {
        return false;
    }
    state->due = round->tick;
    reach_put_soon(round, vip, true);
    if (round->n_routed == ROUTED) {
        return false;
    }
    round->n_routed++;
    if (state->fails > 1 && !state->compared) {
        state->fails = 0;
        state->due += EVERY;
        reach_tell_of(round, vip, state->moved, REACH_UNKNOWN);
        return false;
    }
    if (state->fails > FALL) {
        reach_tell_of(round, vip, state->moved, REACH_NOT_PASSED);
    } else {
        state->fails++;
    }
    state->compared = false;
    state->due += AGAIN;
    ask(round, vip, self, addr);
    if (state->fails > 1) {
        ask(round, vip, self, &(struct addr){0});
    }
    return true;
}
