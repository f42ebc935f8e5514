#ifndef VIPD_IO_SOCKADDR_H
#define VIPD_IO_SOCKADDR_H

/* Sockets for endpoints. */

#include <linux/filter.h>

#include "base/heap.h"
#include "base/socket_address.h"

#define DISCARD_PORT 9 /* for a question about routes, which sends nothing */

/* Of the family 4 or 6. */
static inline uint8_t socket_family(uint8_t family)
{
    return family == 6 ? AF_INET6 : AF_INET;
}

/* Each makes a socket that does not block and is closed on exec: its descriptor, or -errno. */
[[nodiscard]] int socket_open(int domain, int type, int protocol);
/* ... one that is connected to `to`, or on its way there; from that address of this host, or NULL. A datagram's sends nothing for it. */
[[nodiscard]] int socket_to(const struct addr *from, const struct endpoint *to, int type);

/* What has become of such a connection within that time: 0, it stands; -ETIMEDOUT; or another -errno. For `fd` it takes a -errno, which it returns. */
[[nodiscard]] int socket_await(int fd, int ms);

/* 0 or -errno. */
[[nodiscard]] int socket_set(int fd, int level, int option, int value);
[[nodiscard]] int socket_filter(int fd, struct sock_filter *steps, size_t n);
/* SO_RCVBUF or SO_SNDBUF: more than net.core allows where the capability is there, else as much as it allows. */
void socket_room(int fd, int option, int bytes);

/* Finds the source address that the kernel chooses for `to`, by that interface unless it is 0. Returns 0 or -errno. */
[[nodiscard]] int sockaddr_find_source(const struct addr *to, unsigned ifindex, struct addr *ret);

/* Whether the host has the address, on whatever interface: what it sends there comes from there. */
bool sockaddr_is_local(const struct addr *addr);

/* A socket of `type` that does not block, closed on exec, bound to `at`; a stream's with SO_REUSEADDR and small
 * segments, IPv6 without IPv4 in it. With a port, the address need not be there yet. Its descriptor, or -errno. */
[[nodiscard]] int sockaddr_bound(const struct endpoint *at, int type);
/* Where such a one is bound, with the port that the kernel chose. 0 or -errno. */
[[nodiscard]] int sockaddr_own(int fd, struct endpoint *ret);

#endif
