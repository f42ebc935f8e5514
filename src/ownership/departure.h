#ifndef VIPD_OWNERSHIP_DEPARTURE_H
#define VIPD_OWNERSHIP_DEPARTURE_H

/* Changes the voters before a planned stop that would end the majority, so that the nodes that stay keep
 * their VIPs (docs/design/membership.md, "Planned stops").
 *
 * This module chooses the next promotion or demotion. roster.c proposes it under rule L5, like every other
 * change of the voters. */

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

/* Returns the next change that a stopping or drained voter needs, if there is such a voter. */
struct departure_step departure_get_next_step(const struct core *core, time_ns now);

/* Returns whether `node` is stopping or drained, and the voters have yet to change for it. */
bool departure_is_pending(const struct core *core, int node, time_ns now);

/* Returns whether draining `node` would hand its vote to another node, so that the majority survives its
 * stop. */
bool departure_can_hand_over_vote(const struct core *core, int node, time_ns now);

/* Returns the standbys that receive and acknowledge heartbeats as voters do. Their acks count only from their
 * promotion on (rule N1). Without them, the step from one voter to two would end every lease, because the
 * new majority needs the second voter's ack at once. */
uint64_t departure_get_acking_standbys(const struct core *core);

/* Returns whether `node` is one of those standbys and its acks have yet to arrive, so that its promotion
 * would end leases. */
bool departure_awaits_acks_of(const struct core *core, int node, time_ns now);

#endif
