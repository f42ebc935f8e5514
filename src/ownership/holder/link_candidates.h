#ifndef VIPD_OWNERSHIP_HOLDER_LINK_CANDIDATES_H
#define VIPD_OWNERSHIP_HOLDER_LINK_CANDIDATES_H

/* Answers the questions that link_decision.c asks about a stateless VIP: whether the cluster gives it a
 * holder, whether this node could serve it, and which node should go first. These functions have no state. */

#include "ownership/core.h"
#include "table/last_resort.h"

/* Returns whether this node has a lease that a majority is still renewing. A lease that it continues alone,
 * as in a pair or under a long promise, does not count. */
bool link_has_quorum_lease(const struct core *core, time_ns now);

/* Returns whether `node` has a lease, as far as this node can know. `node` may be SLOT_NONE. */
bool link_is_node_leased(const struct core *core, int node, time_ns now);

/* Returns whether the VIP's owner is silent, or must wait for a previous owner that is silent. */
bool link_is_vip_unattended(const struct core *core, const struct vip *vip, time_ns now);

/* Returns whether the table and this daemon's state let this node take the VIP without a quorum. */
bool link_is_candidate(const struct core *core, const struct vip *vip);

/* Returns whether the VIP's interfaces are up on this node, its required checks pass, and the node is not
 * isolated. For a node that `is_holding` the VIP, a check without a result counts as passed. */
bool link_can_serve_vip(const struct core *core, const struct vip *vip, bool is_holding);

/* Returns whether this node has an interface for the VIP, and that interface is up. */
bool link_is_up_for_vip(const struct core *core, const struct vip *vip);

/* Returns whether the VIP's checks with `all-failed: release` pass. `is_holding` is as above. */
bool link_passes_excluding_checks(const struct core *core, const struct vip *vip, bool is_holding);

/* Returns the fitness of `node`, for which link_can_serve_vip() returns `can_serve`. */
enum link_fitness link_get_fitness(const struct table *table, const struct vip *vip, int node,
                                   bool can_serve);

/* Returns how many more turns this node waits before it takes the VIP, because it is not fit for the VIP or
 * its group. */
unsigned link_get_handicap(const struct core *core, const struct vip *vip);

/* Returns whether this node leaves the VIP to `member`, whose probe says that it can serve. `member` may be
 * SLOT_NONE. */
bool link_yields_to_prober(const struct core *core, const struct vip *vip, int member);

/* Returns whether `node` goes before `other` if they are equally fit: the owner first, then by preference.
 * Other ties are broken differently for each VIP, so that the VIPs of a failed node spread out. */
bool link_goes_before(const struct table *table, const struct vip *vip, int node, int other);

/* Returns how many candidates that are not drained go before this node. */
unsigned link_get_rank(const struct core *core, const struct vip *vip);

#endif
