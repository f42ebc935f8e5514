#ifndef VIPD_DAEMON_REACH_PROBER_H
#define VIPD_DAEMON_REACH_PROBER_H

/* Runs the periodic parts of reach/ in ticks of 200 ms (docs/design/reachability.md): the checks of this
 * node's interfaces, VIPs and gateways, and the probes of other nodes' VIPs. */

#include "daemon/fence/packet_fence.h"
#include "daemon/reach/round.h"

struct prober;

struct prober *prober_new(const struct context *context, struct probe_engine *engine,
                          struct own_report *own_report, const struct packet_fence *fence,
                          struct conflict_detector *conflict);
void prober_free(struct prober *prober);

/* Starts probing. Returns false if no ICMP socket can be opened, which has been logged; the node then runs
 * without the prober. */
bool prober_open(struct prober *prober);

/* Stops probing. */
void prober_close(struct prober *prober);

/* Runs the next tick now if it is about to be due, which saves a wake-up after a heartbeat. */
void prober_tick_if_due(struct prober *prober);

/* Records a message of ARP or neighbour discovery that has arrived on the interface `dev`. */
void prober_handle_message(struct prober *prober, const struct arp_nd *message, const char *dev);

/* Returns whether the VIP has replied to echo requests, and has not answered only a SYN since. */
bool prober_knows_that_pings_pass(const struct prober *prober, int vip);

/* Returns whether probes have shown signs of a switch that limits ARP in the last hour. */
bool prober_has_suspected_arp_limit(const struct prober *prober);

#endif
