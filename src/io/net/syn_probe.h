#ifndef VIPD_IO_NET_SYN_PROBE_H
#define VIPD_IO_NET_SYN_PROBE_H

/* Asks by a TCP SYN whether another host's kernel has an address, where pings may be blocked. */

#include "io/net/sockaddr.h"

/* Sends the SYN by the interface. Returns a socket that the caller must close, or a negative errno. */
NODISCARD int syn_probe_start(const struct endpoint *to, unsigned ifindex);

/* Returns whether another host has accepted or reset the connection. It does not block, and only its first
 * call sees a reset. */
bool syn_probe_is_answered(int fd, const struct addr *to);

#endif
