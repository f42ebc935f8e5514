#ifndef VIPD_API_VIP_SERVING_H
#define VIPD_API_VIP_SERVING_H

/* Reports the VIPs whose clients are not served (served.h). */

#include "api/request/call.h"

/* Adds `serving`, `served` and `outage` to the row of a VIP. If the VIP is held but not serving,
 * `serving_why` says why. */
void api_put_serving(const struct api_call *call, struct value *row, int slot, bool is_held);

/* Adds `outages` and `served_without_quorum` to the result of `status` or `doctor`. */
void api_put_outage_summary(const struct api_call *call, struct value *result);

/* Adds one problem for all VIPs that are held but not serving, and one for all whose move is overdue. */
void api_add_serving_findings(const struct api_call *call);

#endif
