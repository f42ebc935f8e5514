#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "io/store/sql.h"

#include <sqlite3.h>

#include "io/store/dir.h"
#include "io/store/private.h"

#define BUSY_MS 2000 /* a person's sqlite3 may read meanwhile; one that writes must be quick */

static int map_error(int rc)
{
    switch (rc & 0xff) {
    case SQLITE_FULL:
        return -ENOSPC;
    case SQLITE_NOMEM:
        return -ENOMEM;
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return -EBUSY;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_CONSTRAINT:
    case SQLITE_MISMATCH:
        return -EBADMSG;
    case SQLITE_READONLY:
        return -EROFS;
    case SQLITE_CANTOPEN:
        return -EACCES;
    case SQLITE_TOOBIG:
        return -EMSGSIZE;
    default:
        return -EIO;
    }
}

/* Of an I/O error SQLite's own code says no more than that; the kernel's says whether the disk is full. */
static int fail(struct sql *sql, int rc)
{
    if (sql->db == NULL) {
        TEXT_PRINT(sql->error, "%.180s", sqlite3_errstr(rc));
        return map_error(rc);
    }
    int error = 0;
    if ((rc & 0xff) == SQLITE_IOERR) {
        error = sqlite3_system_errno(sql->db);
    }
    if (error == 0) {
        TEXT_PRINT(sql->error, "%.180s", sqlite3_errmsg(sql->db));
        return map_error(rc);
    }
    TEXT_PRINT(sql->error, "%.180s (%.60s)", sqlite3_errmsg(sql->db), strerror(error));
    return -error;
}

static int count_frames(void *ud, sqlite3 *db, const char *name, int frames)
{
    ((struct sql *)ud)->frames = frames;
    return SQLITE_OK;
}

int sql_open(struct sql *sql, const char *file, const char *pragmas)
{
    int keep = 1;
    int rc = sqlite3_open_v2(file, &sql->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_FULLMUTEX, NULL);

    if (rc != SQLITE_OK) {
        return fail(sql, rc);
    }
    (void)!sqlite3_busy_timeout(sql->db, BUSY_MS);
    sqlite3_wal_hook(sql->db, count_frames, sql);
    int r = sql_execute(sql, pragmas);
    if (r == 0) {
        (void)!sqlite3_file_control(sql->db, NULL, SQLITE_FCNTL_PERSIST_WAL, &keep);
    }
    return r;
}

void sql_close(struct sql *sql)
{
    while (sql->db != NULL) {
        sqlite3_stmt *statement = sqlite3_next_stmt(sql->db, NULL);
        if (statement == NULL) {
            break;
        }
        sqlite3_finalize(statement);
    }
    sqlite3_close(sql->db);
}

int sql_execute(struct sql *sql, const char *text)
{
    int rc = sqlite3_exec(sql->db, text, NULL, NULL, NULL);

    if (rc != SQLITE_OK) {
        return fail(sql, rc);
    }
    return 0;
}

int sql_query(struct sql *sql, const char *text, int64_t *ret, char *ret_text, size_t size)
{
    sqlite3_stmt *statement;
    int rc = sqlite3_prepare_v2(sql->db, text, -1, &statement, NULL);

    if (rc == SQLITE_OK) {
        rc = sqlite3_step(statement);
    }
    if (rc == SQLITE_ROW && ret != NULL) {
        *ret = sqlite3_column_int64(statement, 0);
    }
    if (rc == SQLITE_ROW && ret_text != NULL) {
        const unsigned char *column = sqlite3_column_text(statement, 0);
        snprintf(ret_text, size, "%s", column == NULL ? "" : (const char *)column);
    }
    int r = 0;
    if (rc != SQLITE_ROW) {
        r = fail(sql, rc);
    }
    sqlite3_finalize(statement);
    return r;
}

/* A person's sqlite3 that reads an old state can keep it from being done in full; then the log grows meanwhile. */
[[nodiscard]] static int sql_checkpoint(struct sql *sql)
{
    int rc = sqlite3_wal_checkpoint_v2(sql->db, NULL, SQLITE_CHECKPOINT_PASSIVE, NULL, NULL);

    sql->frames = 0;
    if (rc != SQLITE_OK && rc != SQLITE_BUSY) {
        return fail(sql, rc);
    }
    return 0;
}

int sql_prepare(struct sql *sql, const char *text, struct sqlite3_stmt **ret)
{
    int rc = sqlite3_prepare_v3(sql->db, text, -1, SQLITE_PREPARE_PERSISTENT, ret, NULL);

    if (rc != SQLITE_OK) {
        return fail(sql, rc);
    }
    return 0;
}

void sql_bind_u64(struct sqlite3_stmt *statement, int at, uint64_t value)
{
    (void)!sqlite3_bind_int64(statement, at, (sqlite3_int64)value);
}

void sql_bind_text(struct sqlite3_stmt *statement, int at, const char *text)
{
    (void)!sqlite3_bind_text(statement, at, text, -1, SQLITE_STATIC);
}

void sql_bind_blob(struct sqlite3_stmt *statement, int at, const void *data, size_t len)
{
    (void)!sqlite3_bind_blob64(statement, at, len > 0 ? data : "", len, SQLITE_STATIC);
}

int sql_run(struct sql *sql, struct sqlite3_stmt *statement)
{
    int rc = sqlite3_step(statement);
    int r = 0;

    if (rc != SQLITE_DONE) {
        r = fail(sql, rc);
    }
    sqlite3_reset(statement);
    sqlite3_clear_bindings(statement);
    return r;
}

int sql_row(struct sql *sql, struct sqlite3_stmt *statement)
{
    int rc = sqlite3_step(statement);

    if (rc == SQLITE_ROW) {
        return 1;
    }
    int r = 0;
    if (rc != SQLITE_DONE) {
        r = fail(sql, rc);
    }
    sqlite3_reset(statement);
    return r;
}

uint64_t sql_column_u64(struct sqlite3_stmt *statement, int at)
{
    return (uint64_t)sqlite3_column_int64(statement, at);
}

size_t sql_column_blob(struct sqlite3_stmt *statement, int at, const void **ret)
{
    *ret = sqlite3_column_blob(statement, at);
    if (*ret == NULL) {
        return 0;
    }
    return (size_t)sqlite3_column_bytes(statement, at);
}

void sql_reset(struct sqlite3_stmt *statement)
{
    sqlite3_reset(statement);
}

/* ----------------------------------------------------------------
 * Transactions of the store, and what is said of a database that cannot be used. */

#define PAGE_SIZE 4096
#define TIDY_FRAMES 1000 /* pages of 4 KiB in the write-ahead log, above which it is tidied when there is time ... */
#define FORCE_FRAMES 2000 /* ... and in any case */

int store_begin(struct store *store)
{
    store_sync_before_next_write(store, -1);
    if (store->sync_error < 0) {
        TEXT_PRINT(store->sql.error, "a file in the data directory cannot be synced: %s", strerror(-store->sync_error));
        return store->sync_error;
    }
    pthread_mutex_lock(&store->mutex);
    int r = sql_run(&store->sql, store->statements[SQL_BEGIN]);
    if (r < 0) {
        pthread_mutex_unlock(&store->mutex);
    }
    return r;
}

int store_end(struct store *store, int r)
{
    char error[sizeof store->sql.error];

    if (r == 0) {
        r = sql_run(&store->sql, store->statements[SQL_COMMIT]);
    }
    if (r == 0 && store->sql.frames >= FORCE_FRAMES) {
        r = sql_checkpoint(&store->sql);
    }
    if (r < 0) {
        memcpy(error, store->sql.error, sizeof error);
        (void)!sql_run(&store->sql, store->statements[SQL_ROLLBACK]); /* it may have rolled back by itself */
        memcpy(store->sql.error, error, sizeof error);
    }
    pthread_mutex_unlock(&store->mutex);
    return r;
}

/* Gives the database free pages, which it never gives back: they are written, and deleted. Where that fails, it does without. */
static void take_room(struct store *store)
{
    int64_t pages = 0;

    (void)!sql_execute(&store->sql, "DROP TABLE IF EXISTS room"); /* of a run that was interrupted */
    if (sql_query(&store->sql, "PRAGMA page_count", &pages, NULL, 0) < 0 || (size_t)pages * PAGE_SIZE >= store->room ||
        !store_dir_has_room(store->path, 2 * store->room)) {
        return;
    }
    if (sql_execute(&store->sql, FORMAT_TEMP("CREATE TABLE room(data BLOB); INSERT INTO room VALUES(zeroblob(%zu))", store->room)) == 0) {
        (void)!sql_checkpoint(&store->sql);
    }
    (void)!sql_execute(&store->sql, "DROP TABLE IF EXISTS room");
}

bool store_is_untidy(struct store *store)
{
    pthread_mutex_lock(&store->mutex);
    bool is = store->sql.frames >= TIDY_FRAMES || store->room > 0;
    pthread_mutex_unlock(&store->mutex);
    return is;
}

int store_tidy(struct store *store)
{
    int r = 0;

    pthread_mutex_lock(&store->mutex);
    if (store->sql.frames >= TIDY_FRAMES) {
        r = sql_checkpoint(&store->sql);
    }
    if (r == 0 && store->room > 0) {
        take_room(store);
        store->room = 0;
    }
    pthread_mutex_unlock(&store->mutex);
    return r;
}

int store_damaged(const struct store *store, char text[STORE_TEXT_SIZE], const char *format, ...)
{
    char what[160];
    va_list args;

    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    snprintf(text, STORE_TEXT_SIZE,
             "the data directory %.300s is damaged: %s. Changes that this node acknowledged may be missing, so it must not vote. To rejoin as a new node: run `vipctl node remove` and `vipctl invite` on another node, and `vipctl join --replace` here",
             store->path, what);
    return -EBADMSG;
}

int store_refuse(struct store *store, int r, char text[STORE_TEXT_SIZE])
{
    if (r == -EBADMSG) {
        return store_damaged(store, text, "%s", store->sql.error);
    }
    snprintf(text, STORE_TEXT_SIZE, "the data directory %.400s cannot be used: %s", store->path,
             store->sql.error[0] != '\0' ? store->sql.error : strerror(-r));
    return r;
}
