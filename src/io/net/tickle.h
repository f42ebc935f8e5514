#ifndef VIPD_IO_NET_TICKLE_H
#define VIPD_IO_NET_TICKLE_H

/* Sends tickle ACKs: TCP segments with wrong sequence numbers, to which a peer replies with an ACK. */

#include "io/net/connections.h"

/*
 * Linux's connection tracking drops a segment whose sequence or acknowledgement number is ahead of the right
 * one, and passes it if both are behind. The variants combine two numbers that are half the number space
 * apart, so in one of them both are behind.
 */
#define TICKLE_VARIANTS 4

/*
 * Opens a raw socket for the address family 4 or 6. Returns its descriptor or a negative errno. The kernel
 * copies every received TCP segment for such a socket, so the caller should close it soon.
 */
[[nodiscard]] int tickle_open_socket(uint8_t family);

/*
 * Sends one tickle ACK from the connection's local end, whose address this host must have, to its remote
 * end. `ifindex` is the interface of a link-local address, or 0, and `variant` is below TICKLE_VARIANTS.
 * Returns 0 or a negative errno; never waits.
 */
[[nodiscard]] int tickle_send(int fd, const struct connection *connection, unsigned ifindex,
                              unsigned variant);

/* Sends a reset with that sequence number in the same way, between addresses that are not link-local. */
[[nodiscard]] int tickle_send_reset(int fd, const struct connection *connection, uint32_t sequence);

/* Sends a SYN-ACK in the same way. A client replies with an ACK (RFC 5961, 4.2). Unlike a tickle ACK, it
 * creates no conntrack entry on this host, which would clash with that of a port forward. */
[[nodiscard]] int tickle_send_syn_ack(int fd, const struct connection *connection);

/* Opens a socket like tickle_open_socket(), which may send from the addresses of other hosts. */
[[nodiscard]] int tickle_open_transparent_socket(uint8_t family);

/* Sends a SYN through such a socket, from the connection's remote end to its local end. A server that has the
 * connection replies with an ACK (RFC 5961, 4.2). Connection tracking translates a SYN with any number. */
[[nodiscard]] int tickle_send_syn_to_server(int fd, const struct connection *connection);

#endif
