#ifndef VIPD_TABLE_BGP_H
#define VIPD_TABLE_BGP_H

/* This module decides which nodes announce a routed VIP by BGP, and with which kernel route. See
 * docs/design/routed-vips.md. */

#include "table/route.h"

/* Returns whether two lists of BGP neighbors are equal, including their order and session states. */
bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b);

/* Returns the bitmap of the nodes that announce a VIP by BGP. These are its owner and, with `every_node`,
 * all nodes that may own the VIP and share a subnet with the owner. */
uint64_t bgp_get_announcing_nodes(const struct table *table, const struct vip *vip);

/*
 * Finds the address that the VIP's owner has in a subnet shared with `node`. `node` uses it as the next hop
 * for packets to the VIP that only the owner can answer. Returns false if there is no such address.
 */
bool bgp_find_owner_address_in_subnet(const struct table *table, int node, const struct vip *vip,
                                      struct addr *ret);

/*
 * A route metric below BGP_METRIC_URGENT makes the node announce the shortest AS path that it can. That is
 * needed while the previous owner is fenced and has not rejoined, because that node may still announce the
 * VIP too.
 */
#define BGP_METRIC_URGENT (1u << 22)

/* Returns the metric of the VIP's kernel route. Routers prefer the lowest metric, so a later owner gets a
 * lower one. */
uint32_t bgp_compute_route_metric(const struct table *table, const struct vip *vip);

/* Returns the host route to the VIP, through the VIP's interface, that the node installs for BGP. */
struct vip_route bgp_build_vip_route(const struct table *table, const struct vip *vip);

#endif
