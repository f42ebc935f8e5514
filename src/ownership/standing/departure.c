#include "ownership/standing/departure.h"

#include "ownership/pair/pair.h"
#include "ownership/standing/standing_private.h"
#include "table/arbiter.h"

/* A drain changes the voters only in a cluster with at most this many voters. A drained node still votes, and
 * may stay drained for days. In a larger cluster, fewer voters would mean that no failure is tolerated for
 * all that time, even after an absent voter has returned. */
#define DRAIN_VOTERS_MAX 2

static const struct departure_step NO_STEP = {.change = DEPARTURE_NO_CHANGE, .node = SLOT_NONE};

static int count_voters(const struct core *core)
{
    return __builtin_popcountll(core->table->voters);
}

/* Returns whether the daemon on `node` is shutting down. The table's flag `leaving` remains after a restart,
 * so the flag counts only while the process that set it is running. */
static bool is_node_shutting_down(const struct core *core, int node)
{
    const struct node *member = &core->table->nodes[node];

    if (node == core->slot) {
        return core->shutdown.has_begun;
    }
    return member->leaving && member->leaving_run == core->hearing[node].last.run;
}

bool departure_is_own_stop_recorded(const struct core *core)
{
    if (core->slot == SLOT_NONE) {
        return false;
    }
    const struct node *self = &core->table->nodes[core->slot];
    return self->leaving && self->leaving_run == core->run;
}

/* With an arbiter, a drained node of a pair keeps its vote, so that it can take over. The other node does not
 * depend on it, because it can take over too. Without an arbiter, the other node would lose its quorum when
 * the drained one is switched off, and a takeover by hand needs no vote. */
static bool does_drained_node_of_pair_vote(const struct table *table)
{
    /* The takeover terms in force may still name an arbiter that the setting has dropped. */
    return arbiter_is_named(&table->settings) || table->pair.arbiter[0] != '\0';
}

static bool does_drain_move_vote(const struct core *core)
{
    if (pair_needs_terms(core) && does_drained_node_of_pair_vote(core->table) && RULE(P2_DRAIN)) {
        return false;
    }
    return count_voters(core) <= DRAIN_VOTERS_MAX;
}

static bool is_node_stopping_or_drained(const struct core *core, int node, time_ns now)
{
    if (!core_hears_node(core, node, now)) {
        return false;
    }
    if (is_node_shutting_down(core, node)) {
        return true;
    }
    return core->table->nodes[node].draining && does_drain_move_vote(core);
}

/* Returns the nodes other than `departing` that are healthy and are not about to stop. */
static uint64_t find_staying_nodes(const struct core *core, int departing, time_ns now)
{
    uint64_t staying = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (slot == departing || member->status != NODE_ADMITTED || member->removing) {
            continue;
        }
        if (!core_hears_node(core, slot, now) || is_node_stopping_or_drained(core, slot, now)) {
            continue;
        }
        if (standing_get_impairments(core, slot, now).as_voter == CONDITION_NONE) {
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

static struct departure_step choose_standby_to_promote(const struct core *core, uint64_t staying)
{
    FOR_BITS(slot, staying & ~core->table->voters) {
        const struct node *member = &core->table->nodes[slot];
        if (member->listed && member->wish != WISH_SPARE) {
            return (struct departure_step){.change = DEPARTURE_PROMOTE, .node = slot};
        }
    }
    return NO_STEP;
}

/* Chooses the voter to demote for the stop of the node `departing`. Voters that send no heartbeats are
 * demoted first, because committing their demotion needs the ack of `departing`. */
static struct departure_step choose_voter_to_demote(const struct core *core, int departing, time_ns now)
{
    int chosen = departing;

    FOR_BITS(voter, core->table->voters) {
        if (!core_hears_node(core, voter, now) && core->table->nodes[voter].wish != WISH_VOTER) {
            chosen = voter;
        }
    }
    return (struct departure_step){.change = DEPARTURE_DEMOTE, .node = chosen};
}

/* Returns whether the nodes in `staying` would be a majority of the voters after all absent, stopping and
 * drained voters were demoted. A voter that was promoted by hand is never demoted. */
static bool can_demotions_preserve_majority(const struct core *core, int departing, uint64_t staying,
                                            time_ns now)
{
    uint64_t remaining = 0;

    FOR_BITS(voter, core->table->voters) {
        bool goes = voter == departing || !core_hears_node(core, voter, now) ||
                    is_node_stopping_or_drained(core, voter, now);
        if (!goes || core->table->nodes[voter].wish == WISH_VOTER) {
            remaining |= 1ull << voter;
        }
    }
    return __builtin_popcountll(remaining & staying) >= majority_of(remaining);
}

bool departure_pair_keeps_its_voter(const struct core *core)
{
    const struct settings *settings = &core->table->settings;

    return settings->pair_has_one_voter && !arbiter_is_named(settings) && pair_needs_two_voters(core);
}

/* Returns the next promotion or demotion that lets the cluster keep its majority when the node `departing`
 * stops. A voter that was promoted by hand is never demoted. */
static struct departure_step plan_next_voter_change(const struct core *core, int departing, time_ns now)
{
    uint64_t voters = core->table->voters;

    if (!RULE(PLANNED_STOP) || !in_set(voters, departing) ||
        core->table->nodes[departing].wish == WISH_VOTER) {
        return NO_STEP;
    }
    if (departure_pair_keeps_its_voter(core)) {
        return NO_STEP;
    }
    uint64_t staying = find_staying_nodes(core, departing, now);
    if (__builtin_popcountll(staying & voters) >= majority_of(voters) ||
        !has_node_that_may_hold_vips(core, staying)) {
        return NO_STEP;
    }
    if ((staying & voters) == 0) {
        return count_voters(core) == 1 ? choose_standby_to_promote(core, staying) : NO_STEP;
    }
    return can_demotions_preserve_majority(core, departing, staying, now)
               ? choose_voter_to_demote(core, departing, now)
               : NO_STEP;
}

/* Returns whether the other voters that send heartbeats, except `changed_node`, have applied the table's
 * latest change. Such a voter knows of the planned stop, and waits for the change of the voters before it
 * exits. Heartbeats alone are not enough: a voter that has just exited seems alive for a while, and a change
 * that needs its ack would never commit. */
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
        bool is_in_table = member->leaving ||
                           member->draining; /* The leader's own stop counts only once the table has it. */
        if (!is_in_table || !is_node_stopping_or_drained(core, voter, now)) {
            continue;
        }
        struct departure_step step = plan_next_voter_change(core, voter, now);
        if (step.change != DEPARTURE_NO_CHANGE && have_other_voters_applied_table(core, step.node, now)) {
            return step;
        }
    }
    return NO_STEP;
}

bool departure_is_pending(const struct core *core, int node, time_ns now)
{
    return is_node_stopping_or_drained(core, node, now) &&
           plan_next_voter_change(core, node, now).change != DEPARTURE_NO_CHANGE;
}

bool departure_is_any_pending(const struct core *core, time_ns now)
{
    FOR_BITS(voter, core->table->voters) {
        if (departure_is_pending(core, voter, now)) {
            return true;
        }
    }
    return false;
}

bool departure_can_hand_over_vote(const struct core *core, int node, time_ns now)
{
    return count_voters(core) <= DRAIN_VOTERS_MAX &&
           plan_next_voter_change(core, node, now).change != DEPARTURE_NO_CHANGE;
}

bool departure_awaits_acks_of(const struct core *core, int node, time_ns now)
{
    if (!in_set(core->voter.acking_standbys, node) || count_voters(core) != 1) {
        return false;
    }
    time_ns age_max = core_suspect(core) + pace_get_extra_time(core, node);
    bool acks_this_node = core->lease.acked[node] != 0 && now - core->lease.acked[node] < age_max;
    bool has_own_lease = core->hearing[node].last.lease_ms > 0;
    return !acks_this_node || !has_own_lease;
}
