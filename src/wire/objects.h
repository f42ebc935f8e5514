#ifndef VIPD_WIRE_OBJECTS_H
#define VIPD_WIRE_OBJECTS_H

/* Encodes the plain objects and the groups of a table (table/object.h), in the same way for every kind. */

#include "table/command.h"
#include "wire/fields.h"

/* Writes all objects of a kind as one array of a snapshot. */
void pack_stored_objects(struct packer *packer, const struct table *table, enum object_kind kind);

/* Reads that array into `ret`, which has no such objects yet. */
void unpack_stored_objects(struct unpacker *unpacker, struct table *ret, enum object_kind kind);

/* Writes the items of all plain kinds in the struct apply_command `from` as one list. */
void pack_object_items(struct packer *packer, const void *from);

/* Reads that list into the unpacker's scratch memory, and into the struct apply_command `ret`. */
void unpack_object_items(struct unpacker *unpacker, void *ret);

#endif
