#ifndef VIPD_IO_REPLICA_H
#define VIPD_IO_REPLICA_H

/* The replicated table as Raft's state machine: this node's progress, snapshots and the configuration. The
 * module does no I/O and reads no clock. The daemon and the simulator both implement their consensus_ops with
 * it. */

#include "io/raft/consensus.h"
#include "ownership/core.h"

struct replica
{
    uint64_t last_term, last_index; /* the last entry on this node's own disk */
    /*
     * The log index that this node must have applied to the table to count as caught up after a start (rule
     * V2 of docs/reference/safety.md). It is NEVER until Raft has started.
     */
    uint64_t target;
    /*
     * The table has reached `target`. The caller sets this field after replica_has_just_caught_up() has
     * returned true and it has finished its own preparations.
     */
    bool caught_up;
    struct timing timing; /* the heartbeat interval and timeouts that Raft currently uses */
};

/*
 * Sets replica->target to the last log index that was loaded from disk. `timing` has the heartbeat interval
 * and the timeouts with which Raft starts.
 */
void replica_start(struct replica *replica, const struct consensus_state *state, const struct timing *timing);

/* Records the last entry on disk, for consensus_ops.disk. A truncation of the log lowers the catch-up target.
 */
void replica_record_disk_progress(struct replica *replica, uint64_t last_term, uint64_t last_index);

/* Returns whether the table has reached the catch-up target, in a format in which the cluster can run, and
 * replica->caught_up is not set yet. */
bool replica_has_just_caught_up(const struct replica *replica, const struct table *table);

/*
 * Returns the EV_DISK event that the ownership state machine (ownership/core.h) must get whenever the last
 * entry on disk or the catch-up state changes.
 */
struct event replica_make_disk_event(const struct replica *replica);

/*
 * Passes the cluster's heartbeat interval and election timeout from the table to Raft. Returns 1 if the
 * cluster's timing has changed, 0 if not, or -EINVAL.
 */
[[nodiscard]] int replica_apply_cluster_timing(struct replica *replica, const struct table *table,
                                               struct consensus *consensus);

/* Returns the EV_ROLE event for the arguments of consensus_ops.role. */
struct event replica_make_role_event(bool leader, uint64_t term, uint64_t leader_id);

/* Applies a committed Raft configuration to the table, for consensus_ops.configured. */
void replica_apply_configuration(struct table *table, uint64_t index, const struct consensus_server *servers,
                                 unsigned n);

/*
 * Builds the Raft configuration that an ACT_CONFIGURE action requests: the current servers, with the server
 * `id` added, removed or given a new role. `name` becomes the Raft address of an added server. Returns the
 * number of servers.
 */
unsigned replica_build_configuration(const struct consensus *consensus, uint64_t id, const char *name,
                                     enum configure_role role,
                                     struct consensus_server servers[CONSENSUS_SERVERS_MAX]);

/* Returns the pair's takeover terms (table/pair.h) as of the end of this node's Raft log, including entries
 * that have not been applied yet. The `number` of the result is 0 if no takeover terms are set. */
struct pair_terms replica_find_latest_takeover_terms(const struct consensus *consensus,
                                                     const struct table *table);

/* Makes this node the only voter of its pair, if the takeover terms at the end of its Raft log still have the
 * given `number` (rule P3). Returns CONSENSUS_BEHIND if their number differs, and otherwise the result of
 * consensus_take_over(). */
[[nodiscard]] int replica_take_over(struct consensus *consensus, const struct table *table, uint64_t number,
                                    uint64_t now_ms);

/* Makes this node the only voter in the new `epoch`, because an administrator has declared that the members
 * in `off` are switched off. These are slots of `table`. Returns the result of consensus_begin_epoch(). */
[[nodiscard]] int replica_begin_epoch(struct consensus *consensus, const struct table *table, uint32_t epoch,
                                      uint64_t off, int64_t wall_ms, uint64_t now_ms);

/* Fills the empty table `ret` from the snapshot and all entries that were loaded from disk. `scratch` has
 * COMMAND_SCRATCH_BYTES. Returns 0 or a negative errno. */
[[nodiscard]] int replica_replay_state(const struct consensus_state *state, void *scratch, struct table *ret);

/* Fills the empty table `ret` with the state at the end of the log, including entries that may never be
 * committed. `table` is the live table. Returns 0 or a negative errno. */
[[nodiscard]] int replica_replay_log(const struct consensus *consensus, const struct table *table,
                                     void *scratch, struct table *ret);

/* Decodes a snapshot into an empty table, for consensus_ops.restore. Returns the result of snapshot_decode(),
 * or -EBADMSG if the snapshot has another index. */
[[nodiscard]] int replica_restore_snapshot(uint64_t index, const void *data, size_t len, struct table *ret);

/* Encodes the table, for consensus_ops.snapshot. Returns 0, -ENOMEM or an error of snapshot_encode(). The
 * caller frees *ret_data. */
[[nodiscard]] int replica_encode_snapshot(const struct table *table, void **ret_data, size_t *ret_len);

#define REPLICA_CUT_IMPOSSIBLE 0 /* The node cannot undo the takeover, and must join again. */
#define REPLICA_CUT_ALL 1        /* The node deletes its whole log, and its snapshot. */

/* How a node changes its disk when it yields to another branch (docs/design/returning-nodes.md). */
struct replica_cut
{
    uint64_t from;         /* the index of the first entry that it deletes, or one of the constants above */
    uint64_t lowered_term; /* the term that replaces its own, or 0 if its own is not in a higher epoch */
};

/* Returns how the node `self` yields to a branch in `winning_epoch`. `table` is that of its whole log. */
struct replica_cut replica_find_cut(const struct consensus *consensus, const struct table *table,
                                    uint64_t self, uint32_t winning_epoch);

#endif
