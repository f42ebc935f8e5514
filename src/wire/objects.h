#ifndef VIPD_WIRE_OBJECTS_H
#define VIPD_WIRE_OBJECTS_H

/* Encodes the plain objects and the groups of a table (table/object.h), in the same way for every kind. */

#include "table/object.h"
#include "wire/fields.h"

/* Writes all objects of a kind as one array of a snapshot. */
void pack_stored_objects(struct packer *packer, const struct table *table, enum object_kind kind);

/* Reads that array into `ret`, which has no such objects yet. */
void unpack_stored_objects(struct unpacker *unpacker, struct table *ret, enum object_kind kind);

#endif
