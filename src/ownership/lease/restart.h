#ifndef VIPD_OWNERSHIP_LEASE_RESTART_H
#define VIPD_OWNERSHIP_LEASE_RESTART_H

/* What the API needs to know of other nodes' restarts. */

#include "ownership/core.h"

/* Returns whether the node has announced a restart, and its next process can send no heartbeats because there
 * is no leader. */
bool core_has_restarted_without_leader(const struct core *core, int node);

/* Returns whether another node may be restarting, and still has time to get its lease again. */
bool core_is_node_restarting(const struct core *core, int node, time_ns now);

#endif
