/*
 * Decides whether a node counts as a voter and as a holder of VIPs, and which nodes would still count after
 * the failure of some others. See standing.h and docs/design/survival.md.
 */

#include "ownership/standing/standing.h"

#include "ownership/standing/contact.h"
#include "ownership/standing/impairments.h"
#include "ownership/standing/standing_private.h"

static bool is_majority(const struct core *core, uint64_t voters)
{
    return __builtin_popcountll(voters) >= majority_of(core->table->voters);
}

struct standing standing_get_impairments(const struct core *core, int node, time_ns now)
{
    struct standing standing = {.as_holder = conditions_find_bar(core, node, now)};

    if (condition_has_effect(standing.as_holder, EFFECT_BARS_VOTING)) {
        standing.as_voter = standing.as_holder;
    }
    return standing;
}

/* Returns the voters that could be the leader if only `voters` were left. If the current leader would keep
 * its majority, it is the only one. */
static uint64_t find_possible_leaders(const struct core *core, uint64_t voters)
{
    uint64_t leaders = 0;

    FOR_BITS(voter, voters) {
        if (is_majority(core, contact_find_reachable_voters(core, voter, voters))) {
            leaders |= 1ull << voter;
        }
    }
    if (core->lead.role == RAFT_ROLE_LEADER && in_set(leaders, core->slot)) {
        return 1ull << core->slot;
    }
    return leaders;
}

/* Returns whether `voters` is one node of a pair whose arbiter would let it take over. */
static bool can_take_over_alone(const struct core *core, uint64_t voters)
{
    return __builtin_popcountll(voters) == 1 && pair_get_peer(core) != SLOT_NONE &&
           pair_get_arbiter_kind(&core->table->pair) != ARBITER_NONE;
}

struct survivors standing_find_survivors(const struct core *core, uint64_t lost, time_ns now)
{
    struct survivors survivors = {0};
    uint64_t voters = 0;
    uint64_t holders = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (in_set(lost, slot)) {
            continue;
        }
        struct standing standing = standing_get_impairments(core, slot, now);
        if (standing.as_voter == CONDITION_NONE && in_set(core->table->voters, slot)) {
            voters |= 1ull << slot;
        }
        if (standing.as_holder == CONDITION_NONE) {
            holders |= 1ull << slot;
        }
    }
    FOR_BITS(voter, voters) {
        survivors.n_voters =
            MAX(survivors.n_voters, __builtin_popcountll(contact_find_reachable_voters(core, voter, voters)));
    }
    if (can_take_over_alone(core, voters)) {
        survivors.has_quorum = true;
        survivors.holders = holders & voters;
        return survivors;
    }
    uint64_t leaders = find_possible_leaders(core, voters);
    survivors.has_quorum = leaders != 0;
    FOR_BITS(slot, holders) {
        uint64_t in_contact = contact_find_reachable_voters(core, slot, voters);
        if (is_majority(core, in_contact) && (leaders & ~in_contact) == 0) {
            survivors.holders |= 1ull << slot;
        }
    }
    return survivors;
}

uint64_t standing_find_lost_nodes(const struct core *core, uint64_t lost, time_ns now)
{
    struct survivors survivors = standing_find_survivors(core, lost, now);

    /*
     * Without a majority no node could hold a VIP. Only `lost` is excluded then, so that the plan still
     * shows where the VIPs would be placed.
     */
    return survivors.has_quorum ? ~survivors.holders : lost;
}

uint64_t standing_get_reported_failures(const struct core *core, int node)
{
    const struct heartbeat *last = &core->hearing[node].last;

    if (node == core->slot) {
        return core->health.failing;
    }
    return last->checks == core->table->checks_index ? last->failing : 0;
}

bool standing_knows_that_owner_lacks_vip(const struct core *core, int vip, time_ns now)
{
    int8_t owner = core->table->vips[vip].owner;

    if (owner == SLOT_NONE || !standing_has_heard_node(core, owner) || core_silent(core, owner, now)) {
        return false;
    }
    return !state_held(core, vip, now);
}

bool standing_has_heard_node(const struct core *core, int node)
{
    return node == core->slot || core->hearing[node].heard != 0;
}
