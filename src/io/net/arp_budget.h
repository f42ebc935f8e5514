#ifndef VIPD_IO_NET_ARP_BUDGET_H
#define VIPD_IO_NET_ARP_BUDGET_H

/*
 * Counts the frames of ARP and neighbour discovery that this node causes, against the rate that a strict
 * switch still passes (docs/design/addresses.md, "The budget"). It is a token bucket, like a switch's own.
 *
 * The budget delays nothing by itself. An urgent frame is sent at once, and the budget says whether it may
 * have been dropped. A frame that can wait is sent when the bucket is full. Only the event loop uses it.
 */

#include "base/base.h"

/* The size of the bucket in frames. */
#define ARP_BUDGET_BURST 10

/* A zeroed struct is a full bucket. */
struct arp_budget
{
    uint32_t n_vips;       /* The rate depends on this number of VIPs that the node announces. */
    uint64_t full_at_us;   /* The bucket is full from this time on. */
    uint64_t overdrawn_ms; /* the last time at which a frame found the bucket empty, or 0 */
};

/* Returns the budget's frames per second for a number of VIPs. */
uint32_t arp_budget_get_rate(uint32_t n_vips);

/* Counts one frame. Returns whether it was within the budget. */
bool arp_budget_charge(struct arp_budget *budget, uint64_t now_ms);

/*
 * Returns the time from which a frame that can wait may be sent. `last_ms` is the time of the previous such
 * frame. Urgent frames cannot delay it for more than a second after that.
 */
uint64_t arp_budget_get_next_turn_ms(const struct arp_budget *budget, uint64_t last_ms);

/* Returns whether a frame has exceeded the budget in the last `within_ms`. */
bool arp_budget_was_overdrawn(const struct arp_budget *budget, uint64_t now_ms, uint64_t within_ms);

#endif
