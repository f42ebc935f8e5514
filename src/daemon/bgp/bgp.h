#ifndef VIPD_DAEMON_VIP_BGP_H
#define VIPD_DAEMON_VIP_BGP_H

/* Configures BIRD with this node's BGP neighbors, and polls the state of their sessions
 * (docs/design/routed-vips.md).
 *
 * vip/bgp_neighbors.h chooses the neighbors, and vip/bgp_file.h writes BIRD's file. BIRD learns the routes of
 * VIPs from the kernel (vip/routes.h). An interface carries routed VIPs while a router behind it has their
 * routes, and for a while after that if moving them would not help (vip/bgp_retention.h). */

#include "daemon/context.h"
#include "daemon/own_report.h"
#include "daemon/vip/host.h"
#include "daemon/vip/routes.h"

struct bgp;

struct bgp_ops
{
    /*
     * The BGP neighbors or their session states have changed, so this node's health report must be rebuilt.
     */
    void (*sessions_changed)(void *ud);
};

struct bgp_deps
{
    const struct own_report *own_report;
    const struct host *host;
    struct vip_routes *routes;
};

struct bgp *bgp_new(const struct context *context, const struct bgp_deps *deps, const struct bgp_ops *ops,
                    void *ud);
void bgp_free(struct bgp *bgp);

/*
 * Sets the paths of BIRD's configuration file and control socket, and the kernel's table for the routes.
 * Returns 0, or -ENAMETOOLONG if the path of the data directory is too long.
 */
[[nodiscard]] int bgp_open(struct bgp *bgp);

/* Closes the connection to BIRD. */
void bgp_close(struct bgp *bgp);

/*
 * Starts polling if the cluster has an AS number or the host has a routing daemon of its own, and then
 * updates the metrics of the VIPs' routes.
 */
void bgp_table_changed(struct bgp *bgp);

/* Adds the BGP neighbors to a health report, and marks the report's interfaces that may carry routed VIPs. */
void bgp_fill_report(const struct bgp *bgp, struct report *report);

#endif
