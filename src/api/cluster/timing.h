#ifndef VIPD_API_CLUSTER_TIMING_H
#define VIPD_API_CLUSTER_TIMING_H

/* Reports the cluster's timing, and the delays that determine it (docs/design/auto-timing.md). */

#include "api/request/call.h"

/* Puts the timing that is in force into `result`, and `timing_change` while a change is in progress. */
void api_put_timing(const struct api_call *call, struct value *result);

/* Returns a message if the automatic timing was slowed down because of `node`. Returns NULL otherwise. */
const char *api_describe_timing_slowdown(const struct api_call *call, int node);

/* Adds a finding that says whether the hosts keep up with the timing. Delays are a problem only if the
 * cluster cannot choose a slower timing by itself. */
void api_add_timing_finding(const struct api_call *call);

#endif
