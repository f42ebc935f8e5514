#ifndef VIPD_API_PROBLEMS_CONDITION_TEXT_H
#define VIPD_API_PROBLEMS_CONDITION_TEXT_H

/*
 * Turns conditions into the messages and findings of a reply. It fills in these additional placeholders:
 *
 *     {state}         the node's state, such as "down"
 *     {endpoint}      the node's address and port
 *     {since}         " since 08:04:50", or nothing if the time is unknown
 *     {for}           " for 5m", likewise
 *     {unit_options}  " -u a.mount -u b.service" for the VIP's units, or nothing if it has none
 */

#include "api/request/call.h"
#include "ownership/view/conditions.h"

/* Lists the conditions of the node in `slot`. */
void api_list_node_conditions(const struct api_call *call, int slot, struct conditions *ret);

/* Returns the condition's message in the call's arena, or NULL if the view does not show the condition. */
const char *api_describe_condition(const struct api_call *call, const struct condition *condition,
                                   enum condition_view view);

/* Returns the command that shows or mends the condition, in the call's arena, or NULL if it has none. */
const char *api_format_condition_command(const struct api_call *call, const struct condition *condition);

/* Adds a condition that VIEW_PROBLEM shows to call->findings. */
void api_add_condition_problem(const struct api_call *call, const struct condition *condition);

/* Returns the name that replies use for a node's state, for example "drained". */
const char *api_node_state_to_string(enum node_state state);

#endif
