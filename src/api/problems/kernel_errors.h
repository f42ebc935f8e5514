#ifndef VIPD_API_PROBLEMS_KERNEL_ERRORS_H
#define VIPD_API_PROBLEMS_KERNEL_ERRORS_H

/* Reports the addresses, routes and rules of VIPs that a node's kernel rejected (table/kernel_error.h). */

#include "api/request/call.h"

/* Returns the message about a route or rule of `vip` that its owner's kernel rejects, or NULL if there is
 * none. */
const char *api_get_route_error(const struct table *table, const struct vip *vip);

/* Returns an array with a row {node, text} for each error that a node's kernel reports for `vip`. */
struct value *api_explain_kernel_errors(const struct api_call *call, const struct vip *vip);

/* Adds a finding for each VIP of the node in `slot` whose route or rule the node's kernel rejects. */
void api_add_route_error_findings(const struct api_call *call, int slot);

#endif
