#ifndef VIPD_API_PROBLEMS_OWN_QUORUM_H
#define VIPD_API_PROBLEMS_OWN_QUORUM_H

/* Diagnoses why this node has no quorum. */

#include "api/request/call.h"

/* Checks the address at which this node listens. If the node has no quorum, also adds problems that say why,
 * and which nodes it cannot reach. The other nodes may still hold every VIP. */
void api_diagnose_lost_quorum(const struct api_call *call);

#endif
