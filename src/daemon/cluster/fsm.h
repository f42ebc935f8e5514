#ifndef VIPD_DAEMON_CLUSTER_FSM_H
#define VIPD_DAEMON_CLUSTER_FSM_H

/*
 * Raft's state machine. It owns the table, which is the cluster's replicated state, and applies committed
 * log entries and snapshots to it.
 */

#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"

struct fsm;

struct fsm_ops
{
    /* Sends a Raft message to the node `to`. Returns false if there is no connection to that node. */
    bool (*send)(void *ud, uint64_t to, const void *frame, size_t len);
    /*
     * A command has been applied. `changed_before` is the value that table->changed had before the command.
     */
    void (*command_applied)(void *ud, const struct command *command, const struct outcome *outcome,
                            uint64_t changed_before);
    /* The log entry at `index` has been applied, so the client that waits for it can get its reply. */
    void (*entry_done)(void *ud, uint64_t index, uint64_t request, const struct outcome *outcome);
    /* An entry of any kind, or a snapshot, has been applied. */
    void (*table_changed)(void *ud);
    /* A snapshot has replaced the table, and the previous one has been freed. table_changed() follows. */
    void (*table_replaced)(void *ud, const struct table *table);
    /* The snapshot has been installed completely. */
    void (*snapshot_installed)(void *ud);
    /*
     * The table has caught up: all log entries that were on the disk when the daemon started have been
     * applied.
     */
    void (*caught_up)(void *ud);
    /* The cluster has renamed this node. */
    void (*renamed)(void *ud, const char *name);
    /* This node's role, the term or the leader has changed. */
    void (*role_changed)(void *ud, bool is_leader);
    /*
     * A majority has confirmed that this node is still the leader. Reads that wait for a confirmation round
     * up to `round` may proceed.
     */
    void (*read_confirmed)(void *ud, uint64_t round);
    /* The log of an administrator's takeover is about to replace entries that this node has not applied. */
    void (*entries_superseded)(void *ud);
};

struct fsm *fsm_new(const struct context *context, struct storage *storage, struct raft_node *raft,
                    const struct fsm_ops *ops, void *ud);
void fsm_free(struct fsm *fsm);

/* Returns the current table. It is empty until Raft has applied the first entries. */
const struct table *fsm_table(const struct fsm *fsm);

/*
 * Returns the state of this node's replica: the end of the Raft log on its disk, and the timeouts that Raft
 * uses.
 */
const struct replica *fsm_replica(const struct fsm *fsm);

/* Returns the newest state that this node knows. Until the node has caught up after its start, that is a copy
 * with all entries of its log, committed or not; afterwards, or after an error, it is the live table. It is
 * valid until the log changes. */
const struct table *fsm_get_stored_table(struct fsm *fsm);

/* Returns a new table with all entries of the log, which the caller frees, or NULL after an error. */
struct table *fsm_build_stored_table(struct fsm *fsm);

/* Returns whether this node's whole log is in a format in which the cluster cannot run. The node then does
 * not catch up, and runs only Raft, until a leader has switched the format (docs/design/formats.md). */
bool fsm_awaits_format_switch(struct fsm *fsm);

/* Proposes that switch, if this node is the leader and it is due. */
void fsm_propose_format_switch(struct fsm *fsm);

/* Pre-faults the table's memory pages for `n_vips` VIPs, which speeds up the replay of a long log. */
void fsm_reserve_vips(struct fsm *fsm, uint32_t n_vips);

/* Starts Raft from `state`. Returns 0 or a negative errno. */
[[nodiscard]] int fsm_start(struct fsm *fsm, const struct consensus_state *state);

/*
 * Pre-faults the memory that a command of `len` bytes will need. The work is spread over the next iterations
 * of the event loop.
 */
void fsm_prefault_for_command(struct fsm *fsm, size_t len);

/* Decodes a command into memory that is valid until the next command is decoded or applied.
 * Returns what command_decode() returns. */
[[nodiscard]] int fsm_decode(struct fsm *fsm, const void *bytes, size_t len, struct command *ret);

#endif
