/* Decides whether a cluster is a pair. See pair.h. */

#include "ownership/holder/holder_private.h"
#include "ownership/pair/pair.h"

uint64_t pair_find_two_members(const struct core *core)
{
    uint64_t members = 0;

    if (core->table->format < PAIR_FORMAT) {
        return 0;
    }
    FOR_MEMBERS_OF(slot, member, core) {
        if (member->removing) {
            return 0;
        }
        members |= 1ull << slot;
    }
    return __builtin_popcountll(members) == 2 ? members : 0;
}

bool pair_needs_two_voters(const struct core *core)
{
    uint64_t members = pair_find_two_members(core);

    FOR_BITS(slot, members) {
        if (core->table->nodes[slot].witness) {
            return false;
        }
    }
    return members != 0;
}
