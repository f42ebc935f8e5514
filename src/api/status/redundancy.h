#ifndef VIPD_API_STATUS_REDUNDANCY_H
#define VIPD_API_STATUS_REDUNDANCY_H

/* Explains why the cluster would not survive the failure of one more node. */

#include "api/request/call.h"

/* Describes a lack of redundancy as the effect of the problem that causes it, or else in a finding of its
 * own. The problems of the nodes must be in call->findings already. */
void api_add_redundancy_finding(const struct api_call *call);

#endif
