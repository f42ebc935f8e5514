#ifndef VIPD_DAEMON_CONNECTIONS_PORT_FORWARDS_H
#define VIPD_DAEMON_CONNECTIONS_PORT_FORWARDS_H

/* Finds the TCP connections that a port forward (DNAT) has redirected from a VIP to this host or to one of
 * its containers. Those to other hosts follow the VIP, and those from this host work without it, so these
 * functions leave them alone. They sort `addrs`,
 * and return 0 or -errno. The event loop must not call them. */

#include "daemon/connections/topology.h"
#include "io/net/connections.h"

/* Lists the open connections to `n` addresses, as their clients see them. The caller frees ret->items. */
NODISCARD int port_forwards_list(const struct topology *topology, struct addr *addrs, uint32_t n,
                                 struct connection_list *ret);

/* Deletes the conntrack entries of the connections to `n` addresses, open or not. If the sorted list `only`
 * is not NULL, the other connections stay. */
NODISCARD int port_forwards_delete(const struct topology *topology, struct addr *addrs, uint32_t n,
                                   const struct connection_list *only);

#endif
