#ifndef VIPD_IO_NET_OWN_SOCKETS_H
#define VIPD_IO_NET_OWN_SOCKETS_H

/* Finds the TCP sockets of this process, to tell them from those of the host's other programs. */

#include "base/base.h"

struct own_ports
{
    uint64_t is_used[(UINT16_MAX + 1) / 64];
};

/* Reads the local ports of these sockets. After a failure, some are missing. It visits every descriptor, so
 * only a worker may call it. */
void own_sockets_read_ports(struct own_ports *ret);

#endif
