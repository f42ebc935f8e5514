#ifndef VIPD_API_DISPATCH_METRICS_REPLY_H
#define VIPD_API_DISPATCH_METRICS_REPLY_H

/* Builds the reply to "metrics" from this node's counters and the cluster's problems. */

#include "api/request/call.h"

/* Handles "metrics". Returns {families}, which the client prints in the format of Prometheus. */
struct value *api_show_metrics(const struct api_call *call);

#endif
