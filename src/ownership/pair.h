#ifndef VIPD_OWNERSHIP_PAIR_H
#define VIPD_OWNERSHIP_PAIR_H

/* The rules for a cluster of two voters (docs/design/pairs.md, and P1 to P5 in docs/safety.md).
 *
 * pair_terms.c has the leader's decisions about the terms. pair_takeover.c has what each node does when the
 * other one is silent. */

#include "ownership/core.h"

/* ---------------------------------------------------------------- pair_terms.c */

/* Returns whether the cluster has exactly two members, both of which can hold VIPs, so that both should
 * vote. */
bool pair_needs_two_voters(const struct core *core);

/* Proposes to withdraw the terms, if any are in force. Returns whether it proposed that. */
bool pair_propose_withdrawal(struct core *core, struct actions *actions);

/* Proposes to set the terms, to withdraw outdated ones, or to record a split brain. `is_settled` says that
 * every node has applied the last change of the voters and of the terms. Returns whether it proposed a
 * command. */
bool pair_propose_terms(struct core *core, bool is_settled, time_ns now, struct actions *actions);

/* ---------------------------------------------------------------- pair_takeover.c */

/* Returns the slot of the other voter, or SLOT_NONE unless terms are in force and this node is a voter. */
int pair_get_peer(const struct core *core);

/* Returns the end of the lease that this node has without the other node's acks, or 0 (rule P1). `lease_end`
 * is the end of its lease so far. */
time_ns pair_get_continued_lease_end(const struct core *core, time_ns lease_end);

/* Returns whether this node may ack the heartbeat (rule P4). */
bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat);

/* Handles a heartbeat which shows that its sender and this node have both taken over. Returns whether the
 * heartbeat is of that kind; nothing else in it may be used then, because it refers to another log. */
bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions);

/* Handles EV_ARBITER and EV_PRESENCE. */
void pair_handle_arbiter_event(struct core *core, const struct event *event);
void pair_handle_presence_event(struct core *core, const struct event *event);

void pair_fill_heartbeat(const struct core *core, struct heartbeat *heartbeat);

/* Asks the arbiter, solicits the gateway or takes over, when that is due. */
void pair_step(struct core *core, time_ns now, struct actions *actions);

#endif
