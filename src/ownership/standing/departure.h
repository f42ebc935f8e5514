#ifndef VIPD_OWNERSHIP_STANDING_DEPARTURE_H
#define VIPD_OWNERSHIP_STANDING_DEPARTURE_H

/* Promotes or demotes nodes before a planned stop of a voter that would leave the cluster without a majority,
 * so that the remaining nodes keep their VIPs (docs/design/membership.md, "Planned stops").
 *
 * This module only chooses the next promotion or demotion. roster.c proposes it like every other change of
 * the voters (rule L5). */

#include "ownership/core.h"

enum departure_change
{
    DEPARTURE_NO_CHANGE,
    DEPARTURE_PROMOTE,
    DEPARTURE_DEMOTE,
};

struct departure_step
{
    enum departure_change change;
    int node; /* the slot of the node to promote or demote */
};

/* Returns whether the table says that this process is shutting down. The stop of an earlier process on this
 * node does not count. */
bool departure_is_own_stop_recorded(const struct core *core);

/* Returns the next promotion or demotion that is needed to keep a majority without a stopping or drained
 * voter. The result is DEPARTURE_NO_CHANGE if there is none to make now. */
struct departure_step departure_get_next_step(const struct core *core, time_ns now);

/* Returns whether `node` is stopping or drained, and a promotion or demotion is still needed so that the
 * cluster keeps its majority without that node. */
bool departure_is_pending(const struct core *core, int node, time_ns now);

/* Returns whether that is so for any voter. */
bool departure_is_any_pending(const struct core *core, time_ns now);

/* Returns whether draining and stopping `node` would hand its vote to another node, so that the majority
 * survives. */
bool departure_can_hand_over_vote(const struct core *core, int node, time_ns now);

/* Returns whether promoting the standby `node` now would end a lease, because `node` does not ack this node's
 * heartbeats yet or has no lease itself. Returns false unless `node` is an acking standby
 * of an only voter. */
bool departure_awaits_acks_of(const struct core *core, int node, time_ns now);

/* Returns whether the cluster is a pair to which the setting `pair-voters: one` applies. Its vote does not
 * move for a planned stop, because users rely on which of the two nodes may fail. */
bool departure_pair_keeps_its_voter(const struct core *core);

#endif
