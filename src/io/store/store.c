#include "io/store/private.h"

#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/data_files.h"
#include "base/heap.h"
#include "io/process/lock.h"
#include "io/store/dir.h"

#define VERSION 1
#define WAL_INDEX_ROOM_BYTES ((size_t)1 << 20)
#define LOG_SIZE ((size_t)9 << 20) /* bytes that it is kept at, more than FORCE_FRAMES take */

static const char *const texts[SQL_N] = {
    [SQL_BEGIN] = "BEGIN IMMEDIATE",
    [SQL_COMMIT] = "COMMIT",
    [SQL_ROLLBACK] = "ROLLBACK",
    [SQL_SET_STATE] = "REPLACE INTO state(id, term, vote, first, last, crc) VALUES(1, ?1, ?2, ?3, ?4, ?5)",
    [SQL_GET_STATE] = "SELECT term, vote, first, last, crc FROM state",
    [SQL_ADD_ENTRY] = "INSERT INTO log(idx, term, type, data, crc) VALUES(?1, ?2, ?3, ?4, ?5)",
    [SQL_CUT_ENTRIES] = "DELETE FROM log WHERE idx >= ?1",
    [SQL_COMPACT] = "DELETE FROM log WHERE idx < ?1",
    [SQL_GET_ENTRIES] = "SELECT idx, term, type, data, crc FROM log ORDER BY idx",
    [SQL_SIZE_ENTRIES] = "SELECT count(*), coalesce(sum(length(data)), 0) FROM log",
    [SQL_SET_SNAPSHOT] = "REPLACE INTO snapshot(id, idx, term, configuration_idx, configuration, data, crc) "
                         "VALUES(1, ?1, ?2, ?3, ?4, ?5, ?6)",
    [SQL_GET_SNAPSHOT] = "SELECT idx, term, configuration_idx, configuration, data, crc FROM snapshot",
    [SQL_SET_META] = "REPLACE INTO meta(key, value, crc) VALUES(?1, ?2, ?3)",
    [SQL_GET_META] = "SELECT value, crc FROM meta WHERE key = ?1",
    [SQL_GET_ALL_META] = "SELECT key, value, crc FROM meta",
};

static const char schema[] = "CREATE TABLE meta(key TEXT PRIMARY KEY, value BLOB NOT NULL, crc INTEGER NOT NULL);"
                             "CREATE TABLE state(id INTEGER PRIMARY KEY CHECK(id = 1), term INTEGER NOT NULL,"
                             " vote INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL,"
                             " crc INTEGER NOT NULL);"
                             "CREATE TABLE log(idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, type INTEGER NOT NULL,"
                             " data BLOB NOT NULL, crc INTEGER NOT NULL);"
                             "CREATE TABLE snapshot(id INTEGER PRIMARY KEY CHECK(id = 1), idx INTEGER NOT NULL,"
                             " term INTEGER NOT NULL, configuration_idx INTEGER NOT NULL, configuration BLOB NOT NULL,"
                             " data BLOB NOT NULL, crc INTEGER NOT NULL);";

/* synchronous=FULL syncs the write-ahead log at each commit. RESTART: what an unfinished transaction left in the log must
 * not be there, under the same generation, when the next is written. The size limit takes back what a large snapshot
 * made of the log; store_close() lifts it, for SQLite would cut the log to nothing. What was written is read again at a start
 * only: by itself SQLite would keep the last 2 MB of it in memory. */
static const char pragmas[] = "PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; PRAGMA journal_size_limit=9437184;"
                              "PRAGMA cell_size_check=ON; PRAGMA cache_size=-256; PRAGMA wal_checkpoint(RESTART);";

/* ------------------------------------------------------------------ opening */

static int draw_identity(uint64_t *ret)
{
    do {
        if (getrandom(ret, sizeof *ret, 0) != (ssize_t)sizeof *ret) {
            return -errno;
        }
    } while (*ret == 0);
    return 0;
}

static int prepare(struct store *store)
{
    for (int i = 0; i < SQL_N; i++) {
        int err = sql_prepare(&store->sql, texts[i], &store->statements[i]);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int create_tables(struct store *store)
{
    char set_version[64];

    int err = sql_execute(&store->sql, schema);
    if (err) {
        return err;
    }
    TEXT_PRINT(set_version, "PRAGMA user_version=%d", VERSION);
    err = sql_execute(&store->sql, set_version);
    if (err) {
        return err;
    }
    return prepare(store);
}

/* Writes the values that tie the data directory to one cluster and one node. */
static int write_names_and_identity(struct store *store, const struct store_options *options)
{
    char identity[24];

    int err = store_write_value(store, "cluster", options->cluster, strlen(options->cluster));
    if (err) {
        return err;
    }
    err = store_write_value(store, "node", options->node, strlen(options->node));
    if (err) {
        return err;
    }
    int len = TEXT_PRINT(identity, "%ju", store->identity);
    return store_write_value(store, "identity", identity, (size_t)len);
}

/* In one transaction: a directory is either made, or still empty. */
static int create(struct store *store, const struct store_options *options)
{
    struct state empty = {.first = 1};

    int err = draw_identity(&store->identity);
    if (err < 0) {
        return err;
    }
    err = sql_execute(&store->sql, "BEGIN IMMEDIATE");
    if (err) {
        return err;
    }
    err = create_tables(store);
    if (err) {
        return err;
    }
    err = store_write_state(store, &empty);
    if (err) {
        return err;
    }
    err = write_names_and_identity(store, options);
    if (err) {
        return err;
    }
    err = sql_execute(&store->sql, "COMMIT");
    if (err) {
        return err;
    }
    store->state = empty;
    return 0;
}

static int check_name(struct store *store, const char *key, const char *wanted, const char *what,
                      char text[STORE_TEXT_SIZE])
{
    char name[256] = "";
    bool is_node = streq(key, "node");
    size_t len;

    int r = store_get(store, key, name, sizeof name - 1, &len);
    if (r == STORE_ABSENT) {
        return store_damaged(store, text, "the name of the %s is missing", what);
    }
    if (r != 0) {
        return store_refuse(store, r, text);
    }
    name[len] = '\0';
    if (!streq(name, wanted)) {
        snprintf(text, STORE_TEXT_SIZE,
                 "the data directory %.300s belongs to %s \"%.63s\", but the node configuration file has \"%.63s\": give this node its own directory, or correct the name%s%.63s%s%.63s",
                 store->path, what, name, wanted, is_node ? "; to rename the node, start it with its old name and run: vipctl node set " : "",
                 is_node ? name : "", is_node ? " --name " : "", is_node ? wanted : "");
        return -EPERM;
    }
    return 0;
}

static int check_made(struct store *store, const struct store_options *options, char text[STORE_TEXT_SIZE])
{
    char verdict[160] = "";

    int r = sql_query(&store->sql, "PRAGMA journal_mode", NULL, verdict, sizeof verdict);
    if (r == 0 && !streq(verdict, "wal")) {
        TEXT_PRINT(store->sql.error, "SQLite's write-ahead log cannot be used here");
        r = -EIO;
    }
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    r = sql_query(&store->sql, "PRAGMA quick_check(1)", NULL, verdict, sizeof verdict);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    if (!streq(verdict, "ok")) {
        return store_damaged(store, text, "%.150s", verdict);
    }
    r = prepare(store);
    if (r < 0) {
        return store_damaged(store, text, "%s", store->sql.error); /* a table is missing */
    }
    r = check_name(store, "cluster", options->cluster, "cluster", text);
    if (r < 0) {
        return r;
    }
    r = check_name(store, "node", options->node, "node", text);
    if (r < 0) {
        return r;
    }
    r = store_load_state(store, text);
    if (r < 0) {
        return r;
    }
    r = store_get_u64(store, "identity", &store->identity);
    if (r == STORE_ABSENT) {
        return store_damaged(store, text, "the identity is missing");
    }
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    return 0;
}

/* The write-ahead log has the newest changes, and stays when the store is closed. SQLite takes either loss for a normal state. */
static const char *find_loss(const char *file, const char *wal)
{
    struct stat st;

    if (stat(file, &st) != 0) {
        return NULL;
    }
    if (st.st_size == 0) {
        return DATA_FILE_DATABASE " is empty";
    }
    return access(wal, F_OK) != 0 ? DATA_FILE_WAL " is missing" : NULL;
}

const char *store_describe_loss(const struct store *store)
{
    return store->loss;
}

static int open_database(struct store *store, char text[STORE_TEXT_SIZE])
{
    char file[PATH_MAX], wal[PATH_MAX];

    if (TEXT_PRINT(file, "%s/" DATA_FILE_DATABASE, store->path) >= (int)sizeof file ||
        TEXT_PRINT(wal, "%s/" DATA_FILE_WAL, store->path) >= (int)sizeof wal) {
        return store_refuse(store, -ENAMETOOLONG, text);
    }
    int r = store_dir_check_wal(wal);
    if (r == -EBADMSG) {
        return store_damaged(store, text, "the write-ahead log is corrupt");
    }
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    if (access(wal, F_OK) == 0 && access(file, F_OK) != 0) {
        return store_damaged(store, text, "vipd.db is missing, but its write-ahead log exists");
    }
    store->loss = find_loss(file, wal);
    /* SQLite truncates the file with the log's index at each start, and a full disk does not give those blocks back. In exclusive mode the
     * index is in memory instead, but no other program can read the database. */
    const char *locking_mode = store_dir_has_room(store->path, WAL_INDEX_ROOM_BYTES) ? "NORMAL" : "EXCLUSIVE";
    r = sql_open(&store->sql, file, FORMAT_TEMP("PRAGMA locking_mode=%s; %s", locking_mode, pragmas));
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    r = store_dir_extend_wal(wal, LOG_SIZE);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    return 0;
}

static int open_locked(struct store *store, const struct store_options *options, char text[STORE_TEXT_SIZE])
{
    int64_t version = 0, tables = 0;

    int r = open_database(store, text);
    if (r < 0) {
        return r;
    }
    r = sql_query(&store->sql, "PRAGMA user_version", &version, NULL, 0);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    r = sql_query(&store->sql, "SELECT count(*) FROM sqlite_schema", &tables, NULL, 0);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    if (version == 0 && tables == 0) {
        r = create(store, options);
        if (r < 0) {
            return store_refuse(store, r, text);
        }
        return 0;
    }
    if (version != VERSION) {
        snprintf(text, STORE_TEXT_SIZE, "the data directory %.300s has format %jd, but this vipd supports format %d",
                 store->path, version, VERSION);
        return -EPROTONOSUPPORT;
    }
    return check_made(store, options, text);
}

static int lock_and_open(struct store *store, const struct store_options *options, char text[STORE_TEXT_SIZE])
{
    store->path = strdup(options->path);
    if (store->path == NULL) {
        return -ENOMEM;
    }
    int err = store_dir_lock(store->path, &store->lock_fd, text);
    if (err) {
        return err;
    }
    return open_locked(store, options, text);
}

int store_open(const struct store_options *options, struct store **ret, char text[STORE_TEXT_SIZE])
{
    struct store *store = calloc(1, sizeof *store);

    if (store == NULL) {
        snprintf(text, STORE_TEXT_SIZE, "out of memory");
        return -ENOMEM;
    }
    store->lock_fd = -1;
    store->unsynced_fd = -1;
    (void)lock_init_priority_inheriting(&store->mutex);
    (void)lock_init_priority_inheriting(&store->deferred.mutex);
    int r = lock_and_open(store, options, text);
    if (r < 0) {
        store_close(store);
        return r;
    }
    store->room = options->room;
    *ret = store;
    return 0;
}

void store_close(struct store *store)
{
    if (store == NULL) {
        return;
    }
    store_sync_before_next_write(store, -1);
    store_unload(store);
    if (store->sql.db != NULL) {
        (void)!sql_execute(&store->sql, "PRAGMA journal_size_limit=-1");
    }
    sql_close(&store->sql);
    if (store->lock_fd >= 0) {
        close(store->lock_fd);
    }
    pthread_mutex_destroy(&store->mutex);
    pthread_mutex_destroy(&store->deferred.mutex);
    free(store->path);
    free(store);
}

void store_sync_before_next_write(struct store *store, int fd)
{
    AUTO_CLOSE int earlier_fd = atomic_exchange(&store->unsynced_fd, fd);
    if (earlier_fd < 0) {
        return;
    }
    int err = store_dir_sync_file(store->path, earlier_fd);
    if (err < 0) {
        store->sync_error = err;
    }
}

const char *store_error(const struct store *store)
{
    return store->sql.error;
}

uint64_t store_identity(const struct store *store)
{
    return store->identity;
}

void store_look(const struct store *store, bool alive, struct store_room *ret)
{
    if (alive) {
        store_dir_touch(store->path);
    }
    store_dir_room(store->path, &ret->free, &ret->all);
}

int store_test_write(const struct store *store)
{
    return store_dir_rewrite_lock(store->lock_fd);
}

int64_t store_alive_ms(const struct store *store)
{
    return store_dir_touched_ms(store->path);
}
