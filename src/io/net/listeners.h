#ifndef VIPD_IO_NET_LISTENERS_H
#define VIPD_IO_NET_LISTENERS_H

/* Finds out whether programs of this host use a port. A listener is a TCP socket that listens, or a UDP
 * socket that is bound. The time of a search grows with their number, so only a worker may make one. */

#include "base/addr.h"

struct listener
{
    struct endpoint at; /* The address of a socket that is bound to none has only its family. */
    bool is_udp;
    uint32_t inode; /* This tells the socket from a later one at the same port. */
};

struct listener_list
{
    struct listener *items;
    size_t n;
};

/* Returns the number of listeners of AF_INET or AF_INET6 at a port. */
int listeners_count(uint8_t protocol, uint8_t family, uint16_t port);

/* Lists all listeners but connected UDP sockets. Returns 0 or -errno. The caller frees ret->items. */
[[nodiscard]] int listeners_list(struct listener_list *ret);

/* Returns the lowest inode of the listeners that are bound to exactly this endpoint, or 0 if there is none.
 */
uint32_t listeners_find(const struct listener_list *list, const struct endpoint *at, bool is_udp);

/* Does the same for the listeners that receive at every address of the endpoint's family. */
uint32_t listeners_find_wildcard(const struct listener_list *list, const struct endpoint *at, bool is_udp);

#endif
