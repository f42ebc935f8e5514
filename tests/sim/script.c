/* Functions for the scripted modes of the simulator, which cause one event at a time instead of running
 * random faults and clients. */

#include "sim.h"

static struct
{
    uint64_t request_at;
    struct command command;
    struct vip_spec spec;
} state;

void script_reset_state(void)
{
    state.request_at = 0;
}

void script_send_command(const struct sim_node *leader, const struct command *command, struct chance *chance)
{
    struct sim_node *node = &world.nodes[leader->slot];
    struct event event = {.type = EV_REQUEST,
                          .request = {.token = UINT64_MAX, .command = &state.command, .force = true}};

    if (world.now < state.request_at || consensus_last_index(node->consensus) > node->table->applied) {
        return;
    }
    state.request_at = world.now + 50 * MS;
    state.command = *command;
    state.command.request = chance_next(chance) | 1;
    node_event(node, &event);
    node_wake(node, world.now);
}

void script_add_vip(const struct sim_node *leader, int address, uint64_t nodes, struct chance *chance)
{
    state.spec = (struct vip_spec){
        .address = {address_of(address), 24},
        .settings = {.enabled = true, .pinned = SLOT_NONE, .no_reset = true, .nodes = nodes},
    };
    snprintf(state.spec.name, sizeof state.spec.name, "v%d", address);
    struct command command = {
        .type = COMMAND_VIP_ADD, .who = "sim", .vip_add = {.n_vips = 1, .vips = &state.spec}};
    script_send_command(leader, &command, chance);
}

int script_find_holder(int address)
{
    for (int i = 0; i < world.n; i++) {
        if (kernel_holds(&world.nodes[i], address)) {
            return i;
        }
    }
    return -1;
}
