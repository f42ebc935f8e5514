/* Returns a cluster to three voters while only two of its nodes are in service. See
 * docs/design/membership.md, "Back to three voters". */

#include "ownership/leader/leader_private.h"
#include "ownership/lease/acking_standbys.h"
#include "ownership/pair/pair.h"
#include "ownership/standing/departure.h"

/* Returns whether the member could be a voter, but is absent or drained. */
static bool is_out_of_service(const struct core *core, int node)
{
    const struct node *member = &core->table->nodes[node];

    if (in_set(core->table->voters, node) || !member->listed || member->removing ||
        member->wish == WISH_SPARE) {
        return false;
    }
    /* A member that has not been admitted in this epoch has never started, or may be in another branch. */
    return member->gen > core->table->epoch.index && !acking_standbys_is_eligible(core, node);
}

static bool do_all_voters_stay(const struct core *core, time_ns now)
{
    FOR_BITS(slot, core->table->voters) {
        const struct node *voter = &core->table->nodes[slot];
        if (voter->status != NODE_ADMITTED || voter->leaving || !core_hears_node(core, slot, now)) {
            return false;
        }
    }
    return !departure_is_any_pending(core, now);
}

int third_voter_choose(const struct core *core, time_ns now)
{
    const struct table *table = core->table;
    int chosen = SLOT_NONE;

    if (__builtin_popcountll(table->voters) > 2 || !RULE(L5_THIRD)) {
        return SLOT_NONE;
    }
    /* A pair's terms give it a failover that three voters with one of them absent do not have. */
    if (pair_needs_terms(core) || !do_all_voters_stay(core, now)) {
        return SLOT_NONE;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        if (!is_out_of_service(core, slot)) {
            continue;
        }
        if (core_hears_node(core, slot, now)) {
            return slot;
        }
        if (chosen == SLOT_NONE || member->fence > table->nodes[chosen].fence) {
            chosen = slot; /* The node that left last is the most likely to return. */
        }
    }
    return chosen;
}
