/* Builds and proposes the commands that the leader decides on by itself, one at a time. */

#include <string.h>

#include "ownership/leader/leader_private.h"

/* Initialises the leader's single command buffer. Returns the command, which the caller fills in and
 * passes on with leader_propose(). */
struct command *leader_command(struct core *core, enum command_type type)
{
    struct command *command = &core->lead.command;
    memset(command, 0, sizeof *command);
    command->type = type;
    command->at_ms = core->wall_ms;
    command->format = core->table->format;
    return command;
}

/*
 * Proposes the command that leader_command() has prepared. Planned VIP moves that have not been proposed yet
 * are discarded, and will be computed again.
 */
void leader_propose(struct core *core, struct actions *actions)
{
    core->lead.own = NEVER;
    if (core->lead.n_planned > 0) {
        core->due.plan = true;
    }
    core->lead.n_planned = 0;
    struct action *action = core_act(actions, ACT_PROPOSE, 0);
    action->propose.token = 0;
    action->propose.command = &core->lead.command;
}

/* Returns whether this node leads, and has applied both its Raft barrier and its own last proposal (rule
 * L6 in docs/reference/safety.md). */
bool leader_ready(const struct core *core)
{
    return core->lead.role == RAFT_ROLE_LEADER && core->lead.barrier &&
           core->table->applied >= core->lead.own;
}
