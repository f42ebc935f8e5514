#ifndef VIPD_DAEMON_SERVICES_FLOW_SYNC_H
#define VIPD_DAEMON_SERVICES_FLOW_SYNC_H

/*
 * Makes sure that the standby nodes have all flows, so that connections survive a move of their VIP. Here, a
 * standby node is any other node that may hold a VIP of a service.
 *
 * A standby node could compute the backend of most flows by itself. It cannot for flows that began before the
 * set of backends changed, nor for flows in which the backend sends before the client does. So the forwarding
 * node starts a session with each standby node, sends it a full copy of the flow table, and from then on the
 * updates (services/flows.h). Once a second, the forwarding node asks how many datagrams have arrived. After
 * a lost datagram or a restart, a new session begins.
 *
 * A planned move waits until the next owner has confirmed all flows, or until a timeout.
 */

#include "daemon/cluster/datagrams.h"
#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/programs/hooks.h"
#include "daemon/services/datapath.h"
#include "daemon/services/flow_count.h"
#include "daemon/services/flows.h"

struct flow_sync;

struct flow_sync_deps
{
    const struct members *members;
    struct datagrams *datagrams;
    struct hooks *hooks;
    struct datapath *datapath;
    struct flows *flows;
    struct flow_counter *counter;
};

struct flow_sync *flow_sync_new(const struct context *context, const struct flow_sync_deps *deps);
void flow_sync_free(struct flow_sync *sync);

/* Starts the module's timer, or makes it fire at once, because there may be something to send. */
void flow_sync_schedule_tick_now(struct flow_sync *sync);

/*
 * Stops the timer, and ends all sessions. VIP moves that are waiting for this module go on when the timeout
 * of the ownership state machine expires.
 */
void flow_sync_stop(struct flow_sync *sync);

/* Starts a new session with a node that has connected, because it may have restarted. */
void flow_sync_on_peer_connected(struct flow_sync *sync, uint64_t id);

/* Handles a datagram about flows from the node in that slot. */
void flow_sync_receive(struct flow_sync *sync, int node, const void *bytes, size_t len);

/* Returns since when this node has been receiving the flows of that node, in seconds of daemon_now(), or 0.
 */
uint32_t flow_sync_get_receive_start_s(const struct flow_sync *sync, int node);

/*
 * Executes ACT_HOOK for HOOK_BEFORE_RELEASE. It delays the user's hook, and with it the VIP's release, until
 * the next owner has the VIP's flows. For a disabled VIP it waits until the connections have been reset.
 */
void flow_sync_delay_vip_release(struct flow_sync *sync, const struct action *action);

#endif
