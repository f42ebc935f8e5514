/* This file computes which nodes announce a routed VIP by BGP, and the kernel route that they announce. */

#include "table/bgp.h"

#include <string.h>

#include "table/format.h"
#include "table/lookup.h"

static bool are_neighbor_details_equal(const struct neighbor_details *a, const struct neighbor_details *b)
{
    return a->since_ms == b->since_ms && a->router_as == b->router_as && a->n_routes == b->n_routes &&
           addr_equal(&a->source, &b->source) && a->families == b->families &&
           a->up_families == b->up_families && a->multihop_ttl == b->multihop_ttl && a->bfd == b->bfd &&
           a->fault == b->fault && a->error == b->error && a->is_gateway == b->is_gateway &&
           a->is_restarting == b->is_restarting && a->uses_host_daemon == b->uses_host_daemon &&
           a->has_password == b->has_password;
}

static bool is_neighbor_equal(const struct neighbor *a, const struct neighbor *b)
{
    return endpoint_equal(&a->at, &b->at) && a->as == b->as && a->up == b->up && streq(a->dev, b->dev) &&
           streq(a->why, b->why);
}

bool neighbors_equal_without_details(const struct neighbor *a, unsigned n_a, const struct neighbor *b,
                                     unsigned n_b)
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

bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b)
{
    if (!neighbors_equal_without_details(a, n_a, b, n_b)) {
        return false;
    }
    for (unsigned i = 0; i < n_a; i++) {
        if (!are_neighbor_details_equal(&a[i].details, &b[i].details)) {
            return false;
        }
    }
    return true;
}

enum neighbor_error neighbor_parse_bird_error(const char *message)
{
    /* The first pattern that the message contains applies. */
    static const struct
    {
        const char *pattern;
        enum neighbor_error error;
    } PATTERNS[] = {
        {"Hold timer", NEIGHBOR_ERROR_HOLD_TIMER_EXPIRED},
        {"Received: Bad peer AS", NEIGHBOR_ERROR_LOCAL_AS_REJECTED},
        {"Bad peer AS", NEIGHBOR_ERROR_ROUTER_AS_MISMATCH},
        {"Connection refused", NEIGHBOR_ERROR_CONNECTION_REFUSED},
    };

    FOR_ALL(row, PATTERNS) {
        if (strstr(message, row->pattern) != NULL) {
            return row->error;
        }
    }
    return NEIGHBOR_ERROR_OTHER;
}

uint8_t neighbor_get_families(const struct neighbor *neighbor)
{
    if (neighbor->details.families == 0) {
        return link_family_bit(neighbor->at.addr.family); /* Older data formats have no `families`. */
    }
    return neighbor->details.families;
}

uint8_t neighbor_get_routed_families(const struct neighbor *neighbor)
{
    if (neighbor->details.families == 0 && neighbor->up) {
        return neighbor_get_families(neighbor);
    }
    return neighbor->details.up_families;
}

uint8_t bgp_get_vip_families(const struct table *table, int node)
{
    uint8_t families = 0;

    FOR_VIPS(slot, vip, table) {
        if (vip->settings.bgp && (node == SLOT_NONE || has_bit(bgp_get_announcing_nodes(table, vip), node))) {
            families |= link_family_bit(vip->address.addr.family);
        }
    }
    return families;
}

static bool vip_has_service(const struct table *table, const struct vip *vip)
{
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] == '\0') {
            continue;
        }
        for (int i = 0; i < service->n_vips; i++) {
            if (&table->vips[service->vips[i]] == vip) {
                return true;
            }
        }
    }
    return false;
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

/* Returns the VIP's owner, and the nodes that announce the VIP too if their load balancer works. */
static uint64_t get_possible_announcers(const struct table *table, const struct vip *vip)
{
    if (!vip->settings.bgp || vip->owner == SLOT_NONE) {
        return 0;
    }
    uint64_t nodes = 1ull << vip->owner;
    /* The forwarding programs know only the VIPs of services, so other nodes would drop any other VIP's
     * packets. */
    if (!vip_is_everywhere(vip) || !vip_has_service(table, vip)) {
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

uint64_t bgp_get_announcing_nodes(const struct table *table, const struct vip *vip)
{
    uint64_t possible = get_possible_announcers(table, vip);
    uint64_t nodes = 0;

    FOR_BITS(node, possible) {
        if (node == vip->owner || !node_faults_prevent_services(&table->nodes[node].faults)) {
            nodes |= 1ull << node;
        }
    }
    return nodes;
}

bool neighbors_lack_route_to_vip(const struct neighbor *neighbors, unsigned n, const struct vip *vip)
{
    uint8_t family = link_family_bit(vip->address.addr.family);

    FOR_FIRST(neighbor, neighbors, n) {
        const struct neighbor_details *details = &neighbor->details;

        if (details->families == 0 || details->uses_host_daemon || (details->up_families & family) != 0) {
            return false;
        }
    }
    return n > 0;
}

static bool node_lacks_session_for_vip(const struct node *node, const struct vip *vip)
{
    return neighbors_lack_route_to_vip(node->neighbors, node->n_neighbors, vip);
}

bool bgp_is_vip_unannounced(const struct table *table, const struct vip *vip)
{
    /* The owner's sessions usually decide, and finding the other nodes takes longer. */
    if (!vip->settings.bgp || vip->owner == SLOT_NONE ||
        !node_lacks_session_for_vip(&table->nodes[vip->owner], vip)) {
        return false;
    }
    FOR_BITS(node, bgp_get_announcing_nodes(table, vip)) {
        if (!node_lacks_session_for_vip(&table->nodes[node], vip)) {
            return false;
        }
    }
    return true;
}

/* Returns whether a fenced node may still be announcing the VIP by BGP. This estimate is for data formats
 * before STALE_ROUTES_FORMAT. Any node that was fenced before the VIP's last move may be announcing it. If
 * every node announces the VIP, any fenced node may. */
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

/* Returns whether any of `nodes` is still a member. A removed node's slot may have been given to a new node,
 * which has never been admitted. */
static bool node_set_includes_member(const struct table *table, uint64_t nodes)
{
    FOR_BITS(slot, nodes) {
        if (slot < NODES_MAX && table->nodes[slot].used && table->nodes[slot].gen != 0) {
            return true;
        }
    }
    return false;
}

static enum bgp_path choose_as_path_length(const struct table *table, const struct vip *vip)
{
    if (table->format < STALE_ROUTES_FORMAT) {
        /* Nodes of earlier versions know only the short and the medium AS path. */
        return fenced_node_may_still_announce_vip(table, vip) ? BGP_PATH_SHORT : BGP_PATH_MEDIUM;
    }
    if (node_set_includes_member(table, vip->stale_shorter_paths)) {
        return BGP_PATH_SHORT;
    }
    if (table->settings.bgp_has_short_path || node_set_includes_member(table, vip->stale_long_paths)) {
        return BGP_PATH_MEDIUM;
    }
    return BGP_PATH_LONG;
}

/* Returns whether the node may have a route to the VIP. The table does not show whether the previous owner
 * has completed its release, unless that node has shut down in an orderly way. A node without a load balancer
 * counts too: versions up to 0.7 announce from there, and all versions must apply the log alike. */
static bool node_may_have_route_to_vip(const struct table *table, const struct vip *vip, int node)
{
    if (vip->prev == node && !table->nodes[node].leaving) {
        return true;
    }
    return has_bit(get_possible_announcers(table, vip), node);
}

void bgp_record_stale_routes(struct table *table, int node)
{
    if (table->format < STALE_ROUTES_FORMAT) {
        return;
    }
    FOR_FIRST(vip, table->vips, table->vips_end) {
        if (!vip->used || !vip->settings.bgp || !node_may_have_route_to_vip(table, vip, node)) {
            continue;
        }
        if (choose_as_path_length(table, vip) == BGP_PATH_LONG) {
            vip->stale_long_paths |= 1ull << node;
        } else {
            vip->stale_shorter_paths |= 1ull << node;
        }
    }
}

void bgp_forget_stale_routes(struct table *table, int node)
{
    FOR_FIRST(vip, table->vips, table->vips_end) {
        vip->stale_long_paths &= ~(1ull << node);
        vip->stale_shorter_paths &= ~(1ull << node);
    }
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
    uint32_t offset_in_band = BGP_METRIC_BAND - 1 - (uint32_t)(index % BGP_METRIC_BAND);

    return (uint32_t)choose_as_path_length(table, vip) * BGP_METRIC_BAND + offset_in_band;
}

struct vip_route bgp_build_vip_route(const struct table *table, const struct vip *vip)
{
    struct vip_route route;

    memset(&route, 0, sizeof route); /* Routes are compared with memcmp(). */
    route.kind = VIP_ROUTE_UNICAST;
    route.to.addr = vip->address.addr;
    route.to.len = addr_bits(&vip->address.addr);
    route.scope = VIP_SCOPE_UNSPECIFIED;
    route.priority = bgp_compute_route_metric(table, vip);
    route.n_hops = 1;
    route.hops[0].weight = 1;
    return route;
}
