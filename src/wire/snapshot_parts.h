#ifndef VIPD_WIRE_SNAPSHOT_PARTS_H
#define VIPD_WIRE_SNAPSHOT_PARTS_H

/* Declarations that the source files for snapshots share, and the field tables (wire/fields.h) that only
 * snapshots use. */

#include "table/table.h"
#include "wire/fields.h"

extern const struct field SNAPSHOT_HEAD[]; /* the cluster-wide members of struct table */
extern const struct field SNAPSHOT_NODE[];
extern const struct field SNAPSHOT_CHECK[];
/* A VIP is encoded as SNAPSHOT_VIP, then its user hooks, which struct vip does not contain, then
 * SNAPSHOT_VIP_STATE. */
extern const struct field SNAPSHOT_VIP[];
extern const struct field SNAPSHOT_VIP_STATE[];
/*
 * A history entry is encoded as SNAPSHOT_HISTORY, then the string that table_history_was() returns (a VIP's
 * previous name or a drained backend), then SNAPSHOT_HISTORY_NAMES.
 */
extern const struct field SNAPSHOT_HISTORY[];
extern const struct field SNAPSHOT_HISTORY_NAMES[];
extern const struct field SNAPSHOT_DEDUP[];
extern const struct field SNAPSHOT_KEPT[];
extern const struct field SNAPSHOT_MAINTENANCE[];

/* Writes the clients' sessions, oldest first, and the replies that their ring buffer still contains. */
void snapshot_pack_sessions(struct packer *packer, const struct sessions *sessions);

/* Reads the clients' sessions into `ret`, which must be empty. The unpacker fails if they
 * are inconsistent. */
void snapshot_unpack_sessions(struct unpacker *unpacker, struct sessions *ret);

/* Returns how many entries a ring buffer of `size` entries contains after `n` were written to it. */
static inline size_t count_ring_entries(uint64_t n, size_t size)
{
    return n < size ? (size_t)n : size;
}

/* Returns whether all references within a table that was read from a snapshot are valid. The table's
 * indexes must have been built. */
bool snapshot_references_are_valid(const struct table *table);

#endif
