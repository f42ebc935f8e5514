#ifndef VIPD_DAEMON_PORTS_PORT_WATCH_H
#define VIPD_DAEMON_PORTS_PORT_WATCH_H

/* Finds out for each port that clients use whether it works on this node, and keeps the table and the
 * reports about clients up to date (docs/design/readiness.md). */

#include "daemon/cluster/raft_node.h"
#include "daemon/connections/keeper.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/ports/client_reports.h"
#include "daemon/programs/hooks.h"
#include "daemon/reach/port_prober.h"
#include "wire/control.h"

struct port_watch;

struct port_watch_deps
{
    const struct packet_fence *fence;
    const struct hooks *hooks;
    const struct members *members;
    const struct keeper *keeper;
    struct raft_node *raft;
    struct probe_engine *engine;
    struct arp_queue *arp_queue;
    struct client_reports *reports;
};

struct port_watch *port_watch_new(const struct context *context, const struct port_watch_deps *deps);
void port_watch_free(struct port_watch *watch);

/* Waits for a running survey. Call it before the packet fence is closed. */
void port_watch_close(struct port_watch *watch);

/* Starts a survey if one is due. A cluster without clients needs none. */
void port_watch_poll(struct port_watch *watch);

/* Returns the lowest log index of a planned move to this node whose verdict the leader must wait for, or 0.
 */
uint64_t port_watch_get_trial_index(struct port_watch *watch);

/* Handles a request about clients or ports from the node with the id `from`. Returns false for any other. */
bool port_watch_receive(struct port_watch *watch, uint64_t from, const struct control_request *request);

#endif
