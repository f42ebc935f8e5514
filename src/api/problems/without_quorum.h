#ifndef VIPD_API_PROBLEMS_WITHOUT_QUORUM_H
#define VIPD_API_PROBLEMS_WITHOUT_QUORUM_H

/* Reports the stateless VIPs that a node serves by the link's decision (docs/design/stateless.md). */

#include "api/problems/finding.h"
#include "api/request/call.h"

/* Returns "exclusive VIP" if the cluster has stateless VIPs too, and otherwise "VIP". */
const char *api_name_vip_that_needs_quorum(const struct api_call *call);

/* Adds the problem that this node has no quorum. The finding's effect must be that on exclusive VIPs, and is
 * replaced if there are none. */
void api_add_quorum_finding(const struct api_call *call, const char *message, const struct finding *finding);

/* Adds the problem that VIPs are served without a quorum, if there are any. */
void api_add_without_quorum_finding(const struct api_call *call);

#endif
