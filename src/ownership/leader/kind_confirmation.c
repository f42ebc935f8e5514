/* Confirms the changes of the VIPs' kinds in the log (table/vip/kind_change.h). */

#include "ownership/leader/leader_private.h"
#include "ownership/standing/kind_changes.h"

bool kinds_propose_confirmation(struct core *core, struct actions *actions)
{
    const struct kind_changes *kinds = &core->table->kinds;
    struct kinds_command next = {.committed = kinds->last_grant, .observed = kinds->observed};

    if (kinds->observed < kinds->last_revocation &&
        (kind_changes_find_awaited_nodes(core, kinds->last_revocation) == 0 || !RULE(S4))) {
        next.observed = kinds->last_revocation;
    }
    if (next.committed == kinds->committed && next.observed == kinds->observed) {
        return false;
    }
    leader_command(core, COMMAND_KINDS)->kinds = next;
    leader_propose(core, actions);
    return true;
}
