#ifndef VIPD_IO_NET_TICKLE_H
#define VIPD_IO_NET_TICKLE_H

/* Sends tickle ACKs: TCP segments with wrong sequence numbers, to which a peer replies with an ACK. */

#include "io/net/connections.h"

/*
 * Opens a raw socket for the address family 4 or 6. Returns its descriptor or a negative errno. The kernel
 * copies every received TCP segment for such a socket, so the caller should close it soon.
 */
NODISCARD int tickle_open_socket(uint8_t family);

/*
 * Sends one tickle ACK from the connection's local end, whose address this host must have, to its remote
 * end. `ifindex` is the interface of a link-local address, or 0. Returns 0 or a negative errno; never waits.
 */
NODISCARD int tickle_send(int fd, const struct connection *connection, unsigned ifindex, uint32_t sequence);

#endif
