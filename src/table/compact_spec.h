#ifndef VIPD_TABLE_COMPACT_SPEC_H
#define VIPD_TABLE_COMPACT_SPEC_H

/* Converts between struct vip_spec and struct compact_vip_spec (command.h). */

#include "table/command.h"

/* Returns whether all strings are empty. */
bool vip_texts_are_empty(const struct vip_texts *texts);

/* Returns the compact form of `spec`. If it has strings, they are copied to `storage`, to which the result
 * points. Otherwise `storage` is not touched, and may be NULL. */
struct compact_vip_spec vip_spec_compact(const struct vip_spec *spec, struct vip_texts *storage);

/* Returns the full form, which the rows of attributes need. */
struct vip_spec vip_spec_expand(const struct compact_vip_spec *compact);

#endif
