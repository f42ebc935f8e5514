#ifndef VIPD_TABLE_BGP_H
#define VIPD_TABLE_BGP_H

/* VIPs that clients reach by a route, which their node announces to its routers (docs/design/routed-vips.md). */

#include "table/route.h"

bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b);

/* The nodes that announce it: its owner, and with `every_node` all that may own it and are in a network with that one. */
uint64_t bgp_announcers(const struct table *table, const struct vip *vip);
/* The owner's own address in that network, by which the node passes on what only the owner answers. */
bool bgp_owner_beside(const struct table *table, int node, const struct vip *vip, struct addr *ret);

/* The metric of the VIP's kernel route on its owner: routers take the lowest one, so a later owner's is lower. Below BGP_METRIC_URGENT the node
 * announces the shortest path that it can, because the previous owner may go on announcing its own: it is fenced, and not back yet. */
#define BGP_METRIC_URGENT (1u << 22)
uint32_t bgp_metric(const struct table *table, const struct vip *vip);
/* That route, by the VIP's interface. */
struct vip_route bgp_route(const struct table *table, const struct vip *vip);

#endif
