/* Invalidates the routes that IPv6 sockets have cached; see route_cache.h. */

#include "io/net/route_cache.h"

#include "io/net/gateway.h"

/* The kernel has no request for this, but a new route invalidates all routes that contain it. The route
 * affects no packet, because the table `local` has the address. */
int route_cache_invalidate_ipv6(const struct addr *addr)
{
    const struct gateway gateway = {
        .family = 6,
        .route = {.kind = VIP_ROUTE_THROW,
                  .priority = ROUTE_METRIC,
                  .to = {.addr = *addr, .len = addr_bits(addr)},
                  .scope = VIP_SCOPE_UNSPECIFIED},
    };

    int err = gateway_set_route(&gateway, true, NULL);
    if (err < 0) {
        return err;
    }
    return gateway_set_route(&gateway, false, NULL);
}
