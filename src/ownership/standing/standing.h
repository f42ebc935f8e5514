#ifndef VIPD_OWNERSHIP_STANDING_STANDING_H
#define VIPD_OWNERSHIP_STANDING_STANDING_H

/*
 * Decides whether a node counts as a voter and as a holder of VIPs, and which nodes would still count after
 * the failure of some others.
 *
 * The vipctl commands `status`, `plan`, `drain` and `maintenance run`, the metrics and the placement of VIPs
 * all use these functions. The results are complete on the leader only, which receives the heartbeats of all
 * nodes. See docs/design/survival.md.
 */

#include <stdint.h>

#include "ownership/core.h"
#include "placement/plan.h"

/* The conditions for which a node does not count as a voter and as a holder of VIPs, or CONDITION_NONE. */
struct standing
{
    enum condition_kind as_voter;
    enum condition_kind as_holder;
};

/*
 * Returns the reasons, if any, why a member does not count as a voter and as a holder of VIPs. Whether the
 * table makes the member a voter is not considered.
 */
struct standing standing_get_impairments(const struct core *core, int node, time_ns now);

/* What is left of a cluster after the loss of some nodes. */
struct survivors
{
    int n_voters;     /* the largest number of voters that one leader could work with, itself included */
    bool has_quorum;  /* whether n_voters is a majority */
    uint64_t holders; /* the nodes that would keep a lease and receive the Raft log, whichever voter leads */
};

/* Returns which voters and holders of VIPs would be left after the loss of the set of nodes `lost`. */
struct survivors standing_find_survivors(const struct core *core, uint64_t lost, time_ns now);

/*
 * Returns the nodes that the placement must exclude when it simulates the failure of the nodes `lost`: those
 * nodes, and all nodes that could hold no VIP without them.
 */
uint64_t standing_find_lost_nodes(const struct core *core, uint64_t lost, time_ns now);

/* Returns the checks that fail on the node by its latest heartbeat. The table lacks them while it cannot
 * change. */
uint64_t standing_get_reported_failures(const struct core *core, int node);

/*
 * Returns whether this node receives the heartbeats of the VIP's owner, and knows that the owner does not
 * hold the VIP. A node that does not vote usually receives none.
 */
bool standing_knows_that_owner_lacks_vip(const struct core *core, int vip, time_ns now);

/* Returns whether this process has ever received a heartbeat of the node, or is that node. */
bool standing_has_heard_node(const struct core *core, int node);

#endif
