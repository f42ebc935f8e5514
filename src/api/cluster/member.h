#ifndef VIPD_API_CLUSTER_MEMBER_H
#define VIPD_API_CLUSTER_MEMBER_H

/* Translates changes of the cluster's membership into commands for the Raft log. */

#include "api/request/call.h"

/* Translates "node.add" into `command`. Returns false after rejecting the request. */
bool api_add_node(const struct api_call *call, struct command *command);

/* Translates "node.set" into `command`. Returns false after rejecting the request. */
bool api_change_node(const struct api_call *call, struct command *command);

/* Translates "node.remove" into `command`. Returns false after rejecting the request. */
bool api_remove_node(const struct api_call *call, struct command *command);

/*
 * Returns whether a change to `node` has taken effect. `args` are the arguments of the "wait" request, and
 * describe the change. If the result is false, `why` receives the reason.
 */
bool api_is_node_change_in_effect(const struct api_view *view, const struct value *args, int node, char *why,
                                  size_t size);

#endif
