#ifndef VIPD_API_CLUSTER_MAINTENANCE_H
#define VIPD_API_CLUSTER_MAINTENANCE_H

/* The operations of a rolling maintenance (docs/design/maintenance.md). */

#include "api/request/call.h"

/*
 * Handles "maintenance.plan", which predicts the VIP moves that the maintenance of each node would cause.
 * Returns the result, or NULL after rejecting the request.
 */
struct value *api_plan_maintenance(const struct api_call *call);

/* Handles "maintenance.show". Returns the state of the current or last maintenance, with its steps. */
struct value *api_show_maintenance(const struct api_call *call);

/* Returns a summary of the current maintenance for "status", or NULL if no maintenance is in progress. */
struct value *api_make_maintenance_summary(const struct api_call *call);

/* Translates "maintenance.begin" into `command`. Returns false after rejecting the request. */
bool api_begin_maintenance(const struct api_call *call, struct command *command);

/* Translates the maintenance operations claim, beat, end, pause, resume and abort into `command`. Returns
 * false after rejecting the request. */
bool api_change_maintenance(const struct api_call *call, struct command *command);

/*
 * Returns whether a change to the maintenance has taken effect. A pause or an abort takes effect only when
 * the node that is being maintained has finished its step. Until then, `why` receives the reason.
 */
bool api_is_maintenance_change_in_effect(const struct api_view *view, char *why, size_t size);

#endif
