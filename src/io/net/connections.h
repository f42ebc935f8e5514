#ifndef VIPD_IO_CONNECTIONS_H
#define VIPD_IO_CONNECTIONS_H

/* Resets the TCP connections of local addresses: sockets whose own end is there are aborted by the kernel (sock_diag's
 * SOCK_DESTROY), which sends a RST to the other end and tells the program ECONNABORTED. Sockets that listen stay. */

#include "base/addr.h"

#define CONNECTIONS_MAX 65536 /* sockets that are reset at a time; who meets more says so */

struct connections_result
{
    uint32_t reset;
    uint32_t failed; /* the kernel refused these */
    uint32_t left;   /* beyond CONNECTIONS_MAX */
    int err;         /* 0, or -errno: the sockets could not even be listed */
};

/* 0; -EOPNOTSUPP: this kernel cannot (CONFIG_INET_DIAG_DESTROY), -EPERM: this process may not (CAP_NET_ADMIN), or another -errno. */
NODISCARD int connections_can_reset(void);

/* Those of addrs[n], n at least 1, which are sorted by it. It takes 10 us for each connection: not for the event loop. */
void connections_reset(struct addr *addrs, uint32_t n, struct connections_result *ret);

#endif
