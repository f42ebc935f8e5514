#ifndef VIPD_BASE_SOCKET_ADDRESS_H
#define VIPD_BASE_SOCKET_ADDRESS_H

/* Endpoints to the kernel's socket addresses and back. */

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/addr.h"

/* Length of what was written. The endpoint has an address (family 4 or 6). */
socklen_t sockaddr_from(const struct endpoint *at, struct sockaddr_storage *ret);

/* Of any struct sockaddr. IPv4-mapped addresses become IPv4. False, and *ret untouched, for another family. */
bool sockaddr_to(const void *from, struct endpoint *ret);

#endif
