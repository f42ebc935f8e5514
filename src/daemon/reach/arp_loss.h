#ifndef VIPD_DAEMON_REACH_ARP_LOSS_H
#define VIPD_DAEMON_REACH_ARP_LOSS_H

/*
 * Decides whether the probes of one owner's VIPs time out because a switch limits ARP or neighbour discovery
 * (docs/design/reachability.md, "A switch that limits ARP"). A blocked VIP stays silent, but behind such a
 * limit one VIP after the other begins to reply. Times are the prober's ticks.
 */

#include "base/base.h"

/* The suspicion ends when no further VIP has begun to reply for this long. */
#define ARP_LOSS_TICKS 25

/* A zeroed struct means that no loss is suspected. */
struct arp_loss
{
    uint32_t late_reply_tick;
};

/*
 * Records that a VIP has replied for the first time since its move, but only after a timeout.
 * `was_overdrawn` says that this node has recently exceeded its budget for ARP, without which no suspicion
 * begins. Returns whether one has begun.
 */
bool arp_loss_record_late_reply(struct arp_loss *loss, uint32_t tick, bool was_overdrawn);

/* Returns whether timeouts say nothing about the owner's VIPs at present. */
bool arp_loss_is_suspected(const struct arp_loss *loss, uint32_t tick);

#endif
