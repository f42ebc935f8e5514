#ifndef VIPD_TABLE_BGP_H
#define VIPD_TABLE_BGP_H

/* This module decides which nodes announce a routed VIP by BGP, and with which kernel route. See
 * docs/design/routed-vips.md. */

#include "table/vip/route.h"

/* Returns whether two lists of BGP neighbors are equal, including their order and session states. */
bool neighbors_equal(const struct neighbor *a, unsigned n_a, const struct neighbor *b, unsigned n_b);

/* Returns whether two lists of BGP neighbors are equal apart from their `details`. */
bool neighbors_equal_without_details(const struct neighbor *a, unsigned n_a, const struct neighbor *b,
                                     unsigned n_b);

/* Classifies an error message of BIRD. Only the reader of BIRD's replies needs that, and whoever reads a
 * report in a format before NEIGHBOR_ERROR_FORMAT. */
enum neighbor_error neighbor_parse_bird_error(const char *message);

/* Returns the address families (LINK_IPV4, LINK_IPV6) of the VIPs that a node offers to this BGP neighbor. */
uint8_t neighbor_get_families(const struct neighbor *neighbor);

/* Returns the address families for which this BGP neighbor has a node's routes, either because the session is
 * established or because of a graceful restart. */
uint8_t neighbor_get_routed_families(const struct neighbor *neighbor);

/* Returns whether these sessions of one node show that no router has its routes of the VIP's address family.
 * They cannot show that if the host's own daemon has them, or if they were reported without `details`. */
bool neighbors_lack_route_to_vip(const struct neighbor *neighbors, unsigned n, const struct vip *vip);

/* Returns whether the VIP is routed, and none of the nodes that should announce it has a session for it. */
bool bgp_is_vip_unannounced(const struct table *table, const struct vip *vip);

/* Returns the address families of the routed VIPs that `node` announces by BGP. If `node` is SLOT_NONE,
 * returns those of all routed VIPs. */
uint8_t bgp_get_vip_families(const struct table *table, int node);

/* Returns the bitmap of the nodes that announce a VIP by BGP. These are its owner and, with `every_node`
 * and a service, all nodes that may own the VIP, share a subnet with the owner and can run services. */
uint64_t bgp_get_announcing_nodes(const struct table *table, const struct vip *vip);

/*
 * Finds the address that the VIP's owner has in a subnet shared with `node`. `node` uses it as the next hop
 * for packets to the VIP that only the owner can answer. Returns false if there is no such address.
 */
bool bgp_find_owner_address_in_subnet(const struct table *table, int node, const struct vip *vip,
                                      struct addr *ret);

/*
 * The metric of a VIP's route, divided by BGP_METRIC_BAND, selects the length of the AS path that the node
 * announces. The path is normally long. It is one step shorter than that of any fenced node which may still
 * announce the VIP, so that routers prefer the new owner after one failure and after a second one.
 */
#define BGP_METRIC_BAND (1u << 22)

enum bgp_path
{
    BGP_PATH_SHORT = 0,
    BGP_PATH_MEDIUM,
    BGP_PATH_LONG,
};

/* Records in each routed VIP whether `node` may go on announcing it. Must be called just before the node is
 * fenced, while its VIPs have not moved yet. */
void bgp_record_stale_routes(struct table *table, int node);

/* Records that `node` announces no VIP of other nodes any more, because it has been admitted again. */
void bgp_forget_stale_routes(struct table *table, int node);

/* Returns the metric of the VIP's kernel route. Routers prefer the lowest metric, so a later owner gets a
 * lower one. */
uint32_t bgp_compute_route_metric(const struct table *table, const struct vip *vip);

/* Returns the host route to the VIP, through the VIP's interface, that the node installs for BGP. */
struct vip_route bgp_build_vip_route(const struct table *table, const struct vip *vip);

#define BGP_WHY_BIRD_NOT_RUNNING "BIRD does not run"

#endif
