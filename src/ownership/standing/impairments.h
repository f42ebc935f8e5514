#ifndef VIPD_OWNERSHIP_STANDING_IMPAIRMENTS_H
#define VIPD_OWNERSHIP_STANDING_IMPAIRMENTS_H

/* Detects the conditions (table/condition.h) that keep a node from voting or from holding VIPs. */

#include "ownership/core.h"
#include "table/condition.h"

/* Returns the first kind in the node's list that bars holding, or CONDITION_NONE. This is much faster than
 * making the list. Kinds that also bar voting come first. */
enum condition_kind conditions_find_bar(const struct core *core, int node, time_ns now);

/* Adds the node's conditions that follow from heartbeats to `list`. */
void conditions_add_impairments(const struct core *core, int node, time_ns now, struct conditions *list);

#endif
