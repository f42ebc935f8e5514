#ifndef VIPD_DAEMON_CLUSTER_STORAGE_H
#define VIPD_DAEMON_CLUSTER_STORAGE_H

/*
 * Manages the data directory: the on-disk store with Raft's state, the thread that writes to the store, and
 * the stored facts about this node, such as its id and its cluster.
 */

#include "daemon/context.h"
#include "io/store/thread.h"

struct storage;

struct storage_ops
{
    /* The writer thread has finished `job`, a disk write that Raft requested, with the result `status`.
     * Returns 0, or an error that ends the daemon. */
    int (*written)(void *ud, struct consensus_job *job, int status);
};

struct storage *storage_new(const struct context *context, const struct storage_ops *ops, void *ud);
void storage_free(struct storage *storage);

/* Locks the data directory, and loads Raft's state. Returns 0, or a negative errno that has been logged:
 * -EPERM means that the directory belongs to another node or cluster. */
[[nodiscard]] int storage_open(struct storage *storage);

/* Starts the writing thread, and reads the node's id into `ret_self`, which stays unchanged if there is none.
 * Returns 0, or a negative errno that has been logged. */
[[nodiscard]] int storage_start(struct storage *storage, uint64_t *ret_self);

/* Has storage_stop() delete the log's entries from `index` on. No snapshot may include that entry. */
void storage_truncate_log_at_close(struct storage *storage, uint64_t index);

/* Has storage_stop() replace Raft's term with a lower one, after it has cut the log. */
void storage_lower_term_at_close(struct storage *storage, uint64_t term);

/* Has the whole log deleted when the storage stops. The node then accepts no leader of an epoch below
 * `epoch`. */
void storage_discard_log_at_close(struct storage *storage, uint32_t epoch);

/* Waits for the pending writes, and ends the writing thread. Later writes block the caller. */
void storage_stop(struct storage *storage);

/* Calls storage_stop(), and closes the store, which unlocks the data directory. */
void storage_close(struct storage *storage);

/* Returns the store, or NULL if it is not open. */
struct store *storage_store(const struct storage *storage);

/* Returns Raft's state as storage_open() has loaded it. It is valid until store_unload(). */
const struct consensus_state *storage_loaded_state(const struct storage *storage);

/* Ends the daemon with the store's error message, unless `result` is 0. */
void storage_fail_on_error(struct storage *storage, int result);

/* Queues a disk write that Raft has requested, for the writer thread. */
void storage_write(struct storage *storage, struct consensus_job *job);

/* Passes a file to the writer thread, which also frees its content. */
void storage_replace_file(struct storage *storage, struct loose_file file);

/* Waits until all values that were set in the store are on the disk. Returns 0 or a negative errno. */
[[nodiscard]] int storage_flush(struct storage *storage);

/* Returns whether this node has bootstrapped or joined a cluster. */
bool storage_is_member(const struct storage *storage);

/* Records that the node has bootstrapped a cluster, or has joined the one with that id. At a bootstrap the id
 * is still 0. The caller has written the values to the store. */
void storage_set_member(struct storage *storage, uint64_t cluster_id);

/* Returns the id of the cluster to which the data directory belongs, or 0 if that is unknown. */
uint64_t storage_cluster_id(const struct storage *storage);

/*
 * Returns the format version that the cluster uses or, while this node has no cluster table yet, the format
 * version of the data directory.
 */
uint32_t storage_format(const struct storage *storage);

/* Writes the table's cluster id and format to the store if they have changed. */
void storage_table_changed(struct storage *storage);

/* Returns whether this version of vipd reads data of that format. */
bool storage_can_read_format(uint32_t format);

/* Ends the daemon because the cluster's data has a format version that this vipd cannot read. */
void storage_stop_for_format(struct storage *storage, uint32_t format);

/* Returns whether storage_stop_for_format() was called. No log entry may be applied after that. */
bool storage_is_outdated(const struct storage *storage);

/*
 * Starts the periodic test of the disk, and updates the metrics. Returns the disk's sync time and write
 * error, for the ownership state machine.
 */
struct core_disk storage_poll_disk(struct storage *storage);

/* Returns the size and the free space of the file system, as of the last storage_poll_disk(). */
const struct store_room *storage_disk_space(const struct storage *storage);

/*
 * Returns the time at which the disk write that is still pending began, or 0 if there is none.
 * `raft_since_ms` is that time for Raft's writes, from raft_node_writing_since_ms().
 */
time_ns storage_writing_since(const struct storage *storage, uint64_t raft_since_ms);

#endif
