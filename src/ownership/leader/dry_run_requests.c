/* The leader requests dry runs of attach programs, and defers the moves that wait for them. See
 * holder/dry_run.c. */

#include "ownership/leader/leader_private.h"
#include "table/vip/provider.h"

/* Adds a step to the next proposal. One proposal is about one node, and the next plan finds the others. */
static void queue_step(struct core *core, int slot, int node, enum dry_run_step step)
{
    uint32_t n = core->dry_run_requests.n_next_steps;
    const struct conflict_item item = {
        .vip = (uint16_t)slot, .moved = core->table->vips[slot].moved, .dry_run = step};

    if (n == CONFLICTS_MAX || (n > 0 && core->dry_run_requests.next_node != node)) {
        return;
    }
    if (provider_is_dry_run_step_valid(core->table, node, &item)) {
        core->dry_run_requests.next_node = node;
        core->dry_run_requests.next_steps[n] = item;
        core->dry_run_requests.n_next_steps++;
    }
}

uint32_t dry_run_defer_moves(struct core *core, uint32_t n)
{
    uint32_t n_left = plan_defer_moves_for_dry_runs(core->table, &core->lead.scratch, core->lead.moves, n);

    core->dry_run_requests.defers_moves = n_left < n;
    core->dry_run_requests.n_next_steps = 0;
    FOR_VIPS(slot, vip, core->table) {
        int8_t wanted = core->lead.scratch.target[slot];
        int requested = provider_get_dry_run_node(vip);

        if (wanted != SLOT_NONE) {
            queue_step(core, slot, wanted, DRY_RUN_REQUESTED);
        } else if (requested != SLOT_NONE) {
            queue_step(core, slot, requested, DRY_RUN_CANCELLED);
        }
    }
    return n_left;
}

bool dry_run_propose_steps(struct core *core, struct actions *actions)
{
    if (core->dry_run_requests.n_next_steps == 0) {
        return false;
    }
    struct command *command = leader_command(core, COMMAND_CONFLICT);
    command->conflict.node = (int8_t)core->dry_run_requests.next_node;
    command->conflict.id = core->table->nodes[core->dry_run_requests.next_node].id;
    command->conflict.items = core->dry_run_requests.next_steps;
    command->conflict.n_items = core->dry_run_requests.n_next_steps;
    leader_propose(core, actions);
    core->dry_run_requests.n_next_steps = 0;
    core->due.plan = true;
    return true;
}
