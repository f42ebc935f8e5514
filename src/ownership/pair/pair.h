#ifndef VIPD_OWNERSHIP_PAIR_H
#define VIPD_OWNERSHIP_PAIR_H

/* The rules for a pair, which is a cluster of two voters (docs/design/pairs.md, and P1 to P5 in
 * docs/reference/safety.md). A node "takes over" when it becomes the only voter without the other node's
 * consent. The pair's takeover terms (table/pair.h) are the conditions for that, and are unrelated to Raft's
 * terms.
 *
 * pair_takeover.c has what each node does when the other node's heartbeats stop. leader/pair_terms.c sets and
 * withdraws the takeover terms, and lease/pair_lease.c has the rules for leases and acks. */

#include "ownership/core.h"
#include "table/branch.h"

/* Returns the slots of the cluster's two members as a set. Returns 0 if the cluster does not have exactly two
 * members, or if one is being removed. */
uint64_t pair_find_two_members(const struct core *core);

/* Returns whether the cluster has exactly two members, both of which can hold VIPs, so that both should
 * vote. */
bool pair_needs_two_voters(const struct core *core);

/* Returns whether the cluster has an arbiter and exactly two members that can vote, because any others have
 * never started or were demoted by hand. These two form a pair. */
bool pair_has_only_two_candidates(const struct core *core);

/* Returns whether the cluster has two voters that have takeover terms, or should get them. */
bool pair_needs_terms(const struct core *core);

/* Handles a heartbeat which shows that its sender and this node have both taken over. Returns whether the
 * heartbeat is of that kind; nothing else in it may be used then, because it refers to another log. */
bool pair_handle_split_brain(struct core *core, const struct heartbeat *heartbeat, time_ns now,
                             struct actions *actions);

/* Ends the wait of a node that has lost a split brain. The node yields, unless the winner has stopped
 * serving. */
void pair_yield(struct core *core, struct actions *actions);

/* Describes this node's branch for a hello. `table` is its newest table, and `epoch` that of its Raft term.
 */
struct branch pair_describe_branch(const struct core *core, const struct table *table, uint32_t epoch,
                                   time_ns now);

/* Returns whether this node has taken over from the other node, and has changed the configuration since. */
bool pair_has_changes_since_takeover(const struct core *core);

/* Returns the time of the configuration's last change if this node's heartbeats must report it, or else 0. */
int64_t pair_get_reported_revision_ms(const struct core *core);

/* These functions handle the result of an arbiter program (EV_ARBITER), and a reply of the gateway or the
 * other node to an ARP or ND probe (EV_PRESENCE). */
void pair_handle_arbiter_event(struct core *core, const struct event *event);
void pair_handle_presence_event(struct core *core, const struct event *event);

void pair_fill_heartbeat(const struct core *core, struct heartbeat *heartbeat);

/* Does what is due when the other node of a pair stops responding: queries the arbiter program, probes the
 * gateway and the other node, or takes over. */
void pair_step(struct core *core, time_ns now, struct actions *actions);

/* Handles EV_EPOCH: this node has begun an epoch by a takeover, or has met another branch. */
void pair_handle_epoch_event(struct core *core, const struct event *event, struct actions *actions);

#endif
