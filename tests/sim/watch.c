/* The echoes by which a node watches the kernels of owners: the daemon's timer, and both packet fences. */

#include "sim.h"

#define SEEDS_PER_DROPPING_NETWORK 7

void watch_set_owners(struct sim_node *node, uint64_t owners)
{
    world_say(node->slot, "watches the slots %jx", (uintmax_t)owners);
    echo_schedule_set_owners(&node->watch.schedule, owners, clock_own(node));
}

uint64_t watch_get_due_time(const struct sim_node *node)
{
    return node->watch.schedule.owners != 0 ? node->watch.schedule.due_at : UINT64_MAX;
}

/* The owner's daemon takes no part, so it may be stalled or dead. */
static bool is_reflected(const struct sim_node *owner, uint64_t token)
{
    return owner->kernel.fence && owner->kernel.echo_token == token &&
           clock_own(owner) < owner->kernel.lease_end;
}

static void send_request(struct sim_node *node, int slot)
{
    int host = members_host(node->table->nodes[slot].id);

    if (host < 0 || world.seed % SEEDS_PER_DROPPING_NETWORK == 0 ||
        !is_reflected(&world.nodes[host], core_node_run(node->core, slot))) {
        return;
    }
    uint64_t reply_at = net_time_round_trip(node->slot, host);
    if (reply_at != 0 && (node->watch.reply_at[slot] == 0 || reply_at < node->watch.reply_at[slot])) {
        node->watch.reply_at[slot] = reply_at;
    }
}

static uint64_t take_replies(struct sim_node *node)
{
    uint64_t replied = 0;

    FOR_BITS(slot, node->watch.schedule.owners) {
        if (node->watch.reply_at[slot] != 0 && node->watch.reply_at[slot] <= world.now) {
            node->watch.reply_at[slot] = 0;
            replied |= UINT64_C(1) << slot;
        }
    }
    return replied;
}

bool watch_run_due_timer(struct sim_node *node)
{
    struct echo_schedule *schedule = &node->watch.schedule;
    uint64_t replying = schedule->replying;

    if (clock_own(node) < watch_get_due_time(node)) {
        return false;
    }
    uint64_t asked = echo_schedule_step(schedule, take_replies(node), clock_own(node));
    FOR_BITS(slot, asked) {
        send_request(node, slot);
    }
    if (schedule->replying != replying) {
        world_say(node->slot, "gets replies from the slots %jx", (uintmax_t)schedule->replying);
        node_event(node, &(struct event){.type = EV_WATCH, .replying = schedule->replying});
    }
    return true;
}
