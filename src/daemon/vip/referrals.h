#ifndef VIPD_DAEMON_VIP_REFERRALS_H
#define VIPD_DAEMON_VIP_REFERRALS_H

/*
 * Refers the clients of a VIP that this node has held to its new owner, if the network has not passed that
 * owner's announcement (docs/design/addresses.md, "Referrals"). A referral is an ARP request or neighbour
 * solicitation from the VIP to one client, and has the new owner's MAC address as that of the VIP. Only the
 * event loop calls these functions.
 */

#include "daemon/context.h"
#include "daemon/vip/conflict.h"
#include "wire/arp_nd.h"

struct referrals;

struct referrals *referrals_new(const struct context *context, const struct conflict_detector *conflict);
void referrals_free(struct referrals *referrals);

/* Records that this node holds the VIP in `slot`, and announces it. */
void referrals_record_arrival(struct referrals *referrals, int slot);

/* Examines an ARP or ND message that has arrived on `dev`, which may be another host's announcement. */
void referrals_handle_message(struct referrals *referrals, const struct arp_nd *message, const char *dev);

/* Finds the VIPs that have moved since the last call, and schedules their referrals. */
void referrals_poll(struct referrals *referrals);

#endif
