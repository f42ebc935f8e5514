/* The routers to which nodes announce routed VIPs, and how each session is. */

#include <string.h>

#include "api/private.h"
#include "table/bgp.h"
#include "table/lookup.h"

/* VIPs of each address family that a node announces. */
struct announced
{
    uint32_t n[NODES_MAX][2];
};

static void count_announced(const struct table *table, struct announced *ret)
{
    memset(ret, 0, sizeof *ret);
    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];
        FOR_BITS(node, vip_is_there(vip) ? bgp_announcers(table, vip) : 0) {
            ret->n[node][vip->address.addr.family == 6]++;
        }
    }
}

static void put_neighbor(const struct api_call *call, struct value *rows, const struct node *node, const struct neighbor *neighbor, const uint32_t vips[2])
{
    struct addr own;

    struct value *row = api_row(call, "node %s, neighbor %s, dev %s, as %u, state %s, vips %u", node->name,
                                ADDR_TEXT(&neighbor->at.addr), neighbor->dev, neighbor->as, neighbor->up ? "up" : "down",
                                neighbor->up ? vips[neighbor->at.addr.family == 6] : 0);
    if (node_address_beside(node, &neighbor->at.addr, &own)) {
        api_fill(call, row, "address %s", ADDR_TEXT(&own));
    }
    if (!neighbor->up) {
        api_fill(call, row, "why %s", neighbor->why[0] != '\0' ? neighbor->why : "it does not answer");
    }
    api_push(call, rows, row);
}

struct value *api_bgp(const struct api_call *call)
{
    struct value *rows = api_list(call);
    struct announced announced;

    count_announced(call->table, &announced);
    for (int slot = 0; slot < NODES_MAX; slot++) {
        const struct node *node = &call->table->nodes[slot];

        for (unsigned i = 0; node->used && i < node->n_neighbors; i++) {
            put_neighbor(call, rows, node, &node->neighbors[i], announced.n[slot]);
        }
    }
    return api_row(call, "node %s, as %u, bfd %d, rows %p", call->daemon->node, call->table->settings.bgp_as,
                   call->table->settings.bgp_bfd, rows);
}
