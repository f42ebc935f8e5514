#ifndef VIPD_DAEMON_VIP_ROUTES_H
#define VIPD_DAEMON_VIP_ROUTES_H

/* Keeps the routes and rules of VIPs in the kernel (docs/design/addresses.md).
 *
 * One pass over all VIPs adds what vip/objects.h lists for them, and then deletes what no VIP needs any more,
 * including unused macvlan devices. A repair is a pass that also corrects addresses, and adds again what may
 * have vanished. Only routes and rules with vipd's mark are ever deleted.
 *
 * If the kernel refuses a route or rule, that is logged once, and reported to the cluster until it succeeds.
 */

#include "daemon/context.h"
#include "daemon/own_report.h"
#include "daemon/vip/addresses.h"
#include "daemon/vip/adopt.h"
#include "daemon/vip/host.h"

/* The most subnets that can be in their grace period at a time. VIPs in any further ones move at once. */
#define LOST_SUBNETS_MAX 32

/* A subnet in which an interface has just lost its address, and may soon have one again. */
struct lost_subnet
{
    char dev[DEV_SIZE];
    struct prefix subnet;
    uint64_t since_ms;
};

struct vip_routes;

struct vip_routes_deps
{
    struct own_report *own_report;
    const struct host *host;
    const struct adopt *adopt;
    struct addresses *addresses;
};

struct vip_routes_ops
{
    /* Returns whether the load balancer has yet to reset connections of the disabled VIP in `slot`. */
    bool (*is_resetting)(void *ud, int slot);
    /* Returns whether the load balancer forwards the packets that reach this node. */
    bool (*can_forward)(void *ud);
};

struct vip_routes *vip_routes_new(const struct context *context, const struct vip_routes_deps *deps,
                                  const struct vip_routes_ops *ops, void *ud);
void vip_routes_free(struct vip_routes *routes);

/*
 * Sets the subnets in which an interface has just lost its address. vipd provides their routes in place of
 * the host, from the next vip_routes_reconcile() on.
 */
void vip_routes_set_lost_subnets(struct vip_routes *routes, const struct lost_subnet *lost, int n_lost);

/* Adds the route to the subnet of an IPv4 VIP whose address is about to be added, if the host has none. The
 * VIP may become the subnet's primary address, and the kernel then adds no route for a later address of the
 * host. */
void vip_routes_prepare_subnet(struct vip_routes *routes, int slot);

/* Installs the routes and rules of a VIP whose address was just added. */
void vip_routes_install(struct vip_routes *routes, int slot);

/*
 * Returns whether this node is to announce a routed VIP by BGP while it has a lease. A node other than the
 * owner would drop the VIP's packets until its load balancer forwards them, so it waits for that.
 */
bool vip_routes_is_announcer(const struct vip_routes *routes, const struct vip *vip);

/* Adds the missing routes and rules of all VIPs, and deletes those that no VIP needs any more. */
void vip_routes_reconcile(struct vip_routes *routes);

/* Returns whether a busy kernel has delayed the change of a route or rule, or the correction of an address.
 */
bool vip_routes_are_delayed(const struct vip_routes *routes);

/* Repairs all addresses, routes and rules. Must not be called while the dispatcher executes actions. */
void vip_routes_repair(struct vip_routes *routes);

/* Schedules vip_routes_repair() a few milliseconds ahead. This is safe in any callback of the loop. */
void vip_routes_schedule_repair(struct vip_routes *routes);

/*
 * Repairs all addresses, but only a few routes and rules, which are taken in turn. This is the periodic
 * check, which finds the routes that the kernel deletes without a notification.
 */
void vip_routes_repair_next_batch(struct vip_routes *routes);

/* Schedules the repair of all addresses for the loop's next iteration. */
void vip_routes_schedule_address_repair(struct vip_routes *routes);

/* Returns a warning about a rule of the host that concerns a VIP but is too complex to be copied, or NULL.
 * The string is valid until the next call. */
const char *vip_routes_describe_uncopied_rule(struct vip_routes *routes);

#endif
