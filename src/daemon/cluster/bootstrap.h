#ifndef VIPD_DAEMON_CLUSTER_BOOTSTRAP_H
#define VIPD_DAEMON_CLUSTER_BOOTSTRAP_H

/* Bootstraps a new cluster from the `peers` in the nodes' files (docs/design/membership.md). */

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

/* Starts to wait for the other founding nodes. A cluster of one node is bootstrapped at once. */
void bootstrap_begin(struct bootstrap *bootstrap);

/* Counts a founding node that has connected, and writes the first log entry if that completes a majority. */
void bootstrap_peer_connected(struct bootstrap *bootstrap, const struct hello *hello);

/* Writes the first log entry if a message of Raft shows that this peer has bootstrapped since it connected.
 */
void bootstrap_raft_message_received(struct bootstrap *bootstrap, uint64_t id);

/* Writes the first log entry if it has only been waiting for the first attempts to connect. */
void bootstrap_poll(struct bootstrap *bootstrap);

/* Proposes the command that creates the table, if this node leads and the table does not exist yet. */
void bootstrap_propose(struct bootstrap *bootstrap);

/* Lets bootstrap_propose() try again when this node next becomes the leader. */
void bootstrap_leadership_lost(struct bootstrap *bootstrap);

/* Writes a sentence for people about what a node without a table is waiting for. Returns `ret`. */
const char *bootstrap_describe_wait(const struct bootstrap *bootstrap, char *ret, size_t size);

#endif
