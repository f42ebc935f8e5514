/* Describes this host's interfaces for workers; see topology.h. */

#include "daemon/connections/topology.h"

#include "table/lookup.h"

/* The bridges of containers often have one subnet on all nodes, but then they also have one address. */
static bool is_link_shared(const struct context *context, const struct link *link)
{
    struct addr other;

    FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
        FOR_OTHERS(slot, node, context) {
            if (node_address_beside(node, &prefix->addr, &other) && !node_has_address(node, &prefix->addr)) {
                return true;
            }
        }
    }
    return false;
}

void topology_collect(const struct context *context, struct topology *ret)
{
    int self = context_own_slot(context);

    ret->n_links = 0;
    if (self == SLOT_NONE) {
        return;
    }
    const struct node *node = &context->table->nodes[self];
    FOR_FIRST(link, node->links, node->n_links) {
        ret->links[ret->n_links++] =
            (struct topology_link){.ifindex = (int)netlink_index(context->netlink, link->name),
                                   .is_shared = is_link_shared(context, link)};
    }
    FOR_USED_VIPS(slot, vip, context->table) {
        const struct link *link = links_find(node->links, node->n_links, vip);
        if (link != NULL) {
            ret->links[link - node->links].carries_vips = true;
        }
    }
}

static enum way_kind classify_route(const struct found_route *route)
{
    if (!route->exists) {
        return WAY_NONE;
    }
    if (route->is_local) {
        return WAY_LOCAL;
    }
    return route->has_gateway ? WAY_GATEWAY : WAY_DIRECT;
}

struct way_facts topology_describe_route(const struct topology *topology, const struct found_route *route)
{
    struct way_facts way = {.kind = classify_route(route)};

    FOR_FIRST(link, topology->links, topology->n_links) {
        if (link->ifindex == route->ifindex) { /* Each name of an interface has an entry. */
            way.link_carries_vips |= link->carries_vips;
            way.link_is_shared |= link->is_shared;
        }
    }
    return way;
}

bool topology_is_behind_this_host(const struct topology *topology, struct route_finder *finder,
                                  const struct addr *addr)
{
    const struct found_route route = route_finder_look_up(finder, NULL, addr);
    const struct way_facts way = topology_describe_route(topology, &route);

    return keep_is_behind_this_host(&way);
}
