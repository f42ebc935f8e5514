#ifndef VIPD_WIRE_REPORT_H
#define VIPD_WIRE_REPORT_H

/* A node's report of itself to the leader, as bytes: MessagePack, an array of format, node, identity, run, witness,
 * leaving, the software's version, the first and last format that it reads, and the links: each its name, up, its
 * hardware address and its prefixes; and the changed conflicts of its VIPs. */

#include "ownership/core.h"
#include "table/format.h"

/* No report is larger: a link takes less than 320 bytes, a kernel error less than 192, and all other members less than 4096. */
#define REPORT_BYTES_MAX (4096 + 3 * BLOCKED_VIPS_MAX + 17 * DEAD_PORTS_MAX + 192 * KERNEL_ERRORS_MAX + 320 * LINK_NAMES_MAX)

/* Encodes into buf, in a format that the receiver reads; 0 and *ret_len, or -ENOBUFS. A link whose name has spaces or control characters is left out: the
 * leader would refuse it, and the whole report with it. Returns -EPROTONOSUPPORT if the format is below FORMAT_FIRST_PEER.
 * If buf is NULL, only *ret_len is computed. */
[[nodiscard]] int report_encode(const struct report *report, uint32_t format, uint8_t *buf, size_t size, size_t *ret_len);

/* Decodes all of buf; 0, or -EBADMSG or -ENOMEM with *ret untouched. Every count, length and flag is checked. */
[[nodiscard]] int report_decode(const uint8_t *buf, size_t len, struct report *ret);

#endif
