/* Refuses a change that would move a VIP to a node which fails a port that does not fail now. */

#include "api/cluster/explain.h"
#include "api/review/rules.h"
#include "placement/plan.h"
#include "table/vip/port_moves.h"

/* Returns the set of nodes that the command drains. */
static uint64_t get_drained_nodes(const struct command *command)
{
    if (command->type == COMMAND_DRAIN && command->drain.on) {
        return 1ull << command->drain.node;
    }
    return command->type == COMMAND_NODE_REMOVE ? 1ull << command->node_remove.node : 0;
}

static bool may_change_placement(const struct command *command)
{
    return command->type == COMMAND_VIP_SET || command->type == COMMAND_VIP_ADD ||
           command->type == COMMAND_GROUP_SET || command->type == COMMAND_APPLY;
}

/* Fills `ret` with the set of VIPs that are about to move even without the change. */
static void find_moving_vips(const struct api_call *call, uint64_t ret[VIPS_MAX / 64])
{
    const struct plan_input input = api_make_plan_input(call->view);
    uint32_t n_moves = plan_moves(&input, &call->scratch->plan, call->scratch->moves, VIPS_MAX);

    FOR_FIRST(move, call->scratch->moves, n_moves) {
        bitset_assign(ret, move->vip, true);
    }
}

static bool object_to_harm(struct review *review, const struct table *table, struct port_harm harm)
{
    const char *name = table->vips[harm.port->vip].name;
    const struct objection objection = {
        .level = OBJECTION_REFUSES,
        .cause = ERROR_UNSAFE,
        .section = "vips",
        .name = name,
        .hint = api_format(review->call, "vipctl vip show %s lists the ports; --force moves it anyway", name),
    };
    char failure[256];

    return review_object(review, &objection, "this would move %s to node %s, but %s", name,
                         table->nodes[harm.node].name,
                         port_moves_describe_failure(table, harm.port, harm.node, failure, sizeof failure));
}

bool review_readiness(struct review *review)
{
    const struct api_call *call = review->call;
    uint64_t drained = get_drained_nodes(review->command);
    uint64_t moving[VIPS_MAX / 64] = {};

    if (review->is_forced || (drained == 0 && !may_change_placement(review->command)) ||
        !plan_has_failing_ports(review->table)) {
        return true;
    }
    struct plan_input input = api_make_plan_input(call->view);
    input.drained = drained;
    input.table = drained != 0 ? review->table : review_get_result(review);
    if (input.table == nullptr) {
        return true;
    }
    find_moving_vips(call, moving);
    uint32_t n_moves = plan_moves(&input, &call->scratch->plan, call->scratch->moves, VIPS_MAX);
    FOR_FIRST(move, call->scratch->moves, n_moves) {
        const struct port_harm harm = plan_find_port_harm(input.table, move);

        if (harm.port != nullptr && !bitset_test(moving, move->vip)) {
            return object_to_harm(review, input.table, harm);
        }
    }
    return true;
}
