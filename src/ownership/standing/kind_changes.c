/* Determines which nodes may still serve a VIP as a stateless one. See kind_changes.h. */

#include "ownership/standing/kind_changes.h"

#include "ownership/standing/standing_private.h"

/* Both indexes count: `applied` is lowered by a takeover, and the last heartbeat may be from a new process
 * that has not caught up. */
static uint64_t get_applied_index(const struct core *core, int node)
{
    const struct hearing *hearing = &core->hearing[node];

    return MIN(hearing->applied, hearing->last.applied);
}

uint64_t kind_changes_find_awaited_nodes(const struct core *core, uint64_t index)
{
    uint64_t awaited = 0;

    FOR_EACH_NODE(slot, node, core->table) {
        /* A log that has the addition of a later node also has the revocation. */
        if (node->witness || node->added > index) {
            continue;
        }
        if (get_applied_index(core, slot) < index || core->hearing[slot].last.has_unleased_address) {
            awaited |= UINT64_C(1) << slot;
        }
    }
    return awaited;
}

bool kind_changes_is_unaware_of_removal(const struct core *core, int node)
{
    const struct node *member = &core->table->nodes[node];
    const struct heartbeat *last = &core->hearing[node].last;
    bool has_ever_run = member->gen != 0 || member->n_links > 0;

    if (member->witness || !has_ever_run) {
        return false;
    }
    if (member->removal_index == 0 || get_applied_index(core, node) < member->removal_index) {
        return true;
    }
    return last->link_holdings != 0 || last->n_held != 0;
}
