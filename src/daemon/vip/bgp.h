#ifndef VIPD_DAEMON_VIP_BGP_H
#define VIPD_DAEMON_VIP_BGP_H

/* Configures BIRD with this node's BGP neighbors, and polls the state of their sessions
 * (docs/design/routed-vips.md).
 *
 * The neighbors are those in the node's file, or else the host's default gateways. BIRD learns the routes of
 * VIPs from the kernel (vip/routes.h), so its configuration names no VIP. An interface without an established
 * session carries no routed VIPs. If the file cannot be written, BIRD keeps its previous configuration. */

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
 * Sets the paths of BIRD's configuration file and control socket. Returns 0, or -ENAMETOOLONG if the path of
 * the data directory is too long.
 */
NODISCARD int bgp_open(struct bgp *bgp);

/* Closes the connection to BIRD. */
void bgp_close(struct bgp *bgp);

/*
 * Starts or stops polling BIRD, depending on whether the cluster has an AS number. If it has, this also
 * updates the metrics of the VIPs' routes.
 */
void bgp_table_changed(struct bgp *bgp);

/* Adds the BGP neighbors to a health report, and marks the report's interfaces that may carry routed VIPs. */
void bgp_fill_report(const struct bgp *bgp, struct report *report);

#endif
