#ifndef VIPD_DAEMON_PAIR_PEER_H
#define VIPD_DAEMON_PAIR_PEER_H

/* Finds the other node of a pair, and the terms, in this node's log. That works without a leader, and before
 * the table has been applied (docs/design/pairs.md). */

#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"

struct pair_peer
{
    uint64_t id;
    char name[NAME_SIZE];
    struct pair_terms terms;
};

/* Returns whether this node is one of two voters, and terms are in force. Fills in *ret if so. */
bool pair_peer_find(const struct context *context, const struct raft_node *raft, struct pair_peer *ret);

#endif
