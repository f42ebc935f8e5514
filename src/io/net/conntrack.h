#ifndef VIPD_IO_NET_CONNTRACK_H
#define VIPD_IO_NET_CONNTRACK_H

/* Deletes entries of netfilter's conntrack table. The event loop must not call these functions. */

#include "io/net/nlparse.h"

/*
 * Returns whether the table has no entries, or does not exist. A dump should then be skipped, because the
 * request would load kernel modules, or walk an empty table with thousands of buckets.
 */
bool conntrack_is_empty(void);

/* Returns whether the entry with these tuples is to be deleted. */
typedef bool conntrack_filter(void *ud, const struct parsed_tuple *original,
                              const struct parsed_tuple *reply);

/* Deletes the UDP entries of the address family (4 or 6) that `filter` selects. Returns 0 or -errno. */
NODISCARD int conntrack_delete_udp_flows(uint8_t family, conntrack_filter *filter, void *ud);

#endif
