#ifndef VIPD_API_PROBLEMS_OWN_H
#define VIPD_API_PROBLEMS_OWN_H

/* Access to the results of the diagnostics that each node runs on itself. */

#include "api/request/call.h"

/* What to do about a node that has more interfaces than it can report. */
#define LINK_LIMIT_ADVICE                                                                                    \
    "delete unused interfaces, or list the ones for VIPs under interfaces: in the node configuration file; " \
    "if all need VIPs, divide them between two clusters on separate hosts"

/*
 * Returns the latest diagnostic results that `node` has sent about itself, in the form of api_own_report(),
 * or NULL if it has sent none. For this node, the diagnostics are run on each call.
 */
const struct value *api_get_node_self_diagnostics(const struct api_call *call, int node);

/* Returns the set of checks whose program `node` cannot run, as far as it has reported that. */
uint64_t api_get_unrunnable_checks(const struct api_view *view, int node);

#endif
