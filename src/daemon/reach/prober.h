#ifndef VIPD_DAEMON_REACH_PROBER_H
#define VIPD_DAEMON_REACH_PROBER_H

/* Reachability prober: tests whether the VIPs of other nodes reply (docs/design/reachability.md).
 *
 * Every 200 ms it probes up to 48 VIPs that have moved or failed, and up to 4 others, so its cost does not
 * grow with the cluster. After two timeouts of ICMP it tries TCP. A timeout counts only if other hosts reply
 * on the same interface; otherwise this node may be the one that is cut off. Heartbeats carry the results to
 * the leader. */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/own_report.h"
#include "daemon/vip/conflict.h"

struct prober;

struct prober *prober_new(const struct context *context, struct own_report *own_report,
                          const struct packet_fence *fence, struct conflict_detector *conflict);
void prober_free(struct prober *prober);

/* Starts probing. Returns false if no ICMP socket can be opened, which has been logged; the node then runs
 * without the prober. */
bool prober_open(struct prober *prober);

/* Stops probing, and closes the sockets. */
void prober_close(struct prober *prober);

/* Runs the next tick now if it is about to be due, which saves a wake-up after a heartbeat. */
void prober_tick_if_due(struct prober *prober);

/* Records which MAC address has claimed the VIP of another node in ARP or ND. */
void prober_record_vip_claim(struct prober *prober, int vip, const uint8_t mac[MAC_SIZE]);

/* Passes a message of ARP or ND to the check that may be waiting for it. */
void prober_handle_message(struct prober *prober, const struct arp_nd *message);

/* Records that an ARP or ND packet has shown the MAC address of a host whose address is not a VIP. */
void prober_record_neighbour_mac(struct prober *prober, const struct addr *addr, const uint8_t mac[MAC_SIZE]);

/* Returns whether probes have shown signs of a switch that limits ARP in the last hour. */
bool prober_has_suspected_arp_limit(const struct prober *prober);

#endif
