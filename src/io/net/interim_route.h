#ifndef VIPD_IO_NET_INTERIM_ROUTE_H
#define VIPD_IO_NET_INTERIM_ROUTE_H

/* Netlink messages for interim routes. Such a route is in the table `local`, and makes the kernel accept a
 * VIP's packets until the VIP has its address (docs/design/addresses.md). Any thread may call these
 * functions. */

#include "io/net/nlparse.h"
#include "io/net/nlsock.h"

/* These functions return a request that the caller frees, or NULL if memory runs out. */
struct nl_msg *interim_route_build_addition(const struct addr *addr, int ifindex);
struct nl_msg *interim_route_build_deletion(const struct addr *addr);

/* Returns whether the route is an interim route. */
bool interim_route_matches(const struct parsed_route *route);

/* These functions add and delete one such route, for a VIP whose connections this host keeps. They may wait
 * for the kernel's rtnl lock. They return 0, also if there is nothing to do, or -errno. */
[[nodiscard]] int interim_route_add_on_loopback(const struct addr *addr);
[[nodiscard]] int interim_route_delete(const struct addr *addr);

/* Deletes all interim routes, whichever process has added them. This function may wait for the kernel's rtnl
 * lock. Returns 0, or -errno if a route may remain. */
[[nodiscard]] int interim_route_flush(void);

#endif
