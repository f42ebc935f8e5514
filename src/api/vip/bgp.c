/* Reports the BGP sessions by which nodes announce routed VIPs, and their problems. */

#include "api/vip/bgp.h"

#include <string.h>

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "wire/value.h"

/* The numbers of VIPs that one node announces, by address family. */
struct announced_counts
{
    uint32_t ipv4;
    uint32_t ipv6;
};

static void count_announced_vips(const struct table *table, struct announced_counts ret[NODES_MAX])
{
    memset(ret, 0, NODES_MAX * sizeof ret[0]);
    FOR_VIPS(slot, vip, table) {
        FOR_BITS(node, bgp_get_announcing_nodes(table, vip)) {
            if (vip->address.addr.family == 6) {
                ret[node].ipv6++;
            } else {
                ret[node].ipv4++;
            }
        }
    }
}

static const char *describe_session_error(const struct neighbor *neighbor)
{
    return neighbor->why[0] != '\0' ? neighbor->why : "it does not answer";
}

static void add_session_row(const struct api_call *call, struct value *rows, const struct node *node,
                            const struct neighbor *neighbor, const struct announced_counts *announced)
{
    uint32_t n_vips = neighbor->at.addr.family == 6 ? announced->ipv6 : announced->ipv4;
    struct addr local_addr;

    struct value *row = value_row(call->arena, "node %s, neighbor %s, dev %s, as %u, state %s, vips %u",
                                  node->name, ADDR_TEXT(&neighbor->at.addr), neighbor->dev, neighbor->as,
                                  neighbor->up ? "up" : "down", neighbor->up ? n_vips : 0);
    if (node_address_beside(node, &neighbor->at.addr, &local_addr)) {
        value_fill(call->arena, row, "address %s", ADDR_TEXT(&local_addr));
    }
    if (!neighbor->up) {
        value_fill(call->arena, row, "why %s", describe_session_error(neighbor));
    }
    value_push(call->arena, rows, row);
}

struct value *api_list_bgp_sessions(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);
    struct announced_counts announced[NODES_MAX];

    count_announced_vips(call->table, announced);
    FOR_EACH_NODE(slot, node, call->table) {
        FOR_FIRST(neighbor, node->neighbors, node->n_neighbors) {
            add_session_row(call, rows, node, neighbor, &announced[slot]);
        }
    }
    return value_row(call->arena, "node %s, as %u, bfd %d, rows %p", call->daemon->node,
                     call->table->settings.bgp_as, call->table->settings.bgp_bfd, rows);
}

const char *api_describe_missing_bgp_session(const struct api_call *call, int slot, unsigned neighbor_index)
{
    const struct node *node = &call->table->nodes[slot];

    if (call->table->settings.bgp_as == 0 || node->witness || node->status != NODE_ADMITTED) {
        return NULL;
    }
    if (node->n_neighbors == 0 && neighbor_index == 0) {
        return "no BGP session: it has no default gateway, and its file names no router";
    }
    if (neighbor_index >= node->n_neighbors) {
        return NULL;
    }

    const struct neighbor *neighbor = &node->neighbors[neighbor_index];
    if (neighbor->up) {
        return NULL;
    }

    return api_format(call, "no BGP session with router %s: %s", ADDR_TEXT(&neighbor->at.addr),
                      describe_session_error(neighbor));
}

/*
 * Adds a problem if BGP-routed VIPs were moved away from `node` because its routers did not forward their
 * traffic. The fault may be gone by now, but only moving a VIP back could show that.
 */
static void add_rejected_routes_finding(const struct api_call *call, int node)
{
    const char *node_name = call->table->nodes[node].name;
    const char *first_vip = NULL;
    uint32_t n_vips = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.bgp && vip->owner != node && has_bit(vip->unreached, node)) {
            if (n_vips == 0) {
                first_vip = vip->name;
            }
            n_vips++;
        }
    }
    if (n_vips == 0) {
        return;
    }

    const char *others = "";
    if (n_vips > 1) {
        others = api_format(call, " and %u more", n_vips - 1);
    }
    const char *message = api_format(
        call, "node %s: its router refused the route to VIP %s%s, or a firewall dropped its packets",
        node_name, first_vip, others);
    api_add_finding(call, message,
                    &(struct finding){
                        .check = "bgp",
                        .node = node_name,
                        .vip = first_vip,
                        .effect = api_format(call, "%s may not go there for ten minutes or more", first_vip),
                        .command = "vipctl bgp router",
                        .advice = "correct the router's filter; a new BGP session of the node ends the wait",
                    });
}

void api_add_bgp_findings(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    const char *effect = "no VIP with --bgp may go there";

    FOR_FIRST(neighbor, node->neighbors, node->n_neighbors) {
        if (neighbor->up) {
            effect = NULL;
        }
    }
    for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
        const char *missing = api_describe_missing_bgp_session(call, slot, i);

        if (missing != NULL) {
            api_add_finding(call, api_format(call, "node %s has %s", node->name, missing),
                            &(struct finding){
                                .check = "bgp",
                                .node = node->name,
                                .effect = effect,
                                .command = strstr(missing, "BIRD") != NULL
                                               ? "systemctl status vipd-bgp, there"
                                               : "vipctl bgp",
                            });
        }
    }
    if (call->table->settings.bgp_as != 0) {
        add_rejected_routes_finding(call, slot);
    }
}

const char *api_describe_routed_vip_in_subnet(const struct api_call *call, const struct vip *vip)
{
    struct addr local_addr;

    if (!vip->settings.bgp || vip->owner == SLOT_NONE ||
        node_address_beside(&call->table->nodes[vip->owner], &vip->address.addr, &local_addr)) {
        return NULL;
    }
    FOR_NODES(node, call->table) {
        if (node_address_beside(&call->table->nodes[node], &vip->address.addr, &local_addr)) {
            return api_format(call,
                              "VIP %s is in the subnet of node %s: hosts there use no route to it, and do "
                              "not reach it on %s",
                              vip->name, call->table->nodes[node].name, call->table->nodes[vip->owner].name);
        }
    }
    return NULL;
}

void api_add_routed_in_subnet_finding(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        const char *message = api_describe_routed_vip_in_subnet(call, vip);

        if (message != NULL) {
            api_add_finding(call, message,
                            &(struct finding){
                                .check = "bgp",
                                .vip = vip->name,
                                .command = api_format(call, "vipctl vip set %s --bgp no", vip->name),
                            });
            return;
        }
    }
}
