#ifndef VIPD_WIRE_CHECKSUM_H
#define VIPD_WIRE_CHECKSUM_H

/* The Internet checksum (RFC 1071), for packets that vipd builds or parses itself. */

#include <stddef.h>
#include <stdint.h>

/* Computes the checksum of ICMPv6, TCP or UDP, including the pseudo-header (RFC 8200, 8.1; RFC 9293, 3.1).
 * `source` and `target` have 16 bytes each; an IPv4 address is followed by zeros. Returns the checksum,
 * which the caller writes big endian, or 0 for a received message whose checksum is correct. */
uint16_t checksum_with_addresses(const uint8_t *source, const uint8_t *target, uint8_t protocol,
                                 const uint8_t *message, size_t size);

/* Returns the checksum of an IPv4 header or an ICMP message, which has no pseudo-header (RFC 1071). */
uint16_t checksum_compute(const uint8_t *bytes, size_t size);

#endif
