#ifndef VIPD_API_VIP_CHECK_H
#define VIPD_API_VIP_CHECK_H

/* Reports health checks and their results. */

#include "api/request/call.h"

/* Returns the row that describes the health check in `slot`, with its result on each node. */
struct value *api_make_check_row(const struct api_call *call, int slot);

/* Handles "check.own". Returns {node, rows} with the latest result of each check that this node runs. */
struct value *api_list_local_check_results(const struct api_call *call);

/* Returns the bit set of the VIP's health checks that fail on `node`, or 0 if `node` is SLOT_NONE. */
uint64_t api_get_failing_checks(const struct table *table, const struct vip *vip, int node);

/* Checks that no VIP or group uses the health check `name`, which must exist. Returns false after rejecting
 * the request. */
bool api_require_unused_check(const struct api_call *call, const char *name);

/* Translates "check.unbar" into `command`. Returns false after rejecting the request. */
bool api_unbar_node(const struct api_call *call, struct command *command);

#endif
