#ifndef VIPD_OWNERSHIP_HOLDER_EARLY_FAILOVER_H
#define VIPD_OWNERSHIP_HOLDER_EARLY_FAILOVER_H

/* Decides when a stateless VIP need not wait for its owner's lease to end (docs/design/stateless.md). After
 * two missed heartbeats, the VIP's successor probes the owner. If the owner's kernel answers, only its daemon
 * or its heartbeats are late. In all functions, `vip` is the slot of a VIP. */

#include "ownership/core_state.h"

/* Finds the VIPs that may fail over early. */
void early_failover_table_changed(struct core *core);

/* Starts the probes of the owners whose heartbeats are missing. */
void early_failover_step(struct core *core, time_ns now, struct actions *actions);

/* Learns from a voter's answer to a heartbeat whether this node's successors are ready. */
void early_failover_record_answer(struct core *core, const struct answer *answer);

/* Records that a round of these probes has had no answer. */
void early_failover_handle_silence(struct core *core, const struct probe_round *round, time_ns now);

/* Records that `member`, which is SLOT_NONE for any other host, has answered a round of any purpose. */
void early_failover_handle_answer(struct core *core, const struct probe_round *round, int member,
                                  time_ns now);

/* Records that some host has claimed the VIP, with or without a probe. */
void early_failover_record_claim(struct core *core, unsigned vip, time_ns now);

/* Returns whether `node` has been found to have failed since its last heartbeat. */
bool early_failover_has_node_failed(const struct core *core, int node);

/* Returns whether the VIP's owner has failed, and this node may take the VIP at once. */
bool early_failover_may_take_vip(const struct core *core, unsigned vip);

/* Returns whether other nodes may have taken this node's VIPs early, because it hears none of them. */
bool early_failover_may_have_replaced_this_node(const struct core *core, time_ns now);

#endif
