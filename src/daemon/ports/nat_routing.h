#ifndef VIPD_DAEMON_PORTS_NAT_ROUTING_H
#define VIPD_DAEMON_PORTS_NAT_ROUTING_H

/* A VIP may be the gateway of its subnet. The connections that its holder translates would then end with a
 * move, because the next holder has another outside address. */

#include "base/addr.h"

constexpr unsigned NAT_SUBNETS_MAX = 16;

struct nat_search
{
    struct prefix subnets[NAT_SUBNETS_MAX];
    unsigned n_subnets;
    bool is_router; /* the result */
};

/* Adds the subnet of a VIP to the search, if it is new and there is room. */
void nat_search_add_subnet(struct nat_search *search, const struct prefix *vip);

/* Finds out whether this host translates a TCP connection from one of the subnets to another network. The
 * event loop must not call this function. */
void nat_search_run(struct nat_search *search);

#endif
