#ifndef VIPD_API_REVIEW_RESULT_WARNINGS_H
#define VIPD_API_REVIEW_RESULT_WARNINGS_H

/* Warns of faults in the table that results from a change. A dry run and the change itself both get here. */

#include "api/request/call.h"

/* Appends warnings about `table`, to which a change was applied at the log index `index`. The index is 0 if
 * nothing has changed. Unless `vip_rows` is NULL, only the groups of these VIPs are considered. */
void api_warn_of_result(const struct table *table, uint64_t index, const struct value *vip_rows,
                        struct value_arena *arena, struct value *warnings);

/* Puts the key `warning` into `result` if the request makes a VIP track an interface that neither this host
 * has nor any node has reported. */
void api_warn_of_unknown_tracked_link(const struct api_call *call, struct value *result);

#endif
