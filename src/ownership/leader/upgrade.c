/*
 * The leader upgrades the cluster to a newer data format as soon as every node can read that format.
 *
 * The table records which formats each node supported when it last reported them. An admitted node, which
 * may hold VIPs, may have been restarted with another version since then, so its heartbeat has to confirm
 * the format. A node that is not admitted holds no VIP; if it returns with an older version, it is rejected
 * and needs an upgrade.
 */

#include "ownership/leader/leader_private.h"
#include "table/upgrade.h"

/* Returns whether every other admitted node is sending heartbeats which report that it reads `format`. */
static bool heartbeats_confirm_format(const struct core *core, uint32_t format, time_ns now)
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

/* Proposes the newest format that all nodes read, if the cluster uses an older one. Returns whether it
 * proposed a command. */
bool upgrade_propose_format(struct core *core, time_ns now, struct actions *actions)
{
    if (format_is_newest(core->table)) {
        return false; /* This is the usual case, and format_common() would visit every node's slot. */
    }
    int slot;
    uint32_t format = format_common(core->table, &slot);
    if (format <= core->table->format || format > FORMAT_LAST ||
        !heartbeats_confirm_format(core, format, now)) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_FORMAT);
    command->upgrade.was = core->table->format;
    command->upgrade.format = format;
    leader_propose(core, actions);
    return true;
}
