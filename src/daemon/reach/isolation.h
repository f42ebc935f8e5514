#ifndef VIPD_DAEMON_REACH_ISOLATION_H
#define VIPD_DAEMON_REACH_ISOLATION_H

/* Finds out whether this node is cut off from its clients, as by a firewall that drops everything
 * (docs/design/stateless.md). Its kernel still answers ARP, so no other node can see that. */

#include "daemon/reach/gateway_watch.h"
#include "daemon/reach/round.h"
#include "daemon/reach/uplinks.h"
#include "io/fence/ebpf/fence.h"

/* What is known about the replies of this node's gateways and VIPs. It begins zeroed. */
struct isolation
{
    uint64_t table_changed;
    uint64_t owners;  /* the nodes that owned stateless VIPs at `table_changed` */
    uint8_t families; /* the address families of those VIPs */
    struct uplinks uplinks;
    struct gateway_watch gateways;
    uint8_t n_ignored_ticks; /* In so many ticks, the VIPs have received packets since they last sent one. */
    bool is_isolated;
};

/* Sends the echo requests that are due in this tick, updates this node's report, and posts EV_ISOLATION if
 * the result changes. `fence` is NULL without the eBPF packet fence. */
void isolation_poll(struct isolation *isolation, const struct reach_round *round, struct fence *fence);

#endif
