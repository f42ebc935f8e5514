/* Reads the results of other nodes' checks from their heartbeats, which arrive even without a quorum. */

#include "ownership/view/view_private.h"

bool core_check_passes_elsewhere(const struct core *core, int check, time_ns now)
{
    FOR_NODES(node, core->table) {
        const struct hearing *hearing = &core->hearing[node];

        if (node == core->slot || hearing->heard == 0 || core_silent(core, node, now)) {
            continue;
        }
        if (hearing->last.checks == core->table->checks_index && has_bit(hearing->last.passing, check)) {
            return true;
        }
    }
    return false;
}
