#include "daemon/pair/peer.h"

#include "io/raft/replica.h"

/* Copies the peer's name from the table to peer->name. If the table does not list the peer yet, the name
 * comes from Raft's configuration, which has the name under which the node was added. */
static void fill_in_peer_name(const struct context *context, const struct consensus *consensus,
                              struct pair_peer *peer)
{
    const struct node *node = context_find_node(context, peer->id);
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];

    if (node != NULL) {
        TEXT_COPY(peer->name, node->name);
        return;
    }
    unsigned n_servers = consensus_servers(consensus, servers, CONSENSUS_SERVERS_MAX);
    FOR_FIRST(server, servers, MIN(n_servers, CONSENSUS_SERVERS_MAX)) {
        if (server->id == peer->id) {
            TEXT_COPY(peer->name, server->address);
        }
    }
}

bool pair_peer_find(const struct context *context, const struct raft_node *raft, struct pair_peer *ret)
{
    const struct consensus *consensus = raft_node_consensus(raft);

    if (consensus == NULL) {
        return false;
    }
    struct pair_terms terms = replica_find_latest_takeover_terms(consensus, context->table);
    if (terms.number == 0) {
        return false;
    }
    *ret = (struct pair_peer){.id = consensus_get_other_voter(consensus), .terms = terms};
    fill_in_peer_name(context, consensus, ret);
    return true;
}
