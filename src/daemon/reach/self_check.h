#ifndef VIPD_DAEMON_REACH_SELF_CHECK_H
#define VIPD_DAEMON_REACH_SELF_CHECK_H

/*
 * Looks for reasons why the VIPs that this node holds could not reply: a missing route, a sysctl, a
 * firewall, a gateway that does not answer ARP or ND, or routers that reject a BGP route.
 */

#include "daemon/context.h"
#include "daemon/reach/neighbours.h"
#include "daemon/reach/round.h"
#include "daemon/vip/conflict.h"

#define ECHO_TO_ROUTER                                                                                       \
    0x8000u /* This bit is set in the sequence number of the echoes that this module sends. */

struct self_check;

struct self_check *self_check_new(const struct context *context, struct reach_round *round,
                                  const struct reach_neighbours *neighbours,
                                  struct conflict_detector *conflict);
void self_check_free(struct self_check *check);

/* Resets the limit on probes of routed VIPs. The prober calls this once in each tick. */
void self_check_begin_tick(struct self_check *check);

/* Forgets what is known about a VIP, because it has moved. */
void self_check_forget_vip(struct self_check *check, int vip);

/*
 * Checks whether a VIP that this node owns can reply to clients. Returns whether that counts against the
 * tick's limit on probes.
 */
bool self_check_test_vip_can_reply(struct self_check *check, int vip);

/* Records that this host's firewall has dropped the VIP's reply to another node's probe. */
void self_check_record_dropped_reply(struct self_check *check, int vip);

/* Records the MAC address that a host has given for itself, in case it is the gateway of a VIP. */
void self_check_record_gateway_mac(struct self_check *check, const struct addr *addr,
                                   const uint8_t mac[MAC_SIZE]);

/* Handles the reply to an echo with the bit ECHO_TO_ROUTER. */
void self_check_handle_router_reply(struct self_check *check, const struct addr *router,
                                    const struct echo_tag *tag);

#endif
