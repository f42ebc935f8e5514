#ifndef VIPD_WIRE_IP_FRAGMENT_H
#define VIPD_WIRE_IP_FRAGMENT_H

/* Fragments IP packets (RFC 791, 3.2; RFC 8200, 4.5). */

#include <stddef.h>
#include <stdint.h>

/* Receives one fragment as its IP headers and its data. Both are valid only during the call. */
typedef void ip_fragment_callback(void *ud, const uint8_t *header, size_t header_len, const uint8_t *data,
                                  size_t data_len);

struct ip_fragmentation
{
    size_t mtu;
    uint32_t ipv6_id; /* the identification for the fragments of an IPv6 packet */
    /* The sender has left the TCP or UDP checksum to a network card, so it is completed in place. */
    bool has_partial_checksum;
    ip_fragment_callback *each;
    void *ud;
};

/*
 * Passes the fragments of a packet to how->each, in order. `len` may include padding. An IPv4 packet may
 * itself be a fragment, and loses its DF bit. An IPv6 packet must be UDP without extension headers.
 *
 * Returns false, without making a fragment, if the packet is malformed or the MTU is too small.
 */
bool ip_fragment_split(uint8_t *packet, size_t len, const struct ip_fragmentation *how);

#endif
