#ifndef VIPD_DAEMON_PAIR_PEER_H
#define VIPD_DAEMON_PAIR_PEER_H

/* Finds the other node of a pair in this node's Raft log, together with the pair's takeover terms. Those are
 * the conditions under which one node may take over, and are unrelated to Raft's election terms. The lookup
 * needs no leader, and works before the log has been applied (docs/design/pairs.md). */

#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"

struct pair_peer
{
    uint64_t id;
    char name[NAME_SIZE];
    struct pair_terms terms;
};

/* Returns whether this node is one of the two voters of a pair whose takeover terms are in force. If so,
 * stores the other node and those terms in *ret. */
bool pair_peer_find(const struct context *context, const struct raft_node *raft, struct pair_peer *ret);

#endif
