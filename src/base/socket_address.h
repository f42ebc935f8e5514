#ifndef VIPD_BASE_SOCKET_ADDRESS_H
#define VIPD_BASE_SOCKET_ADDRESS_H

/* Converts between struct endpoint and the kernel's socket addresses. */

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/addr.h"

/* Converts an endpoint, whose family must be 4 or 6, to a socket address. Returns the length of *ret. */
socklen_t sockaddr_from_endpoint(const struct endpoint *endpoint, struct sockaddr_storage *ret);

/* Converts any type of struct sockaddr to an endpoint. An IPv4-mapped address becomes an IPv4 address.
 * Returns false, and leaves *ret unchanged, if the family is neither AF_INET nor AF_INET6. */
bool sockaddr_to_endpoint(const void *from, struct endpoint *ret);

#endif
