#ifndef VIPD_OWNERSHIP_STANDING_H
#define VIPD_OWNERSHIP_STANDING_H

/* Whether a node counts as a voter and as a holder of VIPs, and who would be left after the loss of some nodes.
 *
 * `status`, the metrics, `plan`, `drain`, `maintenance run` and the placement all use these functions. The results are
 * complete on the leader only, which receives the heartbeats of all nodes. See docs/design/survival.md. */

#include <stdbool.h>
#include <stdint.h>

#include "ownership/core.h"
#include "placement/plan.h"

/* Why a node does not count. */
enum impairment
{
    IMPAIRMENT_NONE = 0,
    IMPAIRMENT_ABSENT,      /* Its heartbeats do not arrive, or it is shutting down. */
    IMPAIRMENT_NO_MAJORITY, /* It cannot exchange messages with a majority of the voters. */
    IMPAIRMENT_CLOCK,       /* Its clock is slewed by more than a lease allows. */
    IMPAIRMENT_DISK,        /* It cannot write to its disk. */
    IMPAIRMENT_NO_LEADER,   /* It cannot exchange messages with this leader. It may still vote for another one. */
    IMPAIRMENT_FENCE,       /* Its kernel refuses the packet fence. It still votes. */
};

struct standing
{
    enum impairment as_voter;
    enum impairment as_holder;
};

/* Returns the standing of a member, whether or not the table makes it a voter or a holder. */
struct standing standing_of_node(const struct core *core, int node, time_ns now);

/* Returns whether heartbeats and Raft's messages pass between two nodes, of which at least one is a voter. */
bool standing_can_communicate(const struct core *core, int a, int b);

/* Returns a phrase that follows the node's name, such as "cannot write to its disk". */
const char *impairment_text(enum impairment impairment);

/* What is left of a cluster after the loss of some nodes. */
struct survivors
{
    int n_voters;     /* the largest number of voters that one leader could work with, itself included */
    bool has_quorum;  /* whether that number is a majority */
    uint64_t holders; /* the holders that would have a lease and the log, whichever of the voters leads */
};

struct survivors standing_find_survivors(const struct core *core, uint64_t lost, time_ns now);

/* Returns the nodes to exclude from a plan for the loss of the nodes `lost`: those, and all that depend on them. */
uint64_t standing_lost_with(const struct core *core, uint64_t lost, time_ns now);

/* Finds the VIPs that nobody would hold after the loss of one node, if a majority is left. VIPs of other nodes that are
 * unheld already are left out. `moves` has VIPS_MAX entries to work in. Returns the number of VIPs in `ret_vips`. */
uint32_t standing_find_lost_vips(const struct core *core, int node, time_ns now, struct plan_scratch *scratch,
                                 struct move *moves, uint64_t ret_vips[VIPS_MAX / 64]);

#endif
