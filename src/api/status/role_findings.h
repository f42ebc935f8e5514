#ifndef VIPD_API_STATUS_ROLE_FINDINGS_H
#define VIPD_API_STATUS_ROLE_FINDINGS_H

/* Reports what role checks have found: a missing or duplicated primary, bars, and dead replicas. */

#include "api/request/call.h"
#include "base/problem_cause.h"

/* Adds the findings of the role check in `slot` to call->findings. `cause` is that of the check's detected
 * problem, or PROBLEM_OK. */
void api_add_role_check_findings(const struct api_call *call, int slot, enum problem_cause cause);

/* Adds a problem to call->findings for each backend that is barred, or is a dead replica. */
void api_add_backend_role_findings(const struct api_call *call);

#endif
