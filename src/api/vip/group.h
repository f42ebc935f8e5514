#ifndef VIPD_API_VIP_GROUP_H
#define VIPD_API_VIP_GROUP_H

/* Reports groups of VIPs. A group exists while a VIP belongs to it or the cluster's document names it. */

#include "api/request/call.h"

/* Handles "group.list". Returns {rows}. */
struct value *api_list_groups(const struct api_call *call);

/* Handles "group.show". Returns the group's row with its members, or NULL after rejecting the request. */
struct value *api_show_group(const struct api_call *call);

/*
 * Returns an array with a warning for each group that has no node on which all its VIPs are allowed. If
 * `vip_rows` is not NULL, only the groups of the VIPs in that array are considered. A further warning names
 * VIPs that need a group and have none.
 */
struct value *api_warn_of_split_groups(const struct table *table, struct value_arena *arena,
                                       const struct value *vip_rows);

#endif
