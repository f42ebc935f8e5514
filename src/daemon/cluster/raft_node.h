#ifndef VIPD_DAEMON_CLUSTER_RAFT_NODE_H
#define VIPD_DAEMON_CLUSTER_RAFT_NODE_H

/* This node's instance of Raft: its timer, and the requests that other modules make of it.
 *
 * Raft runs only once the node has bootstrapped or joined a cluster. Until then proposals are rejected, and
 * the functions that report events do nothing. */

#include "daemon/context.h"
#include "io/raft/replica.h"
#include "table/command.h"

struct raft_node;

struct raft_node *raft_node_new(const struct context *context);
void raft_node_free(struct raft_node *node);

/* Creates Raft and starts it from `state`. It calls `ops` already during the start. Returns 0 or a negative
 * errno. */
[[nodiscard]] int raft_node_start(struct raft_node *node, const struct consensus_state *state,
                                  const struct consensus_ops *ops, void *ud);

/* Returns the instance of Raft, or NULL before raft_node_start(). */
struct consensus *raft_node_consensus(const struct raft_node *node);

/* Returns the id of the leader that Raft knows, or 0. */
uint64_t raft_node_leader(const struct raft_node *node);

/* Returns whether this node is the leader. */
bool raft_node_is_leader(const struct raft_node *node);

/* Returns since when a write of Raft has been waiting for the disk, or 0. */
uint64_t raft_node_writing_since_ms(const struct raft_node *node);

/*
 * Appends a command to the Raft log, encoded in the format version that the cluster uses. Returns the
 * entry's index, or 0 if Raft rejected it.
 */
uint64_t raft_node_propose(struct raft_node *node, const struct command *command);

/*
 * Appends a command to the Raft log, encoded in the format version command->format. Returns the entry's
 * index, or 0 if Raft rejected it.
 */
uint64_t raft_node_propose_in_given_format(struct raft_node *node, const struct command *command);

/* Executes ACT_CONFIGURE: changes the role of one server, and posts the result as EV_PROPOSED. */
void raft_node_change_server_role(struct raft_node *node, uint64_t id, enum configure_role role);

/* Tells Raft that there is a new connection to that node. */
void raft_node_peer_connected(struct raft_node *node, uint64_t id);

/* Ends the daemon with the message `what` if `result`, the result of a call of Raft, is negative. */
void raft_node_fail_on_error(struct raft_node *node, int result, const char *what);

/* Sets the timer for Raft's next timeout. The dispatcher calls this before the loop waits. */
void raft_node_arm_timer(struct raft_node *node);

/* Handles Raft's timeout now if it is about to expire, which saves a wake-up after a heartbeat. */
void raft_node_tick_if_due(struct raft_node *node);

/* Returns the buffer of COMMAND_BYTES_MAX bytes in which commands are encoded. A forked child may use its
 * copy. */
void *raft_node_command_buffer(const struct raft_node *node);

/* Makes this node the only voter in a new epoch, above that of its own term and of `min_term`. `off` has the
 * slots, in `table`, of the members that are switched off. `is_forced` is the option --force. Returns the
 * epoch, or 0 if nothing was done. */
uint32_t raft_node_begin_epoch(struct raft_node *node, const struct table *table, uint64_t off,
                               uint64_t min_term, bool is_forced);

/* Makes raft_node_begin_epoch() choose epochs above `epoch`, which this node has given up (cluster/yield.h).
 */
void raft_node_set_abandoned_epoch(struct raft_node *node, uint32_t epoch);

#endif
