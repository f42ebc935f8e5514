#ifndef VIPD_DAEMON_REACH_SELF_CHECK_H
#define VIPD_DAEMON_REACH_SELF_CHECK_H

/* Looks for reasons why the VIPs that this node holds could not reply: a missing route, a sysctl, a
 * firewall, a gateway that does not answer ARP or ND, or routers that reject a BGP route. */

#include "daemon/reach/interface_check.h"

struct self_check;

struct self_check *self_check_new(struct reach_round *round, const struct interface_check *links);
void self_check_free(struct self_check *check);

/* Opens the sockets for the retried echo requests of other nodes. Returns 0 if one is open, or -errno. */
[[nodiscard]] int self_check_open(struct self_check *check);

/* Replies to those requests, to find out whether this host's firewall drops the replies. */
void self_check_poll(struct self_check *check);

/* Checks a VIP that this node owns. */
void self_check_take_turn(struct self_check *check, int slot);

/* Discards what is known about a VIP that has moved. */
void self_check_forget_vip(struct self_check *check, int slot);

/* Records the MAC address that a host has given for itself, in case it is the gateway of a VIP. */
void self_check_handle_message(struct self_check *check, const struct arp_nd *message);

#endif
