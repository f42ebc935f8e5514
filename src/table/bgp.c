/* This file computes which nodes announce a routed VIP by BGP, and the kernel route that they announce. */

#include "table/bgp.h"

#include <string.h>

#include "table/lookup.h"

static bool is_neighbor_equal(const struct neighbor *a, const struct neighbor *b)
{
    return endpoint_equal(&a->at, &b->at) && a->as == b->as && a->up == b->up && streq(a->dev, b->dev) &&
           streq(a->why, b->why);
}

bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b)
{
    if (n_a != n_b) {
        return false;
    }
    for (unsigned i = 0; i < n_a; i++) {
        if (!is_neighbor_equal(&a[i], &b[i])) {
            return false;
        }
    }
    return true;
}

bool bgp_find_owner_address_in_subnet(const struct table *table, int node, const struct vip *vip,
                                      struct addr *ret)
{
    if (vip->owner == SLOT_NONE) {
        return false;
    }
    const struct link *node_link = table_link_for(table, node, vip);
    const struct link *owner_link = table_link_for(table, vip->owner, vip);
    if (node_link == NULL || owner_link == NULL) {
        return false;
    }
    FOR_FIRST(prefix, node_link->prefixes, node_link->n_prefixes) {
        if (prefix->addr.family != vip->address.addr.family) {
            continue;
        }
        if (link_address_beside(owner_link, &prefix->addr, ret)) {
            return true;
        }
    }
    return false;
}

uint64_t bgp_get_announcing_nodes(const struct table *table, const struct vip *vip)
{
    if (!vip->settings.bgp || vip->owner == SLOT_NONE) {
        return 0;
    }
    uint64_t nodes = 1ull << vip->owner;
    if (!vip_is_everywhere(vip)) {
        return nodes;
    }
    for (int node = 0; node < NODES_MAX; node++) {
        struct addr owner_address;

        if (table_may_own(table, node, vip) &&
            bgp_find_owner_address_in_subnet(table, node, vip, &owner_address)) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

/* Returns whether a fenced node may still be announcing the VIP. That is possible for a node that was fenced
 * before the VIP's last move or, if every node announces the VIP, for any fenced node. */
static bool fenced_node_may_still_announce_vip(const struct table *table, const struct vip *vip)
{
    FOR_EACH_NODE(slot, node, table) {
        bool is_fenced = node->status != NODE_ADMITTED && node->gen != 0;

        if (!is_fenced || slot == vip->owner) {
            continue;
        }
        if (node->fence <= vip->moved || vip_is_everywhere(vip)) {
            return true;
        }
    }
    return false;
}

/* Returns the log index from which the VIP's route metric is derived: that of its last move. If every node
 * announces the VIP, all must use the same metric, so the index is that of the last fencing of any node. */
static uint64_t get_metric_log_index(const struct table *table, const struct vip *vip)
{
    uint64_t last_fencing = 0;

    if (!vip_is_everywhere(vip)) {
        return vip->moved;
    }
    FOR_EACH_NODE(slot, node, table) {
        last_fencing = MAX(last_fencing, node->fence);
    }
    return last_fencing;
}

uint32_t bgp_compute_route_metric(const struct table *table, const struct vip *vip)
{
    uint64_t index = get_metric_log_index(table, vip);
    uint32_t metric = BGP_METRIC_URGENT - 1 - (uint32_t)(index % BGP_METRIC_URGENT);

    if (fenced_node_may_still_announce_vip(table, vip)) {
        return metric;
    }
    return metric + BGP_METRIC_URGENT;
}

struct vip_route bgp_build_vip_route(const struct table *table, const struct vip *vip)
{
    struct vip_route route;

    memset(&route, 0, sizeof route); /* Routes are compared with memcmp(). */
    route.kind = VIP_ROUTE_UNICAST;
    route.to.addr = vip->address.addr;
    if (!vip_is_everywhere(vip)) {
        /*
         * The VIP is the route's preferred source, so that the kernel deletes the route when the VIP's
         * address is removed.
         */
        route.source = vip->address.addr;
    }
    route.to.len = addr_bits(&vip->address.addr);
    route.scope = VIP_SCOPE_UNSPECIFIED;
    route.priority = bgp_compute_route_metric(table, vip);
    route.n_hops = 1;
    route.hops[0].weight = 1;
    return route;
}
