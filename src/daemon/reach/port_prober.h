#ifndef VIPD_DAEMON_REACH_PORT_PROBER_H
#define VIPD_DAEMON_REACH_PORT_PROBER_H

/* Probes the ports of other nodes at their request, and returns the results. */

#include "daemon/cluster/members.h"
#include "daemon/reach/probe_engine.h"
#include "io/net/arp_queue.h"

struct port_prober;

/* Returns whether this host's own server would receive a probe of that VIP, although it lacks the address. */
typedef bool is_diverted_fn(const void *ud, int vip);

struct port_prober_deps
{
    const struct members *members;
    struct probe_engine *engine;
    struct arp_queue *arp_queue;
    is_diverted_fn *is_diverted;
    const void *ud; /* for `is_diverted` */
};

struct port_prober *port_prober_new(const struct context *context, const struct port_prober_deps *deps);
void port_prober_free(struct port_prober *prober);

/* Handles the arguments of a "ports.probe" from the node with the id `from`. */
void port_prober_receive(struct port_prober *prober, uint64_t from, const struct value *args);

#endif
