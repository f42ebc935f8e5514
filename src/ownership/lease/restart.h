#ifndef VIPD_OWNERSHIP_LEASE_RESTART_H
#define VIPD_OWNERSHIP_LEASE_RESTART_H

/* What the API needs to know of other nodes' restarts. */

#include "ownership/core.h"

/* Returns whether the node has announced a restart, and its next process can send no heartbeats because there
 * is no leader. */
bool core_has_restarted_without_leader(const struct core *core, int node);

/* Returns whether another node may be restarting, and still has time to get its lease again. */
bool core_is_node_restarting(const struct core *core, int node, time_ns now);

/* Returns whether the VIP's owner has a new process that has adopted the address, and whose predecessor's
 * packet fence still serves it. Such a process reports nothing as held yet (N7). */
bool restart_is_vip_served_by_earlier_fence(const struct core *core, int slot, time_ns now);

#endif
