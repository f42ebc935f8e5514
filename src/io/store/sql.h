#ifndef VIPD_IO_SQL_H
#define VIPD_IO_SQL_H

/* SQLite, as much of it as the store needs. Errors are 0 or -errno; `error` then says more. */

#include "base/base.h"

struct sqlite3;
struct sqlite3_stmt;

struct sql
{
    struct sqlite3 *db; /* NULL: not open */
    int frames;         /* in the write-ahead log */
    char error[256];    /* the last one, for a person; also what the owner finds wrong */
};

/* Opens or makes the database, and executes `pragmas`. The write-ahead log outlives the connection. `sql` stays where it is
 * until sql_close(), which is due after an error too. */
[[nodiscard]] int sql_open(struct sql *sql, const char *file, const char *pragmas);
void sql_close(struct sql *sql); /* with its statements */
[[nodiscard]] int sql_execute(struct sql *sql, const char *text);
/* The first column of the first row, as a number, as text, or both. */
[[nodiscard]] int sql_query(struct sql *sql, const char *text, int64_t *ret, char *ret_text, size_t size);

[[nodiscard]] int sql_prepare(struct sql *sql, const char *text, struct sqlite3_stmt **ret);
void sql_bind_u64(struct sqlite3_stmt *statement, int at, uint64_t value);
/* Text and data outlive the statement's run. NULL is bound as an empty blob: columns are NOT NULL. */
void sql_bind_text(struct sqlite3_stmt *statement, int at, const char *text);
void sql_bind_blob(struct sqlite3_stmt *statement, int at, const void *data, size_t len);
/* Runs a statement that returns no rows. */
[[nodiscard]] int sql_run(struct sql *sql, struct sqlite3_stmt *statement);
/* 1: the next row is there (the caller resets), 0: none, below 0: error. */
[[nodiscard]] int sql_row(struct sql *sql, struct sqlite3_stmt *statement);
uint64_t sql_column_u64(struct sqlite3_stmt *statement, int at);
size_t sql_column_blob(struct sqlite3_stmt *statement, int at, const void **ret);
void sql_reset(struct sqlite3_stmt *statement);

#endif
