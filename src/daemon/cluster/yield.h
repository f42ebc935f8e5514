#ifndef VIPD_DAEMON_CLUSTER_YIELD_H
#define VIPD_DAEMON_CLUSTER_YIELD_H

/* Makes a node whose branch has lost a follower again (docs/design/returning-nodes.md, "It yields"). */

#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

/* Executes ACT_YIELD: saves the configuration of `table` in the data directory, has the entries deleted that
 * contradict the branch in `winning_epoch`, and ends the daemon. `table` is that of the whole log. */
void yield_to_branch(const struct context *context, struct storage *storage, const struct raft_node *raft,
                     const struct table *table, uint32_t winning_epoch);

/* Does the same if Raft has refused to start from `state` with -ESTALE. */
void yield_at_start(const struct context *context, struct storage *storage,
                    const struct consensus_state *state);

/* Saves the configuration of `table`, which this node is about to lose to another node's takeover. */
void yield_save_superseded(const struct context *context, struct storage *storage, const struct table *table);

/* Returns the highest epoch that this node has given up for a lower one, or 0. Other nodes may still have
 * entries of that epoch, so this node must not begin it again. */
uint32_t yield_load_abandoned_epoch(struct storage *storage);

/* Returns the Unix time in milliseconds at which this node last yielded and saved its configuration, or 0. */
uint64_t yield_load_time(struct storage *storage);

#endif
