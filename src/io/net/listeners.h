#ifndef VIPD_IO_NET_LISTENERS_H
#define VIPD_IO_NET_LISTENERS_H

/* Finds out whether programs of this host use a port. */

#include "base/addr.h"

/* Returns the number of sockets of AF_INET or AF_INET6 that listen at a TCP port, or are bound to a UDP port.
 * The time grows with the number of all such sockets, so only a worker may call this function. */
int listeners_count(uint8_t protocol, uint8_t family, uint16_t port);

/* Returns whether such a socket receives at the endpoint, or the kernel does not say. It takes as long. */
bool listeners_may_exist_at(uint8_t protocol, const struct endpoint *at);

#endif
