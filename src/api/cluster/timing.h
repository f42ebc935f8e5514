#ifndef VIPD_API_CLUSTER_TIMING_H
#define VIPD_API_CLUSTER_TIMING_H

/*
 * Reports the cluster's timing, which is its profile of heartbeat and lease times, and the measured delays
 * of nodes that determine it (docs/design/auto-timing.md).
 */

#include "api/request/call.h"

/*
 * Adds the heartbeat and lease times that are in force to `result`. While they are being changed, it also
 * adds the key `timing_change`.
 */
void api_put_timing(const struct api_call *call, struct value *result);

/* Adds the time that a failover would take to `result`, unless the cluster has no automatic failover. */
void api_put_failover_time(const struct api_call *call, struct value *result);

/* Returns a message if a delay of `node` has made it request a longer lease. Returns NULL otherwise. */
const char *api_describe_timing_slowdown(const struct api_call *call, int node);

/*
 * Adds a diagnostic result that says whether the hosts respond fast enough for the heartbeat and lease
 * times. Delays are a problem only if the cluster cannot choose longer times by itself.
 */
void api_add_timing_finding(const struct api_call *call);

#endif
