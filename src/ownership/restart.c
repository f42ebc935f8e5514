/* Announced restarts: a daemon that is about to be restarted reports that in its last heartbeats.
 *
 * The other nodes then wait longer before they count it as silent, so that its VIPs do not move. Neither the lease nor
 * the promises become longer: this only delays a fence, and cannot lead to two holders. */

#include "ownership/core_private.h"

#define RESTART_GRACE (2000 * MS) /* If no new daemon starts, this is how long the node's VIPs are unheld. */

void core_announce_restart(struct core *core, time_ns now)
{
    core->restart_announced = now;
    core->agent.beat_now = true;
}

void core_cancel_restart(struct core *core)
{
    core->restart_announced = 0;
    core->agent.beat_now = true;
}

bool core_restart_is_known(const struct core *core, time_ns now)
{
    if (!core_is_leased(core, now)) {
        return true; /* No ack is to be expected. */
    }
    int leader = table_node_by_id(core->table, core->lead.leader);
    if (leader != SLOT_NONE && core->agent.acked[leader] < core->restart_announced) {
        return false;
    }
    return core->agent.supported >= core->restart_announced;
}

void restart_note_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat, time_ns now)
{
    struct hearing *hearing = &core->hearing[node];

    if (heartbeat->restarts) {
        hearing->restart_until = now + RESTART_GRACE;
    } else if (heartbeat->lease_ms > 0) {
        hearing->restart_until = 0;
    }
}

time_ns restart_grace(const struct core *core, int node)
{
    const struct hearing *hearing = &core->hearing[node];

    return hearing->restart_until > hearing->heard ? hearing->restart_until - hearing->heard : 0;
}
