#ifndef VIPD_TABLE_VIP_VMAC_H
#define VIPD_TABLE_VIP_VMAC_H

/* A VIP can have a virtual MAC address (`vip set --vmac`), which moves with the VIP and belongs to it
 * alone. As in VRRP (RFC 9568, 7.3), the address is 00:00:5e:00:01:NN for IPv4 and 00:00:5e:00:02:NN for
 * IPv6, where NN is the virtual router id.
 *
 * A VIP's `vmac` setting is 0 for no virtual MAC address, a virtual router id, or VMAC_FROM_ADDRESS. */

#include "table/table.h"

#define VMAC_MAX 255
/* With this setting, the virtual router id is the last byte of the VIP's address. */
#define VMAC_FROM_ADDRESS 256
#define VMAC_TEXT_SIZE 18

/* Parses a `vmac` setting: "no" or an empty string, "yes", a number from 1 to 255, or a VRRP MAC address.
 * Returns false if the string is invalid. */
bool vmac_parse(const char *text, uint16_t *ret);

/* Returns the virtual router id of a VIP with this address and `vmac` setting, or 0 if it has none. */
uint8_t vmac_get_router_id(const struct addr *addr, uint16_t vmac);

/* Computes the virtual MAC address of a VIP with this address and `vmac` setting. */
void vmac_compute_address(const struct addr *addr, uint16_t vmac, uint8_t ret[MAC_SIZE]);

/* Formats the virtual MAC address of a VIP with this address and `vmac` setting. Returns `ret`. */
const char *vmac_format(const struct addr *addr, uint16_t vmac, char ret[VMAC_TEXT_SIZE]);

/* Returns whether two VIPs would have the same virtual MAC address in the same network. VIPs that name
 * different interfaces are assumed to be in different networks. */
bool vmac_addresses_conflict(const struct addr *a, const struct vip_settings *settings_a,
                             const struct addr *b, const struct vip_settings *settings_b);

/* Returns the slot of a VIP, other than `slot`, whose virtual MAC address conflicts with the one that
 * `addr` and `settings` would give. Returns SLOT_NONE if there is no conflict. */
int vmac_find_conflicting_vip(const struct table *table, int slot, const struct addr *addr,
                              const struct vip_settings *settings);

/* Returns whether the VIP has a virtual MAC address that equals `mac`. */
bool vmac_belongs_to_vip(const struct vip *vip, const uint8_t mac[MAC_SIZE]);

#endif
