#ifndef VIPD_IO_MASQUERADE_H
#define VIPD_IO_MASQUERADE_H

/* Connections through this host whose client other hosts see at an address of this host, as with Docker's MASQUERADE: netfilter translates them. */

#include "base/addr.h"

struct masquerade
{
    struct endpoint client;
    struct endpoint seen; /* what other hosts take for the client */
    struct endpoint server;
    bool udp;
};

typedef void masquerade_fn(void *ud, const struct masquerade *one);

/* Calls each() for every one to an address. Waits while the kernel walks its table of connections, some milliseconds: not for the event loop.
 * Where nothing tracks connections, there are none. 0 or -errno. */
NODISCARD int masquerade_list(const struct addr *server, masquerade_fn *each, void *ud);

#endif
