#ifndef VIPD_IO_NET_ROUTE_FINDER_H
#define VIPD_IO_NET_ROUTE_FINDER_H

/* Looks up many routes as `ip route get` does. A finder caches the kernel's replies, so it must live only for
 * one pass. The calls block, so the event loop must not make them. */

#include "io/net/route.h"

#define AUTO_ROUTE_FINDER CLEANUP(route_finder_close)

struct route_finder;

/* Returns 0 or -errno. */
[[nodiscard]] int route_finder_open(struct route_finder **ret);

/* Frees *finder, which may be NULL, and sets it to NULL. */
void route_finder_close(struct route_finder **finder);

/* Returns the route of a packet that this host sends. `from` may be NULL. An IPv4 source must be local. */
struct found_route route_finder_look_up(struct route_finder *finder, const struct addr *from,
                                        const struct addr *to);

#endif
