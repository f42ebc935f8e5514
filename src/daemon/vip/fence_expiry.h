#ifndef VIPD_DAEMON_VIP_FENCE_EXPIRY_H
#define VIPD_DAEMON_VIP_FENCE_EXPIRY_H

/* Lets the packet fence stop filtering stateless and managed VIPs once this daemon is gone, so that another
 * program can serve their addresses (docs/design/fence.md#without-a-daemon). */

#include "daemon/context.h"
#include "daemon/fence/map.h"
#include "daemon/fence/packet_fence.h"

/* It starts as zeros. */
struct fence_expiry
{
    const struct table *table; /* of the last update; it is only compared */
    uint64_t table_changed;    /* table->changed as of the last update */
    uint64_t digest;           /* of the addresses that the fence has, or 0 if it has none */
};

/* Gives the fence those VIPs, and postpones its expiry. Call it after a change, and every second. */
void fence_expiry_update(struct fence_expiry *expiry, const struct context *context,
                         const struct packet_fence *fence, const struct fence_map *map);

#endif
