#ifndef VIPD_TABLE_STORED_OLDER_CAUSES_H
#define VIPD_TABLE_STORED_OLDER_CAUSES_H

/* Infers the causes of events that were written before STORED_CAUSE_FORMAT. The inference depends on today's
 * configuration, and may be wrong if that has changed. A new kind of condition needs nothing here. */

#include "table/table.h"

/* Returns the likely cause of a move with REASON_HEALTH, or CONDITION_NONE. If that is a check, *ret_check
 * points to its name in the table. */
enum condition_kind older_causes_infer_move(const struct table *table, const struct history *move,
                                            const char **ret_check);

/* Returns the likely cause of a HISTORY_REFUSED or HISTORY_ACCEPTED event. */
enum condition_kind older_causes_infer_refusal(const struct table *table, const struct history *entry);

#endif
