#ifndef VIPD_API_PROBLEMS_HOOK_H
#define VIPD_API_PROBLEMS_HOOK_H

/* Reports how user hooks have run on this node. */

#include "api/request/call.h"

/* Handles "hook.own". Returns the latest run of each hook of one VIP, or NULL after rejecting the request. */
struct value *api_list_local_hook_runs(const struct api_call *call);

/* Adds diagnostic results for user hooks that cannot run on this node, have failed, or were dropped. */
void api_add_hook_findings(const struct api_call *call);

#endif
