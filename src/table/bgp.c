#include "table/bgp.h"

#include "table/lookup.h"

bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b)
{
    bool equal = n_a == n_b;

    for (unsigned i = 0; i < n_a && equal; i++) {
        equal = endpoint_equal(&a[i].at, &b[i].at) && a[i].as == b[i].as && a[i].up == b[i].up &&
                streq(a[i].dev, b[i].dev) && streq(a[i].why, b[i].why);
    }
    return equal;
}

bool bgp_owner_beside(const struct table *table, int node, const struct vip *vip, struct addr *ret)
{
    const struct link *own = table_link_for(table, node, vip), *link = vip->owner == SLOT_NONE ? NULL : table_link_for(table, vip->owner, vip);
    bool found = false;

    for (int i = 0; own != NULL && link != NULL && i < own->n_prefixes && !found; i++) {
        found = own->prefixes[i].addr.family == vip->address.addr.family && link_address_beside(link, &own->prefixes[i].addr, ret);
    }
    return found;
}

uint64_t bgp_announcers(const struct table *table, const struct vip *vip)
{
    uint64_t nodes = vip->settings.bgp && vip->owner != SLOT_NONE ? 1ull << vip->owner : 0;
    struct addr owner;

    for (int node = 0; node < NODES_MAX && nodes != 0 && vip_is_everywhere(vip); node++) {
        nodes |= (uint64_t)(table_may_own(table, node, vip) && bgp_owner_beside(table, node, vip, &owner)) << node;
    }
    return nodes;
}

/* Whether a node that had the VIP before its last move may still announce it; where every node does, any that is fenced. */
static bool is_urgent(const struct table *table, const struct vip *vip)
{
    for (int node = 0; node < NODES_MAX; node++) {
        const struct node *at = &table->nodes[node];

        if (at->used && at->status != NODE_ADMITTED && at->gen != 0 && (at->fence <= vip->moved || vip_is_everywhere(vip)) && node != vip->owner) {
            return true;
        }
    }
    return false;
}

/* Where all announce it, it is the same for all, and only a fence changes it. */
static uint64_t later_of(const struct table *table, const struct vip *vip)
{
    uint64_t last = vip_is_everywhere(vip) ? 0 : vip->moved;

    for (int node = 0; node < NODES_MAX && vip_is_everywhere(vip); node++) {
        last = table->nodes[node].used && table->nodes[node].fence > last ? table->nodes[node].fence : last;
    }
    return last;
}

uint32_t bgp_metric(const struct table *table, const struct vip *vip)
{
    uint32_t later = BGP_METRIC_URGENT - 1 - (uint32_t)(later_of(table, vip) % BGP_METRIC_URGENT);

    return is_urgent(table, vip) ? later : later + BGP_METRIC_URGENT;
}

struct vip_route bgp_route(const struct table *table, const struct vip *vip)
{
    struct vip_route route;

    memset(&route, 0, sizeof route); /* it is compared as bytes */
    route.kind = VIP_ROUTE_UNICAST;
    route.to.addr = vip->address.addr;
    route.source = vip_is_everywhere(vip) ? route.source : vip->address.addr; /* with which the kernel removes it */
    route.to.len = addr_bits(&vip->address.addr);
    route.scope = VIP_SCOPE_UNSAID;
    route.priority = bgp_metric(table, vip);
    route.n_hops = 1;
    route.hops[0].weight = 1;
    return route;
}
