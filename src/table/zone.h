#ifndef VIPD_TABLE_ZONE_H
#define VIPD_TABLE_ZONE_H

/* This module supports link-local IPv6 VIPs. The same address can be a VIP on several interfaces, so the
 * address of such a VIP has a zone (base/addr.h), which is derived from the name of its interface. See
 * docs/design/addresses.md. */

#include "table/format.h"
#include "table/table.h"

/*
 * Returns the zone id for an interface name. It is a hash of the name, and never 0. Zone ids are stored on
 * disk, so the hash must not change.
 */
uint32_t zone_of_interface(const char *name);

/* Returns whether the prefix is a host's address in fe80::/64, and so can be a VIP once it has a zone. */
bool zone_is_valid_link_local_vip(const struct prefix *prefix);

/* Returns why a VIP cannot have this address together with these settings, or NULL if it can. */
const char *zone_validate_vip_settings(const struct addr *addr, const struct vip_settings *settings);

/* Writes the name of a link-local VIP that the user has not named, such as "fe80::1-eth0". */
void zone_make_default_vip_name(const struct addr *addr, const char *dev, char ret[NAME_SIZE]);

/* Finds a link-local VIP by a string like "fe80::1%eth0", or "fe80::1" if only one VIP has that address. A
 * prefix length may follow. A deleted VIP that is still being released is found only if no other VIP matches.
 *
 * Returns the slot, or SLOT_NONE. Sets *ret_ambiguous, unless it is NULL, to whether several VIPs match. */
int zone_find_vip(const struct table *table, const char *text, bool *ret_ambiguous);

#endif
