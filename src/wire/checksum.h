#ifndef VIPD_WIRE_CHECKSUM_H
#define VIPD_WIRE_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/* The checksum of ICMPv6, TCP or UDP (RFC 8200, 8.1; RFC 9293, 3.1): over the message, its length and protocol, and the packet's addresses of 16
 * bytes (IPv4: followed by zeros). Write it big endian. For a received message with a correct checksum, the result is 0. */
uint16_t checksum_with_addresses(const uint8_t *source, const uint8_t *target, uint8_t protocol, const uint8_t *message, size_t size);

/* That of an IPv4 header, or of ICMP (RFC 1071): over the bytes alone. */
uint16_t checksum_of(const uint8_t *bytes, size_t size);

#endif
