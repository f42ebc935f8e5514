/* Determines from the nodes' heartbeats which of them can exchange messages. */

#include "ownership/standing/contact.h"

#include "ownership/standing/standing_private.h"

/*
 * Returns the nodes that `node` reports as unreachable: it receives nothing from them, or has no connection
 * to them.
 */
static uint64_t get_unreachable_nodes(const struct core *core, int node)
{
    if (node == core->slot) {
        return core->beat.missing | core->replies.unreachable;
    }
    return core->hearing[node].last.missing | core->hearing[node].last.unreachable;
}

bool contact_exists(const struct core *core, int a, int b)
{
    return a == b ||
           (!in_set(get_unreachable_nodes(core, a), b) && !in_set(get_unreachable_nodes(core, b), a));
}

uint64_t contact_find_reachable_voters(const struct core *core, int node, uint64_t voters)
{
    uint64_t in_contact = 0;

    FOR_BITS(voter, voters) {
        if (contact_exists(core, node, voter)) {
            in_contact |= 1ull << voter;
        }
    }
    return in_contact;
}
