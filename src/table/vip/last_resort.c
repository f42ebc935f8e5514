/* Ranks the nodes that could hold a stateless VIP. See last_resort.h. */

#include "table/vip/last_resort.h"

#include "table/managed.h"

static bool is_drained_for_vip(const struct table *table, const struct vip *vip, int node, uint64_t drained)
{
    return (table->nodes[node].draining || has_bit(drained, node)) &&
           !managed_is_vip_exempt_from_drain(table, vip, node);
}

bool last_resort_allows_node(const struct table *table, const struct vip *vip, int node)
{
    const struct node *member = &table->nodes[node];

    if (!member->used || member->witness || member->removing) {
        return false;
    }
    return vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node);
}

uint64_t last_resort_find_nodes(const struct table *table, const struct vip *vip, uint64_t drained)
{
    uint64_t nodes = 0;
    bool has_undrained_node = false;

    for (int node = 0; node < NODES_MAX; node++) {
        if (last_resort_allows_node(table, vip, node)) {
            nodes |= 1ull << node;
            has_undrained_node |= !is_drained_for_vip(table, vip, node, drained);
        }
    }
    return has_undrained_node ? nodes : 0;
}

uint64_t last_resort_get_excluding_checks(const struct table *table, const struct vip *vip)
{
    uint64_t checks = 0;

    FOR_BITS(check, table_checks_of(table, vip) & table->required) {
        if (table->checks[check].spec.release) {
            checks |= 1ull << check;
        }
    }
    return checks;
}

enum link_fitness last_resort_get_fitness(const struct table *table, const struct vip *vip, int node,
                                          uint64_t drained, bool can_serve)
{
    bool is_drained = is_drained_for_vip(table, vip, node, drained);

    if (can_serve) {
        return is_drained ? LINK_DRAINED : LINK_FIT;
    }
    return is_drained ? LINK_DRAINED_AND_FAILING : LINK_FAILING;
}
