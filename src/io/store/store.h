#ifndef VIPD_IO_STORE_H
#define VIPD_IO_STORE_H

/* A node's data directory: the Raft log with term, vote and snapshot, and who the node is. One SQLite database
 * (vipd.db, readable with sqlite3 while the daemon runs), one transaction a write, every record with a CRC-32C.
 *
 * What is refused at the start, with a text for a person: a directory in use by another process, of another cluster or
 * node, of another version, or damaged in any way that is not an unfinished last transaction. */

#include "io/raft/consensus.h"

#define STORE_TEXT_SIZE 768
#define STORE_KEY_MAX 64            /* bytes of a key */
#define STORE_VALUE_MAX (64 << 10) /* bytes of a value */

struct store;

struct store_options
{
    const char *path;    /* of the directory; made with mode 0700 if only its last component is missing */
    const char *cluster; /* names that the directory must bear; a new one gets them */
    const char *node;
    size_t room; /* bytes that the database takes on the disk at least, from the first store_tidy() on, if there are as many; 0 = what it needs */
};

enum store_outcome
{
    STORE_ABSENT = 1, /* no such key */
};

/* Opens or makes the directory and takes the lock on it, which proves that an earlier process is gone (N4). On an error
 * `text` says what and what to do: -EBUSY in use, -EPERM another cluster's or node's, -EPROTONOSUPPORT another version's,
 * -EBADMSG damaged, or another -errno. */
[[nodiscard]] int store_open(const struct store_options *options, struct store **ret, char text[STORE_TEXT_SIZE]);
/* Returns what the directory lacked when it was opened, although it had a database. Returns NULL if nothing is known to be lost. */
const char *store_describe_loss(const struct store *store);
/* NULL is fine. No thread may be writing. */
void store_close(struct store *store);

/* Reads and verifies all that consensus_start() needs; valid until store_unload() or store_close(). Errors as above. */
[[nodiscard]] int store_load(struct store *store, const struct consensus_state **ret, char text[STORE_TEXT_SIZE]);
void store_unload(struct store *store);

/* Deletes the log and the snapshot, and raises the term by one, or to `min_term` if that is higher. The new term deposes a leader that
 * remembers this log, and would never send it again. */
[[nodiscard]] int store_discard_log(struct store *store, uint64_t min_term);

/* Takes over `fd`, a new file in the data directory. The next transaction syncs it first; if that fails, nothing is written any more.
 * A file of an earlier call that still waits is synced at once, and with -1 the function does only that. */
void store_sync_before_next_write(struct store *store, int fd);

/* Writes the entry at index 1 (see consensus_founding()) and term 1. -EEXIST: there is a log or a term already. */
[[nodiscard]] int store_found(struct store *store, const void *configuration, size_t len);

/* Writes the deferred values and carries out the jobs, of which there may be none, in one transaction.
 * -ENOSPC, -EIO, ...: they may be written, all, or none; nothing may be written
 * after them. Any thread. */
[[nodiscard]] int store_write(struct store *store, struct consensus_job *const *jobs, size_t n);

/* Moves what was written from the write-ahead log to its place, when there is enough of it. Worth doing when nobody waits
 * for a write: store_write() does it only when it must. Any thread. */
[[nodiscard]] int store_tidy(struct store *store);
bool store_is_untidy(struct store *store); /* whether that would do anything */

/* The disk of the data directory, as it is now. `alive`: leaves a trace there that this node had a majority at this moment. Any thread. */
struct store_room
{
    uint64_t free, all; /* bytes; 0 = not known */
};
void store_look(const struct store *store, bool alive, struct store_room *ret);
/* Tests the disk by a small write and a sync, outside the database. Returns 0 or -errno. Any thread may call it. */
[[nodiscard]] int store_test_write(const struct store *store);
int64_t store_alive_ms(const struct store *store); /* when there was the last such trace, Unix; 0 = never */

/* What the last error of this store was, for a person. */
const char *store_error(const struct store *store);

/* Drawn at random when the directory was made; not 0. A node with another disk is another node. */
uint64_t store_identity(const struct store *store);

/* The daemon's own values. Without the store's thread, each write is a synchronous transaction. While the thread runs
 * (thread.h), only the loop may call these functions, and they do not wait for the disk: a value can be read at once, and is
 * on disk no later than any job that is queued after it.
 *
 * -EINVAL (key or value too long), -EBADMSG (damaged),
 * -ENOBUFS (get: `size` is too small), other -errno. */
[[nodiscard]] int store_set(struct store *store, const char *key, const void *value, size_t len);
[[nodiscard]] int store_get(struct store *store, const char *key, void *ret_value, size_t size, size_t *ret_len);
[[nodiscard]] int store_set_u64(struct store *store, const char *key, uint64_t value);
[[nodiscard]] int store_get_u64(struct store *store, const char *key, uint64_t *ret);

/* The identity by which a peer was known first, as one of these values. */
[[nodiscard]] int store_pin(struct store *store, uint64_t peer, uint64_t identity);
[[nodiscard]] int store_pinned(struct store *store, uint64_t peer, uint64_t *ret_identity); /* STORE_ABSENT */
/* Returns whether the peer's identity was pinned and is not on disk yet. */
bool store_pin_is_pending(struct store *store, uint64_t peer);

#endif
