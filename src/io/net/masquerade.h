#ifndef VIPD_IO_MASQUERADE_H
#define VIPD_IO_MASQUERADE_H

/* Lists the connections to which netfilter on this host applies source NAT, as Docker's MASQUERADE rule does
 * for containers. Other hosts see such a connection as coming from an address of this host. */

#include "base/addr.h"

/* One TCP or UDP connection with source NAT. */
struct masquerade
{
    struct endpoint client; /* the client's address and port before NAT */
    struct endpoint seen;   /* the client's address and port after NAT, as other hosts see them */
    struct endpoint server;
    bool udp;
};

typedef void masquerade_cb(void *ud, const struct masquerade *connection);

/* Calls `cb` for each connection to `server` that has source NAT. A host without connection tracking has
 * none.
 *
 * Returns 0 or -errno. The kernel needs some milliseconds to walk its conntrack table, so the event loop must
 * not call this function. */
[[nodiscard]] int masquerade_list_connections(const struct addr *server, masquerade_cb *cb, void *ud);

#endif
