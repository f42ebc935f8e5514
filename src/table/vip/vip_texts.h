#ifndef VIPD_TABLE_VIP_VIP_TEXTS_H
#define VIPD_TABLE_VIP_VIP_TEXTS_H

/* This module stores the string attributes of VIPs: their routes, rules, tracked interfaces, systemd units,
 * BGP communities and open ports.
 *
 * Few VIPs have any, so the strings are packed into one buffer outside struct vip (docs/design/process.md).
 * They are addressed by offsets, which stay valid in a copy of the whole table. */

#include "table/attribute/attribute.h"

/* Returns the string attribute of a VIP that `bit` selects, such as VIP_SET_TRACK. Returns "" if the
 * attribute is not set, or if `vip` does not point into the table. The string is valid until the table
 * changes. */
const char *table_get_vip_string(const struct table *table, const struct vip *vip, uint32_t bit);

/* Returns whether any VIP has a string attribute. If none has, a search of all VIPs for one is needless. */
bool table_has_vip_strings(const struct table *table);

/* Returns a copy of all string attributes of the VIP in `slot`. */
struct vip_texts table_get_vip_strings(const struct table *table, int slot);

/*
 * Sets some string attributes of a VIP. `set` is a bitmap of enum vip_set that selects the attributes.
 * Returns whether any of them has changed.
 */
bool table_set_vip_strings(struct table *table, int slot, const struct vip_texts *texts, uint32_t set);

/* Replaces the string attributes of all VIPs in `to` by those in `from`. */
void table_copy_vip_strings(struct table *to, const struct table *from);

#endif
