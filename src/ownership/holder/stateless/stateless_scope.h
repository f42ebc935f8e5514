#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SCOPE_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_SCOPE_H

/* Derives from the table which VIPs the rule governs, which of them may fail over before their owner's lease
 * ends, and their order of succession. All nodes with the same table come to the same result. */

#include "ownership/core_state.h"

/* Recomputes `core->link.governed`, `core->link.early` and their summaries. */
void link_scope_update(struct core *core);

/* Returns the node's place in the order of succession for the VIP in the slot `vip`. The lowest goes first:
 * the owner, then the nodes that satisfy `apart-from`, the preferred ones, and the voters. Ties are broken
 * differently for each VIP, so that the VIPs of a failed node spread out. All VIPs of a group have the same
 * order. */
uint64_t link_scope_get_order(const struct core *core, unsigned vip, int node);

#endif
