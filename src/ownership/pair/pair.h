#ifndef VIPD_OWNERSHIP_PAIR_H
#define VIPD_OWNERSHIP_PAIR_H

/* The rules for a pair, which is a cluster of two voters (docs/design/pairs.md, and P1 to P5 in
 * docs/reference/safety.md). A node "takes over" when it becomes the only voter without the other node's
 * consent. The pair's takeover terms (table/pair.h) are the conditions for that, and are unrelated to Raft's
 * terms.
 *
 * In pair_terms.c the leader sets and withdraws the takeover terms. pair_takeover.c has what each node does
 * when the other node's heartbeats stop. */

#include "ownership/core.h"

/* ---------------------------------------------- Setting and withdrawing the takeover terms (pair_terms.c) */

/* Returns whether the cluster has exactly two members, both of which can hold VIPs, so that both should
 * vote. */
bool pair_needs_two_voters(const struct core *core);

/* Proposes to withdraw the pair's takeover terms, if any are set. Returns whether it proposed a command. */
bool pair_propose_withdrawal(struct core *core, struct actions *actions);

/* Proposes to set the pair's takeover terms, to withdraw outdated ones, or to record a split brain.
 * `is_settled` says that every node has applied the last change of the voters and of the takeover terms.
 * Returns whether it proposed a command. */
bool pair_propose_terms(struct core *core, bool is_settled, time_ns now, struct actions *actions);

/* ---------------------------------------------------- Continuing without the other node (pair_takeover.c) */

/* Returns the slot of the pair's other voter. Returns SLOT_NONE if no takeover terms are set, or if this node
 * does not vote. */
int pair_get_peer(const struct core *core);

/* Returns the time until which a node of a pair may extend its lease without the other node's acks, or 0 if
 * it may not (rule P1). `lease_end` is the current end of the lease. */
time_ns pair_get_continued_lease_end(const struct core *core, time_ns lease_end);

/* Returns whether this node may ack the heartbeat. A node of a pair that has taken over sends no acks until
 * the other node has applied the takeover (rule P4). */
bool pair_may_ack(const struct core *core, const struct heartbeat *heartbeat);

/* Handles a heartbeat which shows that its sender and this node have both taken over. Returns whether the
 * heartbeat is of that kind; nothing else in it may be used then, because it refers to another log. */
bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions);

/* These functions handle the result of an arbiter program (EV_ARBITER), and a reply of the gateway or the
 * other node to an ARP or ND probe (EV_PRESENCE). */
void pair_handle_arbiter_event(struct core *core, const struct event *event);
void pair_handle_presence_event(struct core *core, const struct event *event);

void pair_fill_heartbeat(const struct core *core, struct heartbeat *heartbeat);

/* Does what is due when the other node of a pair stops responding: queries the arbiter program, probes the
 * gateway and the other node, or takes over. */
void pair_step(struct core *core, time_ns now, struct actions *actions);

#endif
