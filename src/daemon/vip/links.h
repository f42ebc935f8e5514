#ifndef VIPD_DAEMON_VIP_LINKS_H
#define VIPD_DAEMON_VIP_LINKS_H

/*
 * Builds the list of interfaces in this node's health report from the kernel's state.
 *
 * The list differs from the kernel's in three ways. An interface counts as up only while the packet fence is
 * in force on it. A subnet in which an interface has just lost its address stays for a few seconds. And of
 * two interfaces in one subnet, the one on which the kernel accepts packets comes first.
 */

#include "daemon/bgp/bgp.h"
#include "daemon/context.h"
#include "daemon/fence/map.h"
#include "daemon/own_report.h"
#include "daemon/vip/addresses.h"
#include "daemon/vip/conflict.h"
#include "daemon/vip/host.h"
#include "daemon/vip/routes.h"
#include "table/command.h"

struct links;

struct links_deps
{
    struct own_report *own_report;
    struct fence_map *map;
    const struct packet_fence *fence;
    struct host *host;
    struct conflict_detector *conflict;
    struct addresses *addresses;
    struct vip_routes *routes;
    const struct bgp *bgp;
};

struct links *links_new(const struct context *context, const struct links_deps *deps);
void links_free(struct links *links);

/* Sets the public key of this node's credential, which every health report carries. */
void links_set_credential(struct links *links, const uint8_t credential[CREDENTIAL_SIZE]);

/* Sets the time at which this node last gave up its branch, which every health report carries. */
void links_set_yield_time(struct links *links, uint64_t yielded_ms);

/* Records that the reachability prober runs. Without it, every interface is reported as one on which other
 * hosts answer. */
void links_expect_prober(struct links *links);

/*
 * Rebuilds this node's health report, passes it to the ownership state machine, and announces the VIPs on
 * interfaces that have come up.
 */
void links_update(struct links *links);

/* Calls links_update() if the command has changed which interfaces belong into the report. */
void links_command_applied(struct links *links, const struct command *command);

/* Returns since when the interface with the node's listening address has been down, or 0 if it is up. */
uint64_t links_get_cluster_link_down_since_ms(const struct links *links);

#endif
