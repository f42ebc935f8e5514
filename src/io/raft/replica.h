#ifndef VIPD_IO_REPLICA_H
#define VIPD_IO_REPLICA_H

/* The table as the state machine of Raft, without a clock, disk or network: how far this node is, its snapshots, the configuration.
 * The daemon (daemon/fsm.c) and the simulator (tests/sim/fsm.c) do with it what their consensus_ops ask for. */

#include "io/raft/consensus.h"
#include "ownership/core.h"

struct replica
{
    uint64_t last_term, last_index; /* on this node's own disk */
    uint64_t target;      /* V2: the table must get there; NEVER before Raft has started */
    bool caught_up;       /* ... and has; the owner sets it, when it has done what comes before that */
    struct timing timing; /* that Raft has */
};

/* What the disk had is to be caught up with. `timing`: with which Raft starts. */
void replica_start(struct replica *replica, const struct consensus_state *state, const struct timing *timing);
/* consensus_ops.disk */
void replica_disk(struct replica *replica, uint64_t last_term, uint64_t last_index);
/* Whether the table has got there, and caught_up does not say so yet. */
bool replica_arrives(const struct replica *replica, const struct table *table);
/* EV_DISK, for the core: after each of these. */
struct event replica_disk_event(const struct replica *replica);

/* Gives Raft the cluster's times. 1: they are others than before; 0; -errno. */
NODISCARD int replica_follow_timing(struct replica *replica, const struct table *table, struct consensus *consensus);

/* EV_ROLE: consensus_ops.role */
struct event replica_role_event(bool leader, uint64_t term, uint64_t leader_id);

/* consensus_ops.configured */
void replica_configured(struct table *table, uint64_t index, const struct consensus_server *servers, unsigned n);
/* The servers as they are, with one of them in its new place (ACT_CONFIGURE); how many. `name` is that one's. */
unsigned replica_servers(const struct consensus *consensus, uint64_t id, const char *name, enum configure_role role,
                         struct consensus_server servers[CONSENSUS_SERVERS_MAX]);

/* consensus_ops.restore, into an empty table; as snapshot_decode(), and -EBADMSG: of another index. */
NODISCARD int replica_restore(uint64_t index, const void *data, size_t len, struct table *ret);
/* consensus_ops.snapshot */
NODISCARD int replica_snapshot(const struct table *table, void **ret_data, size_t *ret_len);

#endif
