#ifndef VIPD_IO_STORE_PRIVATE_H
#define VIPD_IO_STORE_PRIVATE_H

/* What the files of the store share: store.c opens it and has its tables, sql.c its statements and transactions, log.c what Raft has
 * written, values.c the daemon's own values. */

#include <pthread.h>

#include "io/store/sql.h"
#include "io/store/store.h"

#define PINS_N 128 /* a power of two, twice the nodes of a cluster */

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
    SQL_N,
};

/* The one row of its table: term, vote, and the first and last index of the log (first = last + 1: none). It is written
 * with every job, so that rows which have gone missing are noticed. */
struct state
{
    uint64_t term, vote, first, last;
};

struct pin
{
    uint64_t peer, identity; /* peer 0: free */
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
    struct sql sql;
    struct sqlite3_stmt *statements[SQL_N];
    pthread_mutex_t mutex;
    struct state state;
    uint64_t identity;
    size_t room; /* that the database is to take yet, bytes; 0 = none */
    struct loaded loaded;
    struct pin pins[PINS_N]; /* those that were asked for */
};

/* sql.c */
/* A write holds the mutex from BEGIN to COMMIT: the daemon may set one of its own values while the writing thread is at
 * work. */
NODISCARD int store_begin(struct store *store);
/* Commits when r is 0, else rolls back. */
NODISCARD int store_end(struct store *store, int r);
/* Says what is wrong and how the node comes back. Does not touch errno. */
PRINTF(3, 4) int store_damaged(const struct store *store, char text[STORE_TEXT_SIZE], const char *format, ...);
/* A damaged database shows itself in whatever reads it. */
int store_refuse(struct store *store, int r, char text[STORE_TEXT_SIZE]);

/* log.c */
NODISCARD int store_write_state(struct store *store, const struct state *state);
NODISCARD int store_load_state(struct store *store, char text[STORE_TEXT_SIZE]);

/* values.c */
/* As store_set(), within a transaction. */
NODISCARD int store_write_value(struct store *store, const char *key, const void *value, size_t len);

#endif
