#ifndef VIPD_DAEMON_REACH_UPLINKS_H
#define VIPD_DAEMON_REACH_UPLINKS_H

/* Finds out whether this node has lost an own address or a default route, as at the end of a DHCP lease. */

#include "table/link.h"

/* What a node has had since its daemon started. Each member is a set of LINK_IPV4 and LINK_IPV6. */
struct uplinks
{
    uint8_t addresses;
    uint8_t routes;
    uint8_t routes_with_address; /* The interface of the default route has an own address. */
};

/* Adds what the interfaces have to `known`. Returns the address families in which they lack some of it. */
uint8_t uplinks_find_losses(struct uplinks *known, const struct link *links, unsigned n_links);

#endif
