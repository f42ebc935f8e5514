#ifndef VIPD_API_CLUSTER_EXPLAIN_H
#define VIPD_API_CLUSTER_EXPLAIN_H

/* Runs the placement planner to explain why each VIP is on its node, and to predict where VIPs would move. */

#include "api/request/call.h"
#include "placement/plan.h"

/* Returns the planner's input for the current state of the cluster, as if all pending moves had finished. */
struct plan_input api_make_plan_input(const struct api_view *view);

/* Handles "explain" for a VIP, a node or a service. Returns the result, or NULL after rejecting the
 * request. */
struct value *api_explain_object(const struct api_call *call);

/* Handles "plan", which predicts the moves that follow if nodes fail or are drained. Returns the result, or
 * NULL after rejecting the request. */
struct value *api_preview_moves(const struct api_call *call);

/*
 * Returns the row that describes `move`. `table` must be the state before the move, because the VIP's old
 * owner is read from it.
 */
struct value *api_make_move_row(const struct api_call *call, const struct table *table,
                                const struct move *move);

#endif
