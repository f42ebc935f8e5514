#ifndef VIPD_DAEMON_CONNECTIONS_TOPOLOGY_H
#define VIPD_DAEMON_CONNECTIONS_TOPOLOGY_H

/* A copy of what the cluster's table says about this host's interfaces, for workers that judge routes. */

#include "daemon/connections/keep_rules.h"
#include "daemon/context.h"
#include "io/net/route_finder.h"

struct topology_link
{
    int ifindex;
    bool carries_vips;
    bool is_shared;
};

struct topology
{
    int n_links;
    struct topology_link links[LINK_NAMES_MAX];
};

/* Makes the copy. Only the event loop may call this function, which visits every VIP. */
void topology_collect(const struct context *context, struct topology *ret);

/* Combines the result of a route lookup with what is known about its interface. */
struct way_facts topology_describe_route(const struct topology *topology, const struct found_route *route);

/* Returns whether the address is that of this host or of one of its containers. */
bool topology_is_behind_this_host(const struct topology *topology, struct route_finder *finder,
                                  const struct addr *addr);

#endif
