#ifndef VIPD_DAEMON_REACH_NEIGHBOUR_UPKEEP_H
#define VIPD_DAEMON_REACH_NEIGHBOUR_UPKEEP_H

/*
 * Keeps the kernel from sending ARP requests of its own for the addresses that this node probes
 * (docs/design/reachability.md, "A switch that limits ARP"). The kernel does not count an echo reply as a
 * sign of a neighbour. It would verify every entry twice a minute, and repeat its requests for all VIPs of a
 * failed node just when their next owner needs the room to announce them.
 *
 * The functions do nothing unless arp_limit_is_tight(). Only the event loop calls them.
 */

#include "daemon/context.h"

/* A zeroed struct is ready for use. Times are the prober's ticks. */
struct neighbour_upkeep
{
    struct job job;
    struct addr expiring; /* The job deletes the entry of this address. */
    uint32_t next_expiry_tick;
};

/* Confirms the kernel's neighbour entry of an address that has replied to an echo request. */
void neighbour_upkeep_confirm(const struct context *context, const struct addr *addr);

/*
 * Deletes the entry of a VIP that replies, if `*due_tick` has come and no other entry was deleted lately, and
 * then advances `*due_tick`. The next probe shows whether the VIP can still be resolved.
 */
void neighbour_upkeep_expire_if_due(struct neighbour_upkeep *upkeep, const struct context *context,
                                    const struct addr *vip, uint32_t tick, uint32_t *due_tick);

/* Waits for a running deletion. */
void neighbour_upkeep_close(struct neighbour_upkeep *upkeep, const struct context *context);

#endif
