#ifndef VIPD_API_STATUS_STATUS_H
#define VIPD_API_STATUS_STATUS_H

/* Handlers of the operations that describe the whole cluster or this daemon. */

#include "api/request/call.h"

/* Handles "status". Returns an overview of the cluster's nodes, VIPs, services and problems. */
struct value *api_show_status(const struct api_call *call);

/* Handles "leader". Returns {leader, id, quorum}. */
struct value *api_show_leader(const struct api_call *call);

/*
 * Handles "settings". Returns the cluster's settings, with the heartbeat and lease times that are in force.
 */
struct value *api_show_settings(const struct api_call *call);

/* Handles "daemon". Returns the state and the counters of this node's daemon. */
struct value *api_show_daemon(const struct api_call *call);

#endif
