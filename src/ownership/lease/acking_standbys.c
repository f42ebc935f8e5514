/* Chooses the standbys that ack heartbeats before their promotion. See acking_standbys.h. */

#include "ownership/lease/acking_standbys.h"

#include "ownership/lease/lease_private.h"

/* Every node sends its heartbeats to each acking standby, so only the next voter and one reserve are chosen.
 */
#define CHOSEN_MAX 2

bool acking_standbys_is_eligible(const struct core *core, int node)
{
    const struct node *member = &core->table->nodes[node];

    if (!member->used || !member->listed || member->status != NODE_ADMITTED ||
        in_set(core->table->voters, node)) {
        return false;
    }
    return !member->removing && !member->draining && !member->leaving && member->wish != WISH_SPARE;
}

static bool does_promotion_raise_majority(const struct core *core)
{
    return __builtin_popcountll(core->table->voters) % 2 == 1;
}

static uint64_t find_standbys_of_only_voter(const struct core *core)
{
    uint64_t standbys = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (!in_set(core->table->voters, slot) && member->listed && member->wish != WISH_SPARE) {
            standbys |= 1ull << slot;
        }
    }
    return standbys;
}

static bool may_any_voter_be_replaced(const struct table *table)
{
    FOR_BITS(slot, table->voters) {
        const struct node *voter = &table->nodes[slot];
        if (voter->status != NODE_ADMITTED || voter->removing || voter->wish == WISH_SPARE) {
            return true;
        }
    }
    return false;
}

/* Adds members of `candidates` to `chosen` until it is full, and returns the result. */
static uint64_t fill_choice(uint64_t chosen, uint64_t candidates)
{
    FOR_BITS(slot, candidates) {
        if (__builtin_popcountll(chosen) < CHOSEN_MAX) {
            chosen |= 1ull << slot;
        }
    }
    return chosen;
}

/* Returns the standbys that the leader would promote first, if the table gives it a reason for a promotion.
 */
static uint64_t choose_next_voters(const struct core *core)
{
    const struct table *table = core->table;
    uint64_t eligible = 0;
    uint64_t requested = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (!acking_standbys_is_eligible(core, slot)) {
            continue;
        }
        eligible |= 1ull << slot;
        if (member->wish == WISH_VOTER) {
            requested |= 1ull << slot;
        }
    }
    bool may_grow =
        __builtin_popcountll(table->voters) < table->voting.count && __builtin_popcountll(eligible) > 1;
    if (requested == 0 && !may_grow && !may_any_voter_be_replaced(table)) {
        return 0;
    }
    return fill_choice(fill_choice(0, requested), eligible);
}

uint64_t acking_standbys_find(const struct core *core)
{
    if (!does_promotion_raise_majority(core)) {
        return 0;
    }
    if (__builtin_popcountll(core->table->voters) == 1) {
        return find_standbys_of_only_voter(core);
    }
    if (!RULE(L5_ACKS)) {
        return 0;
    }
    return choose_next_voters(core);
}

uint64_t acking_standbys_find_supporters(const struct core *core, time_ns now)
{
    uint64_t supporters = 0;

    FOR_BITS(standby, core->voter.acking_standbys) {
        time_ns sent = core->lease.acked[standby];
        if (sent != 0 && now < sent + core->lease.granted[standby]) {
            supporters |= 1ull << standby;
        }
    }
    return supporters;
}

bool acking_standbys_is_ack_missing(const struct core *core, int standby, time_ns now)
{
    if (!does_promotion_raise_majority(core) || !RULE(L5_ACKS)) {
        return false;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        const struct heartbeat *last = &core->hearing[slot].last;
        bool has_lease =
            member->status == NODE_ADMITTED && core_hears_node(core, slot, now) && last->lease_ms > 0;
        if (has_lease && !in_set(last->supporting_standbys, standby)) {
            return true;
        }
    }
    return false;
}
