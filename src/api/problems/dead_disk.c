/* Advises on a hanging disk without which the cluster can commit nothing. */

#include "api/problems/dead_disk.h"

#include "api/problems/pair.h"
#include "ownership/standing/standing.h"

#define LISTED_NODES_MAX 8

/* Returns a running node with a working disk that can hold VIPs, or SLOT_NONE. */
static int find_survivor(const struct api_call *call, uint64_t lost)
{
    FOR_EACH_NODE(slot, node, call->table) {
        if (!has_bit(lost, slot) && !node->witness && core_disk_late_ms(call->core, slot, call->now) == 0) {
            return slot;
        }
    }
    return SLOT_NONE;
}

void api_advise_on_dead_disk(const struct api_call *call, int node, struct finding *finding)
{
    uint64_t dead_disks = core_find_blocking_disks(call->core, call->now);

    if (!has_bit(dead_disks, node)) {
        return;
    }
    finding->effect = "no change and no failover is possible, because the quorum needs this disk";

    uint64_t lost = dead_disks | call->daemon->unconnected;
    int survivor = find_survivor(call, lost);
    if (survivor == SLOT_NONE) {
        return;
    }
    uint64_t failing = standing_get_reported_failures(call->core, survivor) & call->table->required &
                       ~call->table->roles & ~standing_get_reported_failures(call->core, node);
    if (failing != 0) {
        finding->advice = api_format(
            call,
            "Repair the disk, and leave this host on: %s cannot replace it, because check %s fails there.",
            call->table->nodes[survivor].name, call->table->checks[__builtin_ctzll(failing)].spec.name);
        return;
    }
    const char *names = api_join_node_names(call, lost, LISTED_NODES_MAX);
    finding->advice =
        api_format(call,
                   "Repair the disk%s. Otherwise switch off %s, and take over. That loses the "
                   "changes which no other node has stored.",
                   call->daemon->unconnected != 0 ? ", or start the nodes that are down" : "", names);
    finding->command =
        api_format(call, "%s  # on %s, only after switching off %s", api_format_takeover_command(call, lost),
                   call->table->nodes[survivor].name, names);
}
