/* Counts the VIPs that cause ARP frames. See arp_limit.h. */

#include "table/arp_limit.h"

#include "table/table.h"

uint32_t arp_limit_count_vips(const struct table *table)
{
    uint32_t n_vips = 0;

    for (int slot = 0; slot < table->vips_end && n_vips <= ARP_LIMIT_VIPS_MAX; slot++) {
        n_vips += vip_is_there(&table->vips[slot]) && table->vips[slot].settings.enabled;
    }
    return n_vips;
}
