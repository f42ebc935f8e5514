#ifndef VIPD_DAEMON_VIP_BGP_NEIGHBORS_H
#define VIPD_DAEMON_VIP_BGP_NEIGHBORS_H

/* Chooses this node's BGP neighbors: the routers in the node's file, or else the host's default gateways. */

#include "daemon/context.h"
#include "daemon/vip/host.h"
#include "io/bgp/bird.h"

/* A router, and the session that this node wants with it. */
struct bgp_neighbor
{
    struct bird_neighbor session;
    char dev[DEV_SIZE];   /* the interface that leads to the router, or "" */
    struct addr source;   /* the address that the node is expected to have in the session, if it is known */
    const char *obstacle; /* a static string that says why there can be no session, or NULL */
    bool is_gateway;
};

/* The default gateways of one address family that are in use as neighbors. */
struct bgp_gateways
{
    unsigned n;
    struct
    {
        struct addr addr;
        char dev[DEV_SIZE];
    } hops[NEIGHBORS_MAX / 2];
    uint64_t missing_since_ms; /* since when one of them is no default gateway any more, or 0 */
};

/* The list of this node's BGP neighbors. The caller initialises the struct with zeros, and only
 * bgp_neighbors_update() changes it. */
struct bgp_neighbors
{
    unsigned n;
    struct bgp_neighbor list[NEIGHBORS_MAX];
    struct bgp_gateways gateways4;
    struct bgp_gateways gateways6;
};

/* Updates the list of BGP neighbors from the node configuration file, the host's routes, and the interfaces
 * in `report`. */
void bgp_neighbors_update(struct bgp_neighbors *neighbors, const struct context *context,
                          const struct host *host, const struct report *report);

#endif
