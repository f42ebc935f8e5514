#ifndef VIPD_OWNERSHIP_STANDING_VIP_CONDITIONS_H
#define VIPD_OWNERSHIP_STANDING_VIP_CONDITIONS_H

/* Lists the current conditions (table/condition.h) of a VIP. The list is complete only on the leader. */

#include "ownership/core.h"
#include "table/condition.h"

/* Lists the conditions of a VIP on its owner. The list has one for VIEW_VIP unless the VIP is held or
 * disabled. */
void conditions_list_for_vip(const struct core *core, int vip, time_ns now, struct conditions *ret);

#endif
