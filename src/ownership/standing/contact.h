#ifndef VIPD_OWNERSHIP_STANDING_CONTACT_H
#define VIPD_OWNERSHIP_STANDING_CONTACT_H

/* Determines from the nodes' heartbeats which of them can exchange messages. */

#include "ownership/core.h"

/* Returns whether heartbeats and Raft's messages pass between two nodes, of which at least one is a voter. */
bool contact_exists(const struct core *core, int a, int b);

/* Returns the subset of `voters` that can exchange messages with `node`. It includes `node` if that is in
 * `voters`. */
uint64_t contact_find_reachable_voters(const struct core *core, int node, uint64_t voters);

#endif
