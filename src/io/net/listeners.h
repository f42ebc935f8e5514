#ifndef VIPD_IO_NET_UDP_SOCKETS_H
#define VIPD_IO_NET_UDP_SOCKETS_H

/* Finds out whether programs of this host use a UDP port. */

#include "base/base.h"

/* Returns the number of sockets of AF_INET or AF_INET6 that are bound to the port. The time grows with the
 * number of all UDP sockets, so only a worker may call this function. */
int udp_sockets_count(uint8_t family, uint16_t port);

#endif
