#ifndef VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_ATTENDANCE_H
#define VIPD_OWNERSHIP_HOLDER_STATELESS_STATELESS_ATTENDANCE_H

/* A stateless VIP is attended while the leader and the leases give it a holder. These functions find out
 * whether that is so, and have no state. In all of them, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

/* Returns whether this node has a lease that a majority is still renewing. A lease that it continues alone,
 * as in a pair, does not count. */
bool link_has_quorum_lease(const struct core *core, time_ns now);

/* Returns the time from which this node holds its VIPs by the link's decision, unless its lease is renewed.
 */
time_ns link_attendance_get_continuation(const struct core *core);

/* Returns whether `node` has a lease, as far as this node can know. `node` may be SLOT_NONE. */
bool link_attendance_is_node_leased(const struct core *core, int node, time_ns now);

/* Returns whether the VIP is attended. */
bool link_attendance_covers_vip(const struct core *core, unsigned vip, time_ns now);

/* Returns whether all VIPs are certainly attended, without visiting them. */
bool link_attendance_covers_all(const struct core *core, time_ns now);

/* Returns whether this node may take the VIP as soon as `holder` fails to answer, because that node's
 * heartbeats have listed the VIP and are overdue. `holder` may be SLOT_NONE. */
bool link_attendance_may_fail_over_early(const struct core *core, unsigned vip, int holder);

#endif
