#ifndef VIPD_DAEMON_CLUSTER_BOOTSTRAP_H
#define VIPD_DAEMON_CLUSTER_BOOTSTRAP_H

/*
 * Bootstraps a new cluster from the initial nodes, which are listed under `peers` in each node's
 * configuration file (docs/design/membership.md).
 */

#include "daemon/cluster/credentials.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct bootstrap;

struct bootstrap_deps
{
    struct storage *storage;
    const struct credentials *credentials;
    struct raft_node *raft;
    struct fsm *fsm;
    const struct members *members;
};

struct bootstrap *bootstrap_new(const struct context *context, const struct bootstrap_deps *deps);
void bootstrap_free(struct bootstrap *bootstrap);

/* Starts to wait for the other initial nodes. A cluster of one node is bootstrapped at once. */
void bootstrap_begin(struct bootstrap *bootstrap);

/*
 * Records that one of the initial nodes has connected. Writes the first Raft log entry if that node has
 * already bootstrapped, or if a majority is now present and a connection to every initial voter has been
 * attempted.
 */
void bootstrap_on_peer_connected(struct bootstrap *bootstrap, const struct hello *hello);

/*
 * Handles a Raft message from a peer that had no log when it connected. The message shows that the peer has
 * bootstrapped since, so this node writes its first log entry too.
 */
void bootstrap_on_raft_message(struct bootstrap *bootstrap, uint64_t id);

/*
 * Writes the first Raft log entry if a majority was already present, and the first attempts to connect to
 * the other initial voters have now finished.
 */
void bootstrap_poll(struct bootstrap *bootstrap);

/*
 * Proposes the Raft command that initialises the cluster's replicated table, if this node is the leader and
 * the table does not exist yet.
 */
void bootstrap_propose_initial_table(struct bootstrap *bootstrap);

/* Lets bootstrap_propose_initial_table() try again when this node next becomes the leader. */
void bootstrap_on_leadership_lost(struct bootstrap *bootstrap);

/*
 * Writes a message for the user that says what this node is waiting for while it has no replicated table
 * yet. Returns `ret`.
 */
const char *bootstrap_describe_wait(const struct bootstrap *bootstrap, char *ret, size_t size);

#endif
