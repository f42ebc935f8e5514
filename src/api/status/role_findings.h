#ifndef VIPD_API_STATUS_ROLE_FINDINGS_H
#define VIPD_API_STATUS_ROLE_FINDINGS_H

/* Reports the nodes and backends that are barred as stale primaries (table/role_bar.h). */

#include "api/request/call.h"

/* Adds a problem to call->findings for each barred node and backend. */
void api_add_role_bar_findings(const struct api_call *call);

#endif
