/* The routers to which nodes announce routed VIPs, and how each session is. */

#include "api/vip/bgp.h"

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "table/bgp.h"
#include "table/lookup.h"
#include "wire/value.h"

/* VIPs of each address family that a node announces. */
struct announced
{
    uint32_t n[NODES_MAX][2];
};

static void count_announced(const struct table *table, struct announced *ret)
{
    memset(ret, 0, sizeof *ret);
    FOR_VIPS(slot, vip, table) {
        FOR_BITS(node, bgp_announcers(table, vip)) {
            ret->n[node][vip->address.addr.family == 6]++;
        }
    }
}

static const char *why_down(const struct neighbor *neighbor)
{
    return neighbor->why[0] != '\0' ? neighbor->why : "it does not answer";
}

static void put_neighbor(const struct api_call *call, struct value *rows, const struct node *node, const struct neighbor *neighbor, const uint32_t vips[2])
{
    struct addr own;

    struct value *row = value_row(call->arena, "node %s, neighbor %s, dev %s, as %u, state %s, vips %u", node->name,
                                  ADDR_TEXT(&neighbor->at.addr), neighbor->dev, neighbor->as, neighbor->up ? "up" : "down",
                                  neighbor->up ? vips[neighbor->at.addr.family == 6] : 0);
    if (node_address_beside(node, &neighbor->at.addr, &own)) {
        value_fill(call->arena, row, "address %s", ADDR_TEXT(&own));
    }
    if (!neighbor->up) {
        value_fill(call->arena, row, "why %s", why_down(neighbor));
    }
    value_push(call->arena, rows, row);
}

struct value *api_list_bgp_sessions(const struct api_call *call)
{
    struct value *rows = value_array(call->arena);
    struct announced announced;

    count_announced(call->table, &announced);
    FOR_EACH_NODE(slot, node, call->table) {
        FOR_FIRST(neighbor, node->neighbors, node->n_neighbors) {
            put_neighbor(call, rows, node, neighbor, announced.n[slot]);
        }
    }
    return value_row(call->arena, "node %s, as %u, bfd %d, rows %p", call->daemon->node, call->table->settings.bgp_as,
                     call->table->settings.bgp_bfd, rows);
}

/* --------------------------------------------------------------------------------------------------------- problems */

const char *api_describe_missing_bgp_session(const struct api_call *call, int slot, unsigned i)
{
    const struct node *node = &call->table->nodes[slot];

    if (call->table->settings.bgp_as == 0 || node->witness || node->status != NODE_ADMITTED) {
        return NULL;
    }
    if (node->n_neighbors == 0 && i == 0) {
        return "no BGP session: it has no default gateway, and its file names no router";
    }
    return i >= node->n_neighbors || node->neighbors[i].up
               ? NULL
               : api_format(call, "no BGP session with router %s: %s", ADDR_TEXT(&node->neighbors[i].at.addr), why_down(&node->neighbors[i]));
}

/* Routed VIPs that have left the node because its routers did not pass them. That cannot be tested again without a move. */
static void find_refused(const struct api_call *call, int node)
{
    const char *name = call->table->nodes[node].name, *first = NULL;
    uint32_t n = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.bgp && vip->owner != node && has_bit(vip->unreached, node)) {
            first = n++ == 0 ? vip->name : first;
        }
    }
    if (n > 0) {
        api_add_finding(call, api_format(call, "node %s: its router refused the route to VIP %s%s, or a firewall dropped its packets", name, first,
                                         n == 1 ? "" : api_format(call, " and %u more", n - 1)),
                        &(struct finding){
                            .check = "bgp",
                            .node = name,
                            .vip = first,
                            .effect = api_format(call, "%s may not go there for ten minutes or more", first),
                            .command = "vipctl bgp router",
                            .advice = "correct the router's filter; a new BGP session of the node ends the wait",
                        });
    }
}

void api_add_bgp_findings(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    const char *effect = "no VIP with --bgp may go there";

    FOR_FIRST(neighbor, node->neighbors, node->n_neighbors) {
        effect = neighbor->up ? NULL : effect;
    }
    for (unsigned i = 0; i < NEIGHBORS_MAX; i++) {
        const char *missing = api_describe_missing_bgp_session(call, slot, i);

        if (missing != NULL) {
            api_add_finding(call, api_format(call, "node %s has %s", node->name, missing),
                            &(struct finding){
                                .check = "bgp",
                                .node = node->name,
                                .effect = effect,
                                .command = strstr(missing, "BIRD") != NULL ? "systemctl status vipd-bgp, there" : "vipctl bgp",
                            });
        }
    }
    if (call->table->settings.bgp_as != 0) {
        find_refused(call, slot);
    }
}

const char *api_describe_routed_vip_in_subnet(const struct api_call *call, const struct vip *vip)
{
    struct addr own;

    if (!vip->settings.bgp || vip->owner == SLOT_NONE || node_address_beside(&call->table->nodes[vip->owner], &vip->address.addr, &own)) {
        return NULL;
    }
    FOR_NODES(node, call->table) {
        if (node_address_beside(&call->table->nodes[node], &vip->address.addr, &own)) {
            return api_format(call, "VIP %s is in the subnet of node %s: hosts there use no route to it, and do not reach it on %s", vip->name,
                              call->table->nodes[node].name, call->table->nodes[vip->owner].name);
        }
    }
    return NULL;
}

/* The first one: `vip add` refuses them, so it was forced, or the subnet came later. */
void api_add_routed_in_subnet_finding(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        const char *fault = api_describe_routed_vip_in_subnet(call, vip);

        if (fault != NULL) {
            api_add_finding(call, fault,
                            &(struct finding){
                                .check = "bgp",
                                .vip = vip->name,
                                .command = api_format(call, "vipctl vip set %s --bgp no", vip->name),
                            });
            return;
        }
    }
}
