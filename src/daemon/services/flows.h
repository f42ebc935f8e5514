#ifndef VIPD_DAEMON_SERVICES_FLOWS_H
#define VIPD_DAEMON_SERVICES_FLOWS_H

/* Sends the flows of services to the standby nodes as they begin and end, and stores those that other nodes
 * send. Datagrams may be lost; services/flow_sync.h finds that out from this module's counters. */

#include "daemon/cluster/datagrams.h"
#include "daemon/connections/sync_sessions.h"
#include "daemon/context.h"
#include "daemon/services/datapath.h"
#include "wire/flows.h"

/* The usual time limit for reading flow updates from the kernel. Heartbeats are delayed meanwhile. */
#define FLOWS_ROUTINE_BUDGET_US 1000
/*
 * The time limit for reading flow updates when a VIP moves away. It is enough to read the kernel's whole
 * queue.
 */
#define FLOWS_LEAVE_BUDGET_US 20000

struct flows;

struct flows *flows_new(const struct context *context, struct datagrams *datagrams,
                        struct datapath *datapath);
void flows_free(struct flows *flows);

/* Reads the kernel's queue of flows that have begun or ended, and sends them. Returns whether the time budget
 * ran out before the queue was empty. */
bool flows_send_updates(struct flows *flows, uint32_t budget_us);

/*
 * Sends one datagram with as many flows of `list` as fit to each node in the bit mask `nodes`. Returns the
 * number of flows in the datagram.
 */
size_t flows_send_datagram(struct flows *flows, uint64_t nodes, const struct flow_copy *list, size_t n);

/* Ends flows in the kernel, and tells the standby nodes. The list is overwritten. */
void flows_end_and_notify_standby_nodes(struct flows *flows, struct flow_copy *list, size_t n);

/* Stores the flows of one datagram from the node in that slot. The list is overwritten. Returns false if
 * this node was not ready for them. */
bool flows_receive(struct flows *flows, int node, struct flow_copy *list, size_t n);

/* Returns the sessions that count this module's datagrams. The module still owns them. */
struct sync_sessions *flows_get_sessions(const struct flows *flows);

#endif
