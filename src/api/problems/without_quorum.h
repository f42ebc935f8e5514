#ifndef VIPD_API_PROBLEMS_WITHOUT_QUORUM_H
#define VIPD_API_PROBLEMS_WITHOUT_QUORUM_H

/* Reports the stateless VIPs that a node serves by the link's decision (docs/design/stateless.md). */

#include "api/problems/finding.h"
#include "api/request/call.h"

/* Adds the problem that this node has no quorum. The finding's effect must be that on exclusive VIPs, and is
 * corrected if there are stateless ones. */
void api_add_quorum_finding(const struct api_call *call, const char *message, const struct finding *finding);

/* Adds the problem that VIPs are served without a quorum, if there are any. */
void api_add_without_quorum_finding(const struct api_call *call);

#endif
