#ifndef VIPD_TABLE_ARP_LIMIT_H
#define VIPD_TABLE_ARP_LIMIT_H

/* Says in which clusters frames of ARP and neighbour discovery wait for their turn
 * (docs/design/addresses.md, "The limit"). */

#include "base/base.h"

/* Without `announce.rate`, a cluster with more VIPs than this puts speed before a switch's limit. */
#define ARP_LIMIT_VIPS_MAX 8

struct table;

/* Returns the number of enabled VIPs, but counts only one beyond ARP_LIMIT_VIPS_MAX. */
uint32_t arp_limit_count_vips(const struct table *table);

/* `rate` is the setting `announce.rate`, and `n_vips` is that number. */
static inline bool arp_limit_applies(uint32_t rate, uint32_t n_vips)
{
    return rate > 0 || (n_vips > 0 && n_vips <= ARP_LIMIT_VIPS_MAX);
}

#endif
