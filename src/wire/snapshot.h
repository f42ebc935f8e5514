#ifndef VIPD_WIRE_SNAPSHOT_H
#define VIPD_WIRE_SNAPSHOT_H

/* The whole table (table/table.h) as bytes, for Raft's snapshots: MessagePack, an array of format, head, nodes, groups,
 * VIPs, history, remembered requests, kept documents, the maintenance, and since format 2 the clients' sessions; only slots in use are written. The lookup indexes are derived anew. */

#include "table/table.h"

/* No snapshot is larger: a full table, with every name and list at its longest, is below this. */
#define SNAPSHOT_BYTES_MAX ((size_t)28 << 20)

/* Encodes into buf, in the table's format. -EPROTONOSUPPORT: that is none of this version's; -ENOBUFS: more than size. With
 * buf NULL only *ret_len is found: ask first, then allocate. */
[[nodiscard]] int snapshot_encode(const struct table *table, void *buf, size_t size, size_t *ret_len);

/* Decodes exactly len bytes into *ret, an empty table (table_init(), or memory from calloc(), of which it takes what the
 * snapshot fills), indexes included; equal to what was encoded. -EPROTONOSUPPORT: in a format that this
 * version does not read; -EBADMSG: malformed, a slot, count, text or reference out of its range, a name or address used
 * twice. After an error, *ret is partly filled, and the caller must discard it. So a running table is not decoded over, but
 * replaced by a decoded one. */
[[nodiscard]] int snapshot_decode(const void *bytes, size_t len, struct table *ret);

#endif
