#ifndef VIPD_IO_GATEWAY_H
#define VIPD_IO_GATEWAY_H

/* Routes and rules that VIPs bring along: they stand in front of the host's own, and carry a mark of their own, by which nothing else is
 * removed. Each call waits for the kernel. */

#include "io/net/route.h"

#define GATEWAY_MARK 0x77 /* `proto 119` */
#define GATEWAY_MARK_BGP 0x78 /* `proto 120`: BIRD announces them */

#define ROUTE_THERE 1 /* what was to be added was there already */

struct gateway
{
    struct vip_route route; /* `table` is that of its VRF, if it has one; 0: there is none */
    int32_t ifindex[VIP_HOPS_MAX]; /* of its hops */
    uint8_t family; /* 4 or 6; also where nothing in the route tells */
    uint8_t mark;   /* 0: GATEWAY_MARK */
};

/* Adds it: 0, ROUTE_THERE, -ENODEV: no such VRF. Or removes the one that has the mark; not there: 0. Other -errno. */
NODISCARD int gateway_set(const struct gateway *gateway, bool adds);
/* Likewise a rule of that family. */
NODISCARD int gateway_set_rule(const struct vip_rule *rule, uint8_t family, bool adds);

/* Removes all that have that mark, from every table: 0, or the first -errno. */
NODISCARD int gateway_flush(uint8_t mark);

#endif
