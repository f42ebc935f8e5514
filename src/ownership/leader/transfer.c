/* Decides to which voters and how often the leader tries to transfer the leadership. Raft accepts no entry
 * during an attempt, so one that cannot succeed delays every change and every failover. */

#include "ownership/leader/leader_private.h"
#include "table/timing.h"

bool transfer_can_take_leadership(const struct core *core, int node, time_ns now)
{
    const struct node *member = &core->table->nodes[node];

    if (node == core->slot || !in_set(core->table->voters, node) || member->draining || member->leaving) {
        return false;
    }
    if (!core_hears_node(core, node, now) || core_peer_misses_majority(core, node)) {
        return false;
    }
    /* Raft transfers the leadership only to a voter that has the whole log on its disk. */
    return !disk_late(core, node, now) && !disk_cannot_write(core, node, now);
}

bool transfer_try(struct core *core, int node, time_ns now, struct actions *actions)
{
    time_ns due = MAX(core->lead.transfer_at, core->lead.transfer_retry_at);

    if (now < due) {
        core_deadline(actions, due);
        return false;
    }
    /* Raft gives an attempt up after one election timeout. The second timeout is left for entries. */
    core->lead.transfer_retry_at = now + 2 * (time_ns)timing_get_raft_election_ms(core->table) * MS;
    core->lead.transfer_at = now + core_suspect(core);
    core_deadline(actions, core->lead.transfer_retry_at);
    core_act(actions, ACT_TRANSFER, core->table->nodes[node].id);
    return true;
}
