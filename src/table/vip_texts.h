#ifndef VIPD_TABLE_VIP_TEXTS_H
#define VIPD_TABLE_VIP_TEXTS_H

/* Routes, rules and tracked interfaces of the table's VIPs. Few have any, so they lie apart from struct vip, each with the bytes that it
 * has, in one place (docs/design/process.md). They are found by offsets: a copy of the whole table has them, too. */

#include "table/attribute.h"

/* A text of the VIP, by its row's bit: VIP_SET_TRACK, ...; "" where it has none, and for a VIP that is not the table's. It is there until
 * the next change of the table. */
const char *table_vip_text(const struct table *table, const struct vip *vip, uint32_t bit);
/* A copy of all of them. */
struct vip_texts table_vip_texts(const struct table *table, int slot);

/* Sets those that `set` names; whether they are others than before. */
bool table_set_vip_texts(struct table *table, int slot, const struct vip_texts *texts, uint32_t set);
/* Those of all VIPs, in place of those that `to` has. */
void table_copy_texts(struct table *to, const struct table *from);

#endif
