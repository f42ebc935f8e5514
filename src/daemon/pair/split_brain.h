#ifndef VIPD_DAEMON_PAIR_SPLIT_BRAIN_H
#define VIPD_DAEMON_PAIR_SPLIT_BRAIN_H

/* Makes the loser of a split brain a follower again (docs/design/pairs.md, "If both nodes took over"). */

#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

/* Executes ACT_YIELD: saves the configuration in the data directory, has the takeover and all later entries
 * deleted from the log, and ends the daemon. It waits for the disk, as the node holds no VIP any more. */
void split_brain_discard_takeover_and_stop(const struct context *context, struct storage *storage,
                                           const struct raft_node *raft);

#endif
