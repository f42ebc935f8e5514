/* The leader ends the long leases that a leader of an earlier version has granted. See table/stored/long_lease.h. */

#include "ownership/leader/leader_private.h"

/* Returns whether all members have applied the withdrawal of long leases. A node in the state NODE_CLEARED is
 * ignored: it has no lease, and gets none before it has applied the withdrawal. */
static bool have_all_applied_long_lease_withdrawal(const struct core *core)
{
    FOR_MEMBERS_OF(node, member, core) {
        if (member->status != NODE_CLEARED && core->hearing[node].applied < core->table->long_lease.index) {
            return false;
        }
    }
    return true;
}

bool long_lease_propose_next_phase(struct core *core, struct actions *actions)
{
    enum long_lease_phase phase = core->table->long_lease.phase;

    if (phase == LONG_LEASE_NONE) {
        return false;
    }
    if (phase == LONG_LEASE_WITHDRAWN && !have_all_applied_long_lease_withdrawal(core)) {
        return false;
    }
    leader_command(core, COMMAND_LONG_LEASE)->long_lease.index = core->table->long_lease.index;
    leader_propose(core, actions);
    return true;
}
