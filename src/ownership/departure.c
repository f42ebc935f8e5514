#include "ownership/departure.h"

#include "ownership/core_private.h"

/* The first data format whose versions all wait for the change of the voters before they exit. */
#define DEPARTURE_FORMAT 6

/* A drained node still votes, and may stay drained for days. With more voters than this, a drain therefore
 * changes none: it would give up the tolerance of a failure that the cluster has again as soon as an absent
 * voter returns. */
#define DRAIN_VOTERS_MAX 2

static const struct departure_step NO_STEP = {.change = DEPARTURE_NO_CHANGE, .node = SLOT_NONE};

static int count_voters(const struct core *core)
{
    return __builtin_popcountll(core->table->voters);
}

/* The table's flag outlasts the process that has set it, so it counts only while that process runs. */
static bool is_stopping(const struct core *core, int node)
{
    const struct node *member = &core->table->nodes[node];

    if (node == core->slot) {
        return core->agent.shutdown;
    }
    return member->leaving && member->leaving_run == core->hearing[node].last.run;
}

static bool is_departing(const struct core *core, int node, time_ns now)
{
    if (!core_hears_node(core, node, now)) {
        return false;
    }
    if (is_stopping(core, node)) {
        return true;
    }
    return core->table->nodes[node].draining && count_voters(core) <= DRAIN_VOTERS_MAX;
}

/* Returns the nodes other than `departing` that are healthy and are not about to stop. */
static uint64_t find_staying_nodes(const struct core *core, int departing, time_ns now)
{
    uint64_t staying = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (slot == departing || member->status != NODE_ADMITTED || member->removing) {
            continue;
        }
        if (!core_hears_node(core, slot, now) || is_departing(core, slot, now)) {
            continue;
        }
        if (standing_get_impairments(core, slot, now).as_voter == IMPAIRMENT_NONE) {
            staying |= 1ull << slot;
        }
    }
    return staying;
}

static bool has_node_that_may_hold_vips(const struct core *core, uint64_t nodes)
{
    FOR_BITS(slot, nodes) {
        if (!core->table->nodes[slot].witness && !core->table->nodes[slot].draining) {
            return true;
        }
    }
    return false;
}

static struct departure_step promote_standby(const struct core *core, uint64_t staying)
{
    FOR_BITS(slot, staying & ~core->table->voters) {
        const struct node *member = &core->table->nodes[slot];
        if (member->listed && member->wish != WISH_SPARE) {
            return (struct departure_step){.change = DEPARTURE_PROMOTE, .node = slot};
        }
    }
    return NO_STEP;
}

/* Absent voters go first, because the majority that commits their demotion needs the departing voter. */
static struct departure_step demote_voter(const struct core *core, int departing, time_ns now)
{
    int chosen = departing;

    FOR_BITS(voter, core->table->voters) {
        if (!core_hears_node(core, voter, now) && core->table->nodes[voter].wish != WISH_VOTER) {
            chosen = voter;
        }
    }
    return (struct departure_step){.change = DEPARTURE_DEMOTE, .node = chosen};
}

/* Returns whether demoting every voter that may be demoted would leave a majority of staying nodes. */
static bool can_shrink_to_majority(const struct core *core, int departing, uint64_t staying, time_ns now)
{
    uint64_t remaining = 0;

    FOR_BITS(voter, core->table->voters) {
        bool goes =
            voter == departing || !core_hears_node(core, voter, now) || is_departing(core, voter, now);
        if (!goes || core->table->nodes[voter].wish == WISH_VOTER) {
            remaining |= 1ull << voter;
        }
    }
    return __builtin_popcountll(remaining & staying) >= majority_of(remaining);
}

/* Returns the next change that lets the majority survive the stop of the node `departing`. A voter that was
 * promoted by hand is never demoted. */
static struct departure_step plan_step(const struct core *core, int departing, time_ns now)
{
    uint64_t voters = core->table->voters;

    if (!RULE(PLANNED_STOP) || core->table->format < DEPARTURE_FORMAT || !in_set(voters, departing) ||
        core->table->nodes[departing].wish == WISH_VOTER) {
        return NO_STEP;
    }
    uint64_t staying = find_staying_nodes(core, departing, now);
    if (__builtin_popcountll(staying & voters) >= majority_of(voters) ||
        !has_node_that_may_hold_vips(core, staying)) {
        return NO_STEP;
    }
    if ((staying & voters) == 0) {
        return count_voters(core) == 1 ? promote_standby(core, staying) : NO_STEP;
    }
    return can_shrink_to_majority(core, departing, staying, now) ? demote_voter(core, departing, now)
                                                                 : NO_STEP;
}

/* A voter that has just exited still counts as heard for a while, and a change that needs its ack could never
 * commit. A voter that has applied the latest change of the table knows of the departure, and waits for it.
 */
static bool have_other_voters_applied_table(const struct core *core, int changed_node, time_ns now)
{
    FOR_BITS(voter, core->table->voters) {
        if (voter != core->slot && voter != changed_node && core_hears_node(core, voter, now) &&
            core->hearing[voter].applied < core->table->changed) {
            return false;
        }
    }
    return true;
}

struct departure_step departure_get_next_step(const struct core *core, time_ns now)
{
    FOR_BITS(voter, core->table->voters) {
        const struct node *member = &core->table->nodes[voter];
        bool is_in_table =
            member->leaving || member->draining; /* The leader knows of its own stop earlier. */
        if (!is_in_table || !is_departing(core, voter, now)) {
            continue;
        }
        struct departure_step step = plan_step(core, voter, now);
        if (step.change != DEPARTURE_NO_CHANGE && have_other_voters_applied_table(core, step.node, now)) {
            return step;
        }
    }
    return NO_STEP;
}

bool departure_is_pending(const struct core *core, int node, time_ns now)
{
    return is_departing(core, node, now) && plan_step(core, node, now).change != DEPARTURE_NO_CHANGE;
}

bool departure_can_hand_over_vote(const struct core *core, int node, time_ns now)
{
    return count_voters(core) <= DRAIN_VOTERS_MAX && plan_step(core, node, now).change != DEPARTURE_NO_CHANGE;
}

uint64_t departure_get_acking_standbys(const struct core *core)
{
    uint64_t standbys = 0;

    if (core->table->format < DEPARTURE_FORMAT || count_voters(core) != 1) {
        return 0;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        if (!in_set(core->table->voters, slot) && member->listed && member->wish != WISH_SPARE) {
            standbys |= 1ull << slot;
        }
    }
    return standbys;
}

bool departure_awaits_acks_of(const struct core *core, int node, time_ns now)
{
    if (!in_set(departure_get_acking_standbys(core), node)) {
        return false;
    }
    bool acks_this_node = core->agent.acked[node] != 0 && now - core->agent.acked[node] < core_suspect(core);
    bool has_own_lease = core->hearing[node].last.lease_ms > 0;
    return !acks_this_node || !has_own_lease;
}
