/*
 * The mode --restarts: nodes keep announcing restarts. A node that announces a restart gets a longer lease,
 * so the random faults coincide with such leases.
 */

#include "ownership/holder/roll_call.h"
#include "sim.h"

/*
 * Some pauses between restart announcements last up to this long, so that one change of the lease times can
 * complete before the next one begins.
 */
#define PAUSE_MAX_UNITS 150
#define ANNOUNCEMENT_MAX_UNITS 4

static struct chance chance;

void restarts_start_mode(void)
{
    chance = (struct chance){world.seed * 139 + 3};
    world_at(world.now + world.unit, TIMER_RESTART, -1);
}

static bool is_daemon_running(const struct sim_node *node)
{
    return node->alive && node->phase == STARTED && !node->stopping;
}

/*
 * Ends the period in which the node announces its restart. Most daemons then exit, and some of those come
 * back too late to keep their lease. The other daemons cancel the restart.
 */
static void exit_or_cancel_announced_restart(struct sim_node *node)
{
    if (!is_daemon_running(node)) {
        return;
    }
    if (world.calm || chance_permille(&chance, 300)) {
        core_cancel_restart(node->core);
        return;
    }
    world_say(node->slot, "ends for its restart");
    node->kernel.inherited_lease_end = roll_call_get_inheritable_lease(node->core);
    node_crash(node);
    faults_restart(node, chance_below(&chance, 3000 * MS));
}

void restarts_handle_timer(int host)
{
    if (host >= 0) {
        exit_or_cancel_announced_restart(&world.nodes[host]);
        return;
    }
    if (world.calm) {
        return;
    }
    struct sim_node *node = &world.nodes[chance_below(&chance, (uint64_t)world.n)];
    if (is_daemon_running(node)) {
        world_say(node->slot, "announces its restart");
        core_announce_restart(node->core, clock_own(node));
        world_at(world.now + chance_below(&chance, ANNOUNCEMENT_MAX_UNITS * world.unit), TIMER_RESTART,
                 node->slot);
    }
    uint64_t pause_max = chance_permille(&chance, 200) ? PAUSE_MAX_UNITS : ANNOUNCEMENT_MAX_UNITS * 2;
    world_at(world.now + chance_below(&chance, pause_max * world.unit), TIMER_RESTART, -1);
}
