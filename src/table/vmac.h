#ifndef VIPD_TABLE_VMAC_H
#define VIPD_TABLE_VMAC_H

/* The virtual MAC address of a VIP (`vip set --vmac`): 00:00:5e:00:01:NN for IPv4, 00:00:5e:00:02:NN for IPv6 (RFC 9568, 7.3), NN being the
 * number of a virtual router. It moves with the VIP, and is that VIP's alone. */

#include "table/table.h"

#define VMAC_MAX 255
#define VMAC_OF_ADDRESS 256 /* the number is the last byte of the VIP's address */
#define VMAC_TEXT_SIZE 18

/* "" and "no": none; "yes", a number of 1 to 255, or such a MAC address. False: it is none of these. */
bool vmac_parse(const char *text, uint16_t *ret);

/* The number of the VIP's virtual router; 0: it has none. */
uint8_t vmac_number(const struct addr *addr, uint16_t vmac);
void vmac_make(const struct addr *addr, uint16_t vmac, uint8_t ret[MAC_SIZE]);
const char *vmac_format(const struct addr *addr, uint16_t vmac, char ret[VMAC_TEXT_SIZE]);

/* Whether two VIPs with these would have one MAC address in one network: those that name different interfaces are in different ones. */
bool vmac_clash(const struct addr *a, const struct vip_settings *of_a, const struct addr *b, const struct vip_settings *of_b);

/* Another VIP of the table that has it, or SLOT_NONE. */
int vmac_taken(const struct table *table, int slot, const struct addr *addr, const struct vip_settings *settings);

/* Whether the VIP has a virtual MAC address, and it is that one. */
bool vmac_is(const struct vip *vip, const uint8_t mac[MAC_SIZE]);

#endif
