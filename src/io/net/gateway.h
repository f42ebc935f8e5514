#ifndef VIPD_IO_GATEWAY_H
#define VIPD_IO_GATEWAY_H

/* Adds and removes the routes and rules of VIPs.
 *
 * Each of them carries one of vipd's protocol numbers as a mark, and only marked routes and rules are ever removed.
 * Every function that changes something waits for the kernel's rtnl lock, so the event loop must not call it. */

#include "io/net/kernel_reason.h"
#include "io/net/route.h"

#define GATEWAY_MARK 0x77     /* `proto 119` */
#define GATEWAY_MARK_BGP 0x78 /* `proto 120`: BIRD announces these routes. */

#define ROUTE_THERE 1 /* The route or rule to be added exists already. */

struct gateway
{
    struct vip_route route;        /* With a VRF, `table` is the VRF's table, or 0 if the VRF does not exist. */
    int32_t ifindex[VIP_HOPS_MAX]; /* the interface of each next hop */
    uint8_t family;                /* 4 or 6; a default route without a gateway has no address that shows it */
    uint8_t mark;                  /* 0 stands for GATEWAY_MARK. */
};

/* Adds or removes a route. Removing a route that does not exist is no error.
 *
 * Returns 0, ROUTE_THERE, -ENODEV if the route's VRF does not exist, or another -errno. If `ret_reason` is not NULL,
 * it receives the kernel's explanation of an error. */
NODISCARD int gateway_set(const struct gateway *gateway, bool adds, struct kernel_reason *ret_reason);

/* Adds or removes a rule of the family 4 or 6. Returns what gateway_set() returns. */
NODISCARD int gateway_set_rule(const struct vip_rule *rule, uint8_t family, bool adds,
                               struct kernel_reason *ret_reason);

/* Removes all rules, and all routes of every table, that carry the mark. Returns 0 or the first -errno. */
NODISCARD int gateway_flush(uint8_t mark);

#endif
