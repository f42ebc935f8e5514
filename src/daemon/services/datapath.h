#ifndef VIPD_DAEMON_SERVICES_DATAPATH_H
#define VIPD_DAEMON_SERVICES_DATAPATH_H

/*
 * Holds the loaded eBPF programs of services, and tracks the forwarding state (enum balance_state) of each
 * VIP that has a service.
 *
 * A VIP's state depends on whether this node may hold it (docs/reference/safety.md, rule N2). It is updated
 * after each iteration of the loop, and before the VIP's address is added or removed.
 */

#include "api/problems/service_limits.h"
#include "daemon/context.h"
#include "io/balance/balance.h"

#define SERVED_VIPS_MAX (SERVICES_MAX * SERVICE_VIPS_MAX)
#define DATAPATH_ERROR_SIZE 192

/* A VIP of a service. A VIP of several services is listed once for each. */
struct served_vip
{
    int slot;
    struct addr addr;
    enum balance_state state;
    bool is_anycast; /* Every node forwards the VIP, so all nodes exchange its flows. */
    bool is_by_link; /* This node holds the stateless VIP by the link's decision. */
};

struct datapath;

struct datapath *datapath_new(const struct context *context);
void datapath_free(struct datapath *datapath);

/*
 * Sets the loaded eBPF programs. The caller keeps ownership of `balance`. With NULL, the function waits for
 * this module's worker job to end, and empties the list of VIPs.
 */
void datapath_set_load_balancer(struct datapath *datapath, struct balance *balance);

/* Returns the load balancer's loaded eBPF programs, or NULL if this node has none. */
struct balance *datapath_get_load_balancer(const struct datapath *datapath);

/*
 * Records whether the eBPF programs cannot be loaded: the kernel has refused them, or there is no packet
 * fence.
 */
void datapath_set_loading_refused(struct datapath *datapath, bool is_refused);

/* Returns whether the eBPF programs cannot be loaded, as datapath_set_loading_refused() has recorded. */
bool datapath_is_loading_refused(const struct datapath *datapath);

/* Sets why services do not work here, and logs that if it is new. "" says that they work. */
void datapath_set_error(struct datapath *datapath, const char *message);

/*
 * If `result`, the return value of a function of io/balance, is negative, passes that function's error
 * message to datapath_set_error().
 */
void datapath_record_error_if_failed(struct datapath *datapath, int result);

/* Returns why services do not work here, or "". */
const char *datapath_error(const struct datapath *datapath);

/* Returns the limits of services that apply to this host. */
const struct service_limits *datapath_get_limits(const struct datapath *datapath);

/* Returns the same, for the modules that find these limits. */
struct service_limits *datapath_edit_limits(struct datapath *datapath);

/* Requests that all maps be written again, after the health of a backend or the state of a VIP has changed.
 */
void datapath_mark_stale(struct datapath *datapath);

/* Returns whether datapath_mark_stale() was called since datapath_begin_map_rewrite(). */
bool datapath_is_stale(const struct datapath *datapath);

/* Empties the list of VIPs, before all maps are written again. */
void datapath_begin_map_rewrite(struct datapath *datapath);

/* Returns the last applied log index when the maps were last written, or 0 if no programs are loaded. */
uint64_t datapath_get_written_index(const struct datapath *datapath);

/* Appends a VIP to the list. Returns its current state, which the caller writes into the maps. */
enum balance_state datapath_add_vip(struct datapath *datapath, int slot);

/* Returns the VIPs that have services, and stores their number in `*ret_n`. */
const struct served_vip *datapath_get_served_vips(const struct datapath *datapath, int *ret_n);

/* Returns the first listed VIP with that address, or NULL. */
const struct served_vip *datapath_find_vip(const struct datapath *datapath, const struct addr *addr);

/* Returns a bit mask of the node slots of the other nodes that may hold any VIP that has a service. */
uint64_t datapath_get_standby_nodes(const struct datapath *datapath);

/* Writes the current state of each VIP into the maps. */
void datapath_update_vip_states(struct datapath *datapath);

/*
 * Starts a worker job that takes over the open connections of masqueraded local clients, such as containers,
 * to VIPs that have just moved to this node.
 */
void datapath_adopt_local_connections(struct datapath *datapath);

/* Records that the address of the VIP is about to be added. */
void datapath_clear_neighbour_deleted_flag(struct datapath *datapath, int slot);

/* Stops forwarding for a VIP whose address is about to be removed. Returns whether it was being forwarded;
 * the caller then sends its last flows, and calls datapath_finish_vip_handover(). */
bool datapath_begin_vip_handover(struct datapath *datapath, const struct addr *addr);

/* Records that this node no longer forwards the VIP, after its last flows have been sent. */
void datapath_finish_vip_handover(struct datapath *datapath, const struct addr *addr);

/*
 * Deletes the kernel's neighbour entry of one VIP that this node holds, if any is left to delete. That would
 * otherwise delay datapath_begin_vip_handover() when the VIP moves away.
 */
void datapath_prepare_vip_handover(struct datapath *datapath);

/* Starts to reset the connections of a disabled VIP. */
void datapath_begin_connection_resets(struct datapath *datapath, int slot);

/* Returns when datapath_begin_connection_resets() was last called for that slot, in daemon_now_ms(), or 0. */
uint64_t datapath_get_connection_resets_start_ms(const struct datapath *datapath, int slot);

/* Returns until when the connections of a disabled VIP are reset, in seconds of daemon_now(), or 0. */
uint32_t datapath_get_connection_resets_end_s(const struct datapath *datapath, int slot);

/* Returns this node's own address in the subnet of `addr`, or NULL if it has none there. */
const struct addr *datapath_find_own_address(const struct context *context, const struct addr *addr);

#endif
