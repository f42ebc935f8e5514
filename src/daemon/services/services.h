#ifndef VIPD_DAEMON_SERVICES_SERVICES_H
#define VIPD_DAEMON_SERVICES_SERVICES_H

/* Loads the eBPF programs of services with the table's first service, keeps their maps current, and unloads
 * them after the last one (docs/design/services.md).
 *
 * If the kernel refuses the programs, or the node has no packet fence, that is logged and reported to the
 * cluster, and VIPs work without their services. */

#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "daemon/fence/attachment.h"
#include "daemon/fence/packet_fence.h"
#include "daemon/own_report.h"
#include "daemon/services/datapath.h"
#include "daemon/services/flow_count.h"
#include "daemon/services/flow_sync.h"
#include "daemon/services/flows.h"
#include "daemon/services/maps.h"

struct services;

struct services_deps
{
    struct own_report *own_report;
    const struct storage *storage;
    const struct packet_fence *fence;
    struct attachment *attachment;
    struct datapath *datapath;
    struct flows *flows;
    struct flow_counter *counter;
    struct flow_sync *flow_sync;
    struct service_maps *maps;
};

/* Takes over the flow tables of an earlier process. The process must still have its privileges. */
void services_inherit(void);

struct services *services_new(const struct context *context, const struct services_deps *deps);
void services_free(struct services *services);

/*
 * Starts to load the eBPF programs if the node had services before it was stopped, so that they are ready by
 * the time the table has caught up.
 */
void services_begin(struct services *services);

/*
 * Closes the eBPF programs of services, which must happen before the packet fence is closed. With
 * `keeps_programs` they stay attached. Otherwise a job of WORKER_FENCE detaches them.
 */
void services_close(struct services *services, bool keeps_programs);

/*
 * Writes the maps of the eBPF programs. If these are still being loaded, the packet fence is not attached
 * until they are, so the node takes no VIP meanwhile. Call it when the table has caught up.
 */
void services_prepare_first_attachment(struct services *services);

/* Returns whether the eBPF programs are being loaded. */
bool services_is_loading(const struct services *services);

/*
 * Brings the eBPF programs and maps up to date with the table, the health of backends and the VIPs that this
 * node may hold. The dispatcher calls it after each iteration of the loop in which it processed an event.
 */
void services_poll(struct services *services);

/* Returns whether eBPF programs of services are attached to this node's interfaces. */
bool services_can_forward(const struct services *services);

/* Returns whether this node has yet to reset connections of the disabled VIP in `slot`. */
bool services_is_resetting_vip(const struct services *services, int slot);

/* Stops forwarding for a VIP whose address is about to be removed, and sends its last flows to the standby
 * nodes. */
void services_hand_over_vip(struct services *services, const struct addr *addr);

#endif
