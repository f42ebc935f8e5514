#ifndef VIPD_API_PROBLEMS_KERNEL_ERRORS_H
#define VIPD_API_PROBLEMS_KERNEL_ERRORS_H

/* Reports the addresses, routes and rules of VIPs that a node's kernel rejected (table/kernel_error.h). */

#include "api/request/call.h"

/*
 * Returns an error message if the kernel of the VIP's owner rejects a route or routing rule of `vip`.
 * Returns NULL otherwise.
 */
const char *api_get_route_error(const struct table *table, const struct vip *vip);

/* Returns an array with a row {node, text} for each error that a node's kernel reports for `vip`. */
struct value *api_explain_kernel_errors(const struct api_call *call, const struct vip *vip);

/*
 * Adds a problem for each VIP of the node with the index `slot` if that node's kernel rejects a route or
 * routing rule of the VIP.
 */
void api_add_route_error_findings(const struct api_call *call, int slot);

#endif
