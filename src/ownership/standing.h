#ifndef VIPD_OWNERSHIP_STANDING_H
#define VIPD_OWNERSHIP_STANDING_H

/* Whether a node counts as a voter and as a holder of VIPs, and who would be left after the loss of some
 * nodes.
 *
 * `status`, the metrics, `plan`, `drain`, `maintenance run` and the placement all use these functions. The
 * results are complete on the leader only, which receives the heartbeats of all nodes. See
 * docs/design/survival.md. */

#include <stdbool.h>
#include <stdint.h>

#include "ownership/core.h"
#include "placement/plan.h"

/* The reason why a node does not count as a voter, or as a holder of VIPs. */
enum impairment
{
    IMPAIRMENT_NONE = 0,
    IMPAIRMENT_ABSENT,      /* The node sends no heartbeats, or is shutting down. */
    IMPAIRMENT_NO_MAJORITY, /* The node cannot exchange messages with a majority of the voters. */
    IMPAIRMENT_CLOCK,       /* The node's clock is slewed by more than a lease allows. */
    IMPAIRMENT_DISK,        /* The node cannot write to its disk. */
    IMPAIRMENT_NO_LEADER,   /* The node cannot reach this leader, but may still vote for another one. */
    IMPAIRMENT_FENCE,       /* The node's kernel rejects the packet fence. The node still votes. */
};

struct standing
{
    enum impairment as_voter;
    enum impairment as_holder;
};

/* Returns what keeps a member from counting as a voter and as a holder of VIPs. The member's role in the
 * table is not considered. */
struct standing standing_get_impairments(const struct core *core, int node, time_ns now);

/* Returns whether heartbeats and Raft's messages pass between two nodes, of which at least one is a voter. */
bool standing_can_communicate(const struct core *core, int a, int b);

/* Returns a static string that describes the impairment and follows the node's name in a message, such as
 * "cannot write to its disk". */
const char *impairment_to_string(enum impairment impairment);

/* What is left of a cluster after the loss of some nodes. */
struct survivors
{
    int n_voters;     /* the largest number of voters that one leader could work with, itself included */
    bool has_quorum;  /* whether n_voters is a majority */
    uint64_t holders; /* the nodes that would keep a lease and get the log, whichever voter leads */
};

/* Returns which voters and holders of VIPs would be left after the loss of the set of nodes `lost`. */
struct survivors standing_find_survivors(const struct core *core, uint64_t lost, time_ns now);

/* Returns the nodes that a plan for the loss of the nodes `lost` must exclude: the lost nodes, and all
 * nodes that could hold no VIP without them. */
uint64_t standing_find_lost_nodes(const struct core *core, uint64_t lost, time_ns now);

/* Finds the VIPs that no node would hold after the loss of `node`, assuming that a majority is left. VIPs
 * of other nodes that are unheld already are left out. `scratch` and `moves`, with VIPS_MAX entries, are
 * the caller's working memory. Returns the number of VIPs in the bit set `ret_vips`. */
uint32_t standing_find_lost_vips(const struct core *core, int node, time_ns now, struct plan_scratch *scratch,
                                 struct move *moves, uint64_t ret_vips[VIPS_MAX / 64]);

#endif
