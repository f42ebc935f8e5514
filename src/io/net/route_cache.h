#ifndef VIPD_IO_NET_ROUTE_CACHE_H
#define VIPD_IO_NET_ROUTE_CACHE_H

/* A connected IPv6 socket caches its route until that route's part of its table changes. A new route in the
 * table `local` is no such change, so the socket goes on sending to the link although its peer's address is
 * now the host's own. IPv4 discards all cached routes by itself. */

#include "base/addr.h"

/* Makes the sockets that use a route of the main table that contains `addr` look up their routes again. This
 * function may wait for the kernel's rtnl lock. Returns 0 or -errno. */
[[nodiscard]] int route_cache_invalidate_ipv6(const struct addr *addr);

#endif
