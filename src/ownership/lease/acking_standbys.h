#ifndef VIPD_OWNERSHIP_LEASE_ACKING_STANDBYS_H
#define VIPD_OWNERSHIP_LEASE_ACKING_STANDBYS_H

/* A promotion to an even number of voters raises the majority, so a lease may need the new voter's ack at
 * once (rule N1). A standby that may be promoted in that way therefore receives heartbeats, and acks them as
 * a voter does. Its acks count only once it votes. See docs/design/membership.md, "Leases during a
 * promotion". */

#include "ownership/core.h"

/* Returns the standbys that ack heartbeats. Every node derives that set from its own table. */
uint64_t acking_standbys_find(const struct core *core);

/* Returns those of them whose last ack to this node is still good for a lease. */
uint64_t acking_standbys_find_supporters(const struct core *core, time_ns now);

/* Returns whether promoting `standby` now could end the lease of a node that it does not ack yet. */
bool acking_standbys_is_ack_missing(const struct core *core, int standby, time_ns now);

/* Returns whether the table permits the promotion of this member, whatever its heartbeats say. */
bool acking_standbys_is_eligible(const struct core *core, int node);

#endif
