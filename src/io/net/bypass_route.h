#ifndef VIPD_IO_NET_BYPASS_ROUTE_H
#define VIPD_IO_NET_BYPASS_ROUTE_H

/* A bypass route sends this host's packets for a VIP to the VIP's link, although the table `local` has a
 * route for the VIP. Only packets that arrive from that link are then delivered locally
 * (docs/design/kept-connections.md).
 *
 * The route and its rule have GATEWAY_MARK, so marked_routes_sweep() removes what a killed daemon has left.
 * The functions may wait for the kernel's rtnl lock. */

#include "base/addr.h"
#include "table/limits.h"

/* Each interface has a table, whose number is this one plus the interface's index. */
#define BYPASS_TABLE_BASE 0x79000000u
#define BYPASS_TABLE_MASK 0xff000000u

struct bypass_route
{
    struct addr vip;
    int ifindex;
    char dev[DEV_SIZE]; /* the name of that interface */
};

/* Adds the route, and the interface's rule if it is missing. Returns 0, -EBUSY if other rules of the host
 * have the priority 0, or another -errno. After a failure, call bypass_route_delete(). */
[[nodiscard]] int bypass_route_add(const struct bypass_route *bypass);

/* Deletes the route, and the rule together with the interface's last route. `dev` is not needed. Returns 0,
 * also if there is nothing to do, or -errno. */
[[nodiscard]] int bypass_route_delete(const struct bypass_route *bypass);

#endif
