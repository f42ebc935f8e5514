#ifndef VIPD_IO_NET_MARKED_ROUTES_H
#define VIPD_IO_NET_MARKED_ROUTES_H

/* Finds and deletes the routes and rules that have one of vipd's protocol numbers, whichever process has
 * added them. */

#include <linux/netlink.h>
#include <stdint.h>

#include "base/addr.h"

/* A route or rule that the kernel has. */
struct marked_route
{
    uint32_t table;
    uint32_t rule_priority; /* 0 for a route */
    uint64_t digest;
};

typedef bool marked_route_filter(void *ud, const struct marked_route *found);

/* Returns a digest that is the same for the request that adds a route or rule, and for the kernel's listing
 * of it. It ignores a gateway's interface, which the kernel may choose. Returns 0 for another message. */
uint64_t marked_routes_digest_message(const struct nlmsghdr *message);

/* Deletes all marked routes and rules but those for which `stays` returns true. It may be nullptr. The call
 * waits for the kernel's rtnl lock. Returns 0 or the first -errno. */
[[nodiscard]] int marked_routes_sweep(marked_route_filter *stays, void *ud);

#endif
