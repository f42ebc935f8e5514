#ifndef VIPD_IO_STORE_PRIVATE_H
#define VIPD_IO_STORE_PRIVATE_H

/* What the files of the store share: store.c opens it and has its tables, sql.c its statements and transactions, log.c what Raft has
 * written, values.c the daemon's own values. */

#include <pthread.h>

#include "io/store/sql.h"
#include "io/store/store.h"

enum statement
{
    SQL_BEGIN,
    SQL_COMMIT,
    SQL_ROLLBACK,
    SQL_SET_STATE,
    SQL_GET_STATE,
    SQL_ADD_ENTRY,
    SQL_CUT_ENTRIES,
    SQL_COMPACT,
    SQL_GET_ENTRIES,
    SQL_SIZE_ENTRIES,
    SQL_SET_SNAPSHOT,
    SQL_GET_SNAPSHOT,
    SQL_SET_META,
    SQL_GET_META,
    SQL_GET_ALL_META,
    SQL_N,
};

/* The one row of its table: term, vote, and the first and last index of the log (first = last + 1: none). It is written
 * with every job, so that rows which have gone missing are noticed. */
struct state
{
    uint64_t term, vote, first, last;
};

/* One of the daemon's own values, in the cache or in the queue of deferred.c. */
struct store_value
{
    struct store_value *next;
    uint64_t number; /* its position in the sequence of all queued values, or 0 if it was read from the disk */
    bool damaged;
    char key[STORE_KEY_MAX + 1];
    size_t len;
    uint8_t data[] __attribute__((counted_by(len)));
};

struct store_deferred
{
    void (*wake)(void *ud); /* NULL while values are not deferred */
    void *ud;
    struct store_value *cache; /* Only the loop uses it. */
    pthread_mutex_t mutex;     /* It protects `queue`, and is never held during I/O. */
    struct store_value *queue;
    _Atomic uint64_t n_queued;
    _Atomic uint64_t n_written;
};

/* What store_load() gives out. */
struct loaded
{
    struct consensus_state state;
    struct consensus_snapshot snapshot;
    struct consensus_entry *entries;
    uint8_t *data; /* of the entries */
    void *configuration, *snapshot_data;
};

struct store
{
    char *path;
    int lock_fd;
    _Atomic int unsynced_fd; /* of store_sync_before_next_write(), or -1 */
    _Atomic int sync_error;  /* -errno once such a file could not be synced */
    struct sql sql;
    struct sqlite3_stmt *statements[SQL_N];
    pthread_mutex_t mutex;
    struct state state;
    uint64_t identity;
    const char *loss; /* of store_describe_loss() */
    size_t room; /* that the database is to take yet, bytes; 0 = none */
    struct loaded loaded;
    struct store_deferred deferred;
};

/* sql.c */
/* A write holds the mutex from BEGIN to COMMIT. */
[[nodiscard]] int store_begin(struct store *store);
/* Commits when r is 0, else rolls back. */
[[nodiscard]] int store_end(struct store *store, int r);
/* Says what is wrong and how the node comes back. Does not touch errno. */
PRINTF(3, 4) int store_damaged(const struct store *store, char text[STORE_TEXT_SIZE], const char *format, ...);
/* A damaged database shows itself in whatever reads it. */
int store_refuse(struct store *store, int r, char text[STORE_TEXT_SIZE]);

/* log.c */
[[nodiscard]] int store_write_state(struct store *store, const struct state *state);
[[nodiscard]] int store_load_state(struct store *store, char text[STORE_TEXT_SIZE]);

/* values.c */
/* As store_set(), within a transaction. */
[[nodiscard]] int store_write_value(struct store *store, const char *key, const void *value, size_t len);
/* Returns the checksum that is stored with a value. */
uint32_t store_value_crc(const char *key, const void *value, size_t len);

/* deferred.c */
/* Loads all values, and defers writes from now on. store_set() calls `wake` when it has queued one. Returns 0 or -errno. */
[[nodiscard]] int store_defer_begin(struct store *store, void (*wake)(void *ud), void *ud);
/* Makes store_set() synchronous again, and drops what is still queued. No thread may be writing. */
void store_defer_end(struct store *store);
/* These two implement store_get() and store_set() while values are deferred. Only the loop may call them. */
[[nodiscard]] int store_defer_get(struct store *store, const char *key, void *ret_value, size_t size, size_t *ret_len);
[[nodiscard]] int store_defer_set(struct store *store, const char *key, const void *data, size_t len);
/* Writes the queued values within a transaction. Returns 0 or -errno. After the commit, the caller stores
 * *ret_n_written in deferred.n_written. */
[[nodiscard]] int store_defer_write(struct store *store, uint64_t *ret_n_written);
/* Returns whether some value is not on disk yet. Any thread may call it. */
bool store_has_deferred(const struct store *store);
/* Returns whether the key's value is not on disk yet. Only the loop may call it. */
bool store_defer_is_pending(struct store *store, const char *key);

#endif
