#ifndef VIPD_OWNERSHIP_STANDING_KIND_CHANGES_H
#define VIPD_OWNERSHIP_STANDING_KIND_CHANGES_H

/* Determines from the heartbeats which nodes may still serve a VIP as a stateless one
 * (table/vip/kind_change.h).
 */

#include "ownership/core.h"

/* Returns the members that do not yet observe the revocation at `index`. A member observes it once it has
 * applied the entry, and has no address left that its lease does not cover. */
uint64_t kind_changes_find_awaited_nodes(const struct core *core, uint64_t index);

/* Returns whether a node that is being removed may go on serving stateless VIPs, because it is not known to
 * have learnt of its removal. */
bool kind_changes_is_unaware_of_removal(const struct core *core, int node);

#endif
