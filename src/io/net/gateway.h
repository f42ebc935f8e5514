#ifndef VIPD_IO_GATEWAY_H
#define VIPD_IO_GATEWAY_H

/* Adds and removes the routes and rules of VIPs.
 *
 * Each of them carries one of vipd's protocol numbers as a mark, and only marked routes and rules are ever
 * removed. Every function that changes something waits for the kernel's rtnl lock, so the event loop must not
 * call it. */

#include "io/net/kernel_reason.h"
#include "io/net/route.h"

#define GATEWAY_MARK 0x77     /* `ip route` shows this routing protocol number as `proto 119`. */
#define GATEWAY_MARK_BGP 0x78 /* BIRD announces the routes that have this number, `proto 120`. */

/* vipd's BIRD reads the routes of VIPs from this table. No rule refers to it, so it routes no packet. */
#define GATEWAY_TABLE_BGP 0x78000000
/* This table has a blackhole route for each routed VIP that is on this host or has just left it. */
#define GATEWAY_TABLE_BLACKHOLES 0x78000001

#define GATEWAY_EXISTS 1 /* The route or rule to be added exists already. */

/* A route of a VIP, with its interfaces resolved for this node. */
struct gateway
{
    /* For a route in a VRF, `table` is the VRF's table, or 0 if the VRF does not exist. */
    struct vip_route route;
    int32_t ifindex[VIP_HOPS_MAX]; /* the interface of each next hop */
    /*
     * The route's address family, 4 or 6. It is stored separately, because a default route without a gateway
     * contains no address from which it could be derived.
     */
    uint8_t family;
    uint8_t mark; /* the route's protocol number, or 0 for GATEWAY_MARK */
};

/* Adds or removes a route. Removing a route that does not exist is no error.
 *
 * Returns 0, GATEWAY_EXISTS, -ENODEV if the route's VRF does not exist, or another -errno. If `ret_reason` is
 * not NULL, it receives the kernel's explanation of an error. */
[[nodiscard]] int gateway_set_route(const struct gateway *gateway, bool adds,
                                    struct kernel_reason *ret_reason);

/* Adds or removes a policy routing rule of the family 4 or 6. Removing a rule that does not exist is no
 * error.
 *
 * Returns 0, GATEWAY_EXISTS or -errno. If `ret_reason` is not NULL, it receives the kernel's
 * error message. */
[[nodiscard]] int gateway_add_or_delete_rule(const struct vip_rule *rule, uint8_t family, bool adds,
                                             struct kernel_reason *ret_reason);

/* Return the digest by which marked_routes_sweep() finds the route or rule in the kernel. They do no I/O. */
uint64_t gateway_digest_route(const struct gateway *gateway);
uint64_t gateway_digest_rule(const struct vip_rule *rule, uint8_t family);

#endif
