#ifndef VIPD_DAEMON_CLUSTER_YIELD_H
#define VIPD_DAEMON_CLUSTER_YIELD_H

/* Makes the loser of a split brain a follower again (docs/design/pairs.md, "If both nodes took over"). */

#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

/* Executes ACT_YIELD: saves the configuration in the data directory, has the takeover and all later entries
 * deleted from the log, and ends the daemon. */
void split_brain_discard_takeover_and_stop(const struct context *context, struct storage *storage,
                                           const struct raft_node *raft);

/* Executes ACT_YIELD for an administrator's takeover that has begun `epoch`. It saves the configuration of
 * `table`, has the whole log deleted, and ends the daemon. */
void split_brain_yield_to_epoch(const struct context *context, struct storage *storage,
                                const struct table *table, uint32_t epoch);

/* Does the same if Raft has refused to start from `state` with -ESTALE. */
void split_brain_yield_at_start(const struct context *context, struct storage *storage,
                                const struct consensus_state *state);

/* Saves the configuration of `table`, whose last entries an administrator's takeover is about to replace. */
void split_brain_save_superseded(const struct context *context, struct storage *storage,
                                 const struct table *table);

#endif
