/* The leader takes the cluster to a newer format, once every node reads it.
 *
 * What the table says of a node is what its last report said. One that is admitted may run by now in another version than that,
 * so its heartbeat has to say the same. Who is not admitted holds nothing; should it come back in an older version, it is
 * told to be upgraded. */

#include "ownership/core_private.h"

static bool all_say(const struct core *core, uint32_t format, time_ns now)
{
    FOR_MEMBERS_OF(i, node, core) {
        if (node->status != NODE_ADMITTED || i == core->slot) {
            continue;
        }
        if (!core->hearing[i].heard || core_silent(core, i, now) || core->hearing[i].last.format < format) {
            return false;
        }
    }
    return true;
}

bool upgrade_step(struct core *core, time_ns now, struct actions *actions)
{
    int slot;
    uint32_t format = format_common(core->table, &slot);
    if (format <= core->table->format || format > FORMAT_LAST || !all_say(core, format, now)) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_FORMAT);
    command->upgrade.was = core->table->format;
    command->upgrade.format = format;
    leader_propose(core, actions);
    return true;
}
