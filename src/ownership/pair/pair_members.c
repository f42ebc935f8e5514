/* Decides whether a cluster is a pair. See pair.h. */

#include "ownership/holder/holder_private.h"
#include "ownership/pair/pair.h"
#include "table/arbiter.h"

uint64_t pair_find_two_members(const struct core *core)
{
    uint64_t members = 0;

    FOR_MEMBERS_OF(slot, member, core) {
        if (member->removing) {
            return 0;
        }
        members |= 1ull << slot;
    }
    return __builtin_popcountll(members) == 2 ? members : 0;
}

static bool is_pair_without_witness(const struct core *core, uint64_t members)
{
    FOR_BITS(slot, members) {
        if (core->table->nodes[slot].witness) {
            return false;
        }
    }
    return __builtin_popcountll(members) == 2;
}

bool pair_needs_two_voters(const struct core *core)
{
    return is_pair_without_witness(core, pair_find_two_members(core));
}

bool pair_has_only_two_candidates(const struct core *core)
{
    uint64_t candidates = core->table->voters;

    if (!arbiter_is_named(&core->table->settings)) {
        return false;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        if (member->removing) {
            return false;
        }
        if (member->gen != 0 && member->wish != WISH_SPARE) {
            candidates |= 1ull << slot;
        }
    }
    return is_pair_without_witness(core, candidates);
}

bool pair_needs_terms(const struct core *core)
{
    const struct table *table = core->table;

    if (__builtin_popcountll(table->voters) != 2) {
        return false;
    }
    if (table->voters == pair_find_two_members(core)) {
        return true;
    }
    if (!RULE(P2_MEMBER)) {
        return false;
    }
    /* A further member does not end a pair before it votes. Its lease needs the acks of both voters, so the
     * promises of the node that takes over cover it. */
    return table->pair.number != 0 || arbiter_is_named(&table->settings);
}
