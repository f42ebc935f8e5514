#ifndef VIPD_WIRE_VRRP_H
#define VIPD_WIRE_VRRP_H

/* Recognises redundant routers by their advertisements and their virtual MAC addresses. */

#include "base/addr.h"

/* Returns whether the Ethernet frame, of any origin, is a VRRP advertisement that lists `address`. */
bool vrrp_advertises_address(const uint8_t *frame, size_t size, const struct addr *address);

/* Returns the name of the protocol whose routers share this virtual MAC address, or NULL. */
const char *vrrp_find_protocol_of_mac(const uint8_t mac[6]);

#endif
