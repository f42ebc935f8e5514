/* Commands that the leader proposes, one at a time. */

#include "ownership/core_private.h"

struct command *leader_command(struct core *core, enum command_type type)
{
    struct command *command = &core->lead.command;
    memset(command, 0, sizeof *command);
    command->type = type;
    command->at_ms = core->wall_ms;
    command->format = core->table->format;
    return command;
}

void leader_propose(struct core *core, struct actions *actions)
{
    core->lead.own = NEVER;
    core->lead.plan_dirty = core->lead.plan_dirty || core->lead.n_planned;
    core->lead.n_planned = 0;
    struct action *action = core_act(actions, ACT_PROPOSE, 0);
    action->propose.token = 0;
    action->propose.command = &core->lead.command;
}

/* L6: its barrier, and since then its own last decision, stand in the table. */
bool leader_ready(const struct core *core)
{
    return core->lead.role == RAFT_ROLE_LEADER && core->lead.barrier && core->table->applied >= core->lead.own;
}

bool core_is_leader(const struct core *core)
{
    return core->lead.role == RAFT_ROLE_LEADER && core->lead.barrier && core->table->applied >= core->lead.barrier &&
           core->table->cluster_id;
}
