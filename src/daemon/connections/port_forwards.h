#ifndef VIPD_DAEMON_CONNECTIONS_PORT_FORWARDS_H
#define VIPD_DAEMON_CONNECTIONS_PORT_FORWARDS_H

/* Finds the TCP connections that a port forward (DNAT) has redirected from a VIP to this host or to one of
 * its containers. Those to other hosts follow the VIP, and those from this host are left alone too.
 * The functions return 0 or -errno. The event loop must not call them. */

#include "daemon/connections/kept_needs.h"
#include "io/net/connections.h"

struct port_forwards
{
    struct connection_list outer; /* the connections as their clients see them */
    /* A forward that changes only the port ends in a socket of the VIP. This sorted list has those sockets.
     */
    struct connection_list inner;
    struct connection_list from_owner; /* those of `outer` whose clients are on the new owner, sorted */
    /* those of `outer` that have no socket of the VIP, and are past their handshake */
    struct connection_list to_other_address;
};

/* Lists the open connections to `n` addresses, and sorts `addrs`. The caller frees the items of all lists.
 */
[[nodiscard]] int port_forwards_list(struct kept_needs *needs, struct addr *addrs, uint32_t n,
                                     bool with_handshakes, struct port_forwards *ret);

/* Deletes the conntrack entries of those listed connections that are port forwards, and sorts the list. */
[[nodiscard]] int port_forwards_delete(struct connection_list *list);

#endif
