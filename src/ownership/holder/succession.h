#ifndef VIPD_OWNERSHIP_HOLDER_SUCCESSION_H
#define VIPD_OWNERSHIP_HOLDER_SUCCESSION_H

/* Chooses the node that takes a stateless VIP in an early failover (docs/design/stateless.md). All voters
 * have the same table and the same heartbeats, so each comes to the same result by itself. */

#include "ownership/core_state.h"

/* The nodes that could take the VIPs of each group. The result is valid for one step. */
struct succession_survey
{
    uint64_t usable; /* the nodes that could take any VIP */
    uint64_t of_group[GROUPS_MAX];
};

/* Finds the VIPs that the table allows to fail over early, and writes them to `ret`, which must be empty. */
void succession_find_early_vips(const struct core *core, uint64_t ret[BIT_WORDS]);

void succession_survey_nodes(const struct core *core, time_ns now, struct succession_survey *ret);

/* Returns the successor for the VIP in the slot `vip`, or SLOT_NONE. */
int succession_choose_node(const struct core *core, const struct succession_survey *survey, unsigned vip);

#endif
