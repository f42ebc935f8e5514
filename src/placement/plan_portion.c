/* Which moves of a plan go first, where there are too many for one entry of the log.
 *
 * A node tells that it has let go of what an entry took from it when all of that is gone from its kernel (N3). Of thousands of VIPs the
 * first would be held by nobody until the last is removed. So what a living node holds goes in portions. What nobody holds,
 * or a node that is out, goes at once: it has been waited for long enough.
 *
 * What belongs together is not torn: a group; and a VIP together with those that make way for it where it must be apart from them. */

#include <string.h>

#include "placement/plan_private.h"

#define RANKS 5
#define PASSES_MAX 16 /* one that makes way for one that makes way ...: more than that, and all go at once */

enum /* of a VIP that moves, in scratch->aux */
{
    LATER = 1,
    NOW,
};

struct portion
{
    const struct table *table;
    struct plan_scratch *scratch;
    const struct move *moves;
    uint32_t n;
    uint32_t members[GROUPS_MAX]; /* of each group, that move */
    bool taken[GROUPS_MAX];
};

/* In which order: whose service is out, what somebody waits for at a terminal, what is to be free, what merely evens out. */
static int rank(const struct portion *portion, const struct move *move)
{
    int owner = portion->table->vips[move->vip].owner;

    if (owner == SLOT_NONE || portion->table->nodes[owner].status != NODE_ADMITTED) {
        return 0;
    }
    switch (move->reason) {
    case REASON_HEALTH:
        return 1;
    case REASON_MANUAL:
        return 2;
    case REASON_REBALANCE:
        return 4;
    case REASON_NEW:
    case REASON_CRASH:
    case REASON_DRAIN:
    case REASON_DISABLED:
    case REASON_DELETED:
    case REASON_PREFER:
    case REASON_RETURN:
        break;
    }
    return 3;
}

/* With its group; returns how many that are. */
static uint32_t take(struct portion *portion, int vip)
{
    int group = portion->table->vips[vip].group;

    portion->scratch->aux[vip] = NOW;
    if (group == SLOT_NONE) {
        return 1;
    }
    if (portion->taken[group]) {
        return 0;
    }
    portion->taken[group] = true;
    return portion->members[group];
}

/* Takes those that make way for the VIP, which moves now, or the VIP itself if it makes way for one; whether there was any. */
static bool take_apart(struct portion *portion, int vip)
{
    const struct plan_scratch *scratch = portion->scratch;
    const struct vip *at = &portion->table->vips[vip];
    bool any = false;

    for (int i = 0; i < at->settings.n_apart; i++) {
        int other = at->settings.apart[i];
        int leaves = scratch->aux[vip] == NOW ? other : vip, comes = leaves == vip ? other : vip;

        if (scratch->aux[leaves] == LATER && scratch->aux[comes] == NOW &&
            scratch->target[comes] == portion->table->vips[leaves].owner) {
            (void)take(portion, leaves);
            any = true;
        }
    }
    return any;
}

static bool take_what_belongs(struct portion *portion)
{
    bool any = false;

    FOR_FIRST(move, portion->moves, portion->n) {
        int vip = move->vip, group = portion->table->vips[vip].group;

        if (portion->scratch->aux[vip] == LATER && group != SLOT_NONE && portion->taken[group]) {
            portion->scratch->aux[vip] = NOW;
            any = true;
        }
        any |= take_apart(portion, vip);
    }
    return any;
}

static void begin(struct portion *portion)
{
    memset(portion->scratch->aux, 0, (size_t)portion->table->vips_end * sizeof portion->scratch->aux[0]);
    FOR_FIRST(move, portion->moves, portion->n) {
        int group = portion->table->vips[move->vip].group;

        portion->scratch->aux[move->vip] = LATER;
        portion->scratch->target[move->vip] = move->to;
        if (group != SLOT_NONE) {
            portion->members[group]++;
        }
    }
}

/* Parts the moves into those that go now and the others, which stay in their order. */
static uint32_t part(const struct portion *portion, struct move *moves, uint32_t *left, struct move *ret_now)
{
    uint32_t now = 0;

    *left = 0;
    FOR_FIRST(move, moves, portion->n) {
        if (portion->scratch->aux[move->vip] == NOW) {
            ret_now[now++] = *move;
        } else {
            moves[(*left)++] = *move;
        }
    }
    return now;
}

uint32_t plan_portion(const struct table *table, struct plan_scratch *scratch, struct move *moves, uint32_t *n,
                      uint32_t most, struct move *ret_now)
{
    struct portion portion = {.table = table, .scratch = scratch, .moves = moves, .n = *n};
    uint32_t taken = 0;
    int passes = 0;

    begin(&portion);
    for (int turn = 0; turn < RANKS; turn++) {
        for (uint32_t i = 0; i < *n && (turn == 0 || taken < most); i++) {
            if (scratch->aux[moves[i].vip] == LATER && rank(&portion, &moves[i]) == turn) {
                uint32_t more = take(&portion, moves[i].vip);

                taken += turn == 0 ? 0 : more;
            }
        }
    }
    while (take_what_belongs(&portion)) {
        passes++;
        if (passes == PASSES_MAX) {
            FOR_FIRST(move, moves, *n) {
                scratch->aux[move->vip] = NOW;
            }
        }
    }
    return part(&portion, moves, n, ret_now);
}
