/* Applies the labels and conditions of Nodes to the members. See nodes.h. */

#include "kubernetes/decide/nodes.h"

#include "kubernetes/decide/endpoints.h"
#include "kubernetes/support/memory.h"

static uint64_t find_named_members(const struct planner *planner, const struct pool *pool)
{
    uint64_t members = 0;

    FOR_JSON(name, pool->nodes) {
        members |= endpoints_get_member_bit(planner, json_string_value(name));
    }
    return json_array_size(pool->nodes) > 0 ? members : ALL_MEMBERS;
}

static uint64_t find_selected_members(const struct kube_node *const nodes[NODES_MAX], const struct pool *pool)
{
    uint64_t members = 0;

    if (json_object_size(pool->node_selector) == 0) {
        return ALL_MEMBERS;
    }
    for (int member = 0; member < NODES_MAX; member++) {
        if (nodes[member] != NULL && node_matches_selector(nodes[member], pool->node_selector)) {
            members |= UINT64_C(1) << member;
        }
    }
    return members;
}

void nodes_index(struct planner *planner)
{
    const struct plan_input *input = planner->input;
    const struct kube_node *nodes_of_members[NODES_MAX] = {0};

    for (size_t i = 0; i < input->n_nodes; i++) {
        const struct kube_node *node = input->nodes[i];
        uint64_t bit = endpoints_get_member_bit(planner, node->object.name);

        if (bit != 0) {
            nodes_of_members[__builtin_ctzll(bit)] = node;
            planner->members_without_network |= node->lacks_network ? bit : 0;
            planner->excluded_members |= node->is_excluded ? bit : 0;
        }
    }
    FOR_FIRST(member, input->cluster->members, input->cluster->n_members) {
        planner->running_members |= member->is_running ? endpoints_get_member_bit(planner, member->name) : 0;
    }
    planner->members_of_pools = MUST_NEW(uint64_t, input->pools->n_items);
    for (size_t i = 0; i < input->pools->n_items; i++) {
        const struct pool *pool = &input->pools->items[i];

        planner->members_of_pools[i] =
            find_named_members(planner, pool) & find_selected_members(nodes_of_members, pool);
    }
}

uint64_t nodes_get_members_of_pool(const struct planner *planner, const struct pool *pool)
{
    return planner->members_of_pools[pool - planner->input->pools->items];
}

uint64_t nodes_get_preferred_members(const struct planner *planner, uint64_t allowed)
{
    uint64_t with_network = allowed & ~planner->members_without_network;
    uint64_t unmarked = with_network & ~planner->excluded_members;

    if ((unmarked & planner->running_members) != 0) {
        return unmarked;
    }
    return (with_network & planner->running_members) != 0 ? with_network : allowed;
}
