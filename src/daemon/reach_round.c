/* What a round of questions has heard so far, and what it will tell. */

#include "daemon/reach_private.h"

void reach_tell_of(struct reach_round *round, int vip, uint64_t moved, enum reach reach)
{
    if (round->n_told < sizeof round->told / sizeof round->told[0]) {
        round->told[round->n_told++] = (struct asked_vip){.moved = moved, .item = {.vip = (uint16_t)vip, .reach = (uint8_t)reach}};
    }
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
