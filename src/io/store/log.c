#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/store/private.h"

#include "io/store/crc32c.h"

/* ------------------------------------------------------------------ records */

static uint32_t state_crc(const struct state *state)
{
    return crc32c_u64(crc32c_u64(crc32c_u64(crc32c_u64(0, state->term), state->vote), state->first), state->last);
}

static uint32_t entry_crc(const struct consensus_entry *entry)
{
    uint32_t crc = crc32c_u64(crc32c_u64(crc32c_u64(0, entry->index), entry->term), (uint64_t)entry->type);

    return crc32c(crc, entry->data, entry->len);
}

static uint32_t snapshot_crc(const struct consensus_snapshot *snapshot)
{
    uint32_t crc = crc32c_u64(crc32c_u64(0, snapshot->index), snapshot->term);

    crc = crc32c_u64(crc32c_u64(crc, snapshot->configuration_index), snapshot->configuration_len);
    crc = crc32c(crc, snapshot->configuration, snapshot->configuration_len);
    return crc32c(crc, snapshot->data, snapshot->len);
}

int store_write_state(struct store *store, const struct state *state)
{
    struct sqlite3_stmt *statement = store->statements[SQL_SET_STATE];

    sql_bind_u64(statement, 1, state->term);
    sql_bind_u64(statement, 2, state->vote);
    sql_bind_u64(statement, 3, state->first);
    sql_bind_u64(statement, 4, state->last);
    sql_bind_u64(statement, 5, state_crc(state));
    return sql_run(&store->sql, statement);
}

static int write_entry(struct store *store, const struct consensus_entry *entry)
{
    struct sqlite3_stmt *statement = store->statements[SQL_ADD_ENTRY];

    sql_bind_u64(statement, 1, entry->index);
    sql_bind_u64(statement, 2, entry->term);
    sql_bind_u64(statement, 3, (uint64_t)entry->type);
    sql_bind_blob(statement, 4, entry->data, entry->len);
    sql_bind_u64(statement, 5, entry_crc(entry));
    return sql_run(&store->sql, statement);
}

static int write_snapshot(struct store *store, const struct consensus_snapshot *snapshot)
{
    struct sqlite3_stmt *statement = store->statements[SQL_SET_SNAPSHOT];

    sql_bind_u64(statement, 1, snapshot->index);
    sql_bind_u64(statement, 2, snapshot->term);
    sql_bind_u64(statement, 3, snapshot->configuration_index);
    sql_bind_blob(statement, 4, snapshot->configuration, snapshot->configuration_len);
    sql_bind_blob(statement, 5, snapshot->data, snapshot->len);
    sql_bind_u64(statement, 6, snapshot_crc(snapshot));
    return sql_run(&store->sql, statement);
}

/* ------------------------------------------------------------------ writing jobs */

static int run_u64(struct store *store, enum statement which, uint64_t value)
{
    sql_bind_u64(store->statements[which], 1, value);
    return sql_run(&store->sql, store->statements[which]);
}

static int write_entries(struct store *store, const struct consensus_job *job, struct state *state)
{
    FOR_FIRST(entry, job->entries, job->n_entries) {
        if (entry->index != state->last + 1) {
            abort(); /* the consensus and its disk have come apart */
        }
        int r = write_entry(store, entry);
        if (r < 0) {
            return r;
        }
        state->last++;
    }
    return 0;
}

static int cut(struct store *store, uint64_t from, struct state *state)
{
    if (from > state->last) {
        return 0;
    }
    state->last = from > state->first ? from - 1 : state->first - 1;
    return run_u64(store, SQL_CUT_ENTRIES, from);
}

static int compact(struct store *store, uint64_t below, struct state *state)
{
    if (below <= state->first) {
        return 0;
    }
    state->first = below;
    return run_u64(store, SQL_COMPACT, below);
}

static int write_job(struct store *store, const struct consensus_job *job, struct state *state)
{
    if (job->set_vote) {
        state->term = job->term;
        state->vote = job->vote;
    }
    if (job->truncate_from != 0) {
        int err = cut(store, job->truncate_from, state);
        if (err) {
            return err;
        }
    }
    int err = write_entries(store, job, state);
    if (err) {
        return err;
    }
    if (job->snapshot != NULL) {
        err = write_snapshot(store, job->snapshot);
        if (err) {
            return err;
        }
        if (state->last < job->snapshot->index) { /* installed: the log begins anew behind it */
            state->first = job->snapshot->index + 1;
            state->last = job->snapshot->index;
        }
    }
    if (job->compact_below != 0) {
        return compact(store, job->compact_below, state);
    }
    return 0;
}

/* Writes the deferred values, the jobs and the resulting state within an open transaction. */
static int write_values_and_jobs(struct store *store, struct consensus_job *const *jobs, size_t n, struct state *state,
                                 uint64_t *ret_n_values_written)
{
    int err = store_defer_write(store, ret_n_values_written);
    if (err) {
        return err;
    }
    for (size_t i = 0; i < n; i++) {
        err = write_job(store, jobs[i], state);
        if (err) {
            return err;
        }
    }
    return store_write_state(store, state);
}

int store_write(struct store *store, struct consensus_job *const *jobs, size_t n)
{
    int r = store_begin(store);
    if (r < 0) {
        return r;
    }
    struct state state = store->state;
    uint64_t n_values_written = 0;
    r = write_values_and_jobs(store, jobs, n, &state, &n_values_written);
    r = store_end(store, r);
    if (r == 0) {
        store->state = state;
        store->deferred.n_written = n_values_written;
    }
    return r;
}

static int write_empty_log(struct store *store, const struct state *state)
{
    int err = run_u64(store, SQL_CUT_ENTRIES, 0);
    if (err) {
        return err;
    }
    err = sql_execute(&store->sql, "DELETE FROM snapshot");
    if (err) {
        return err;
    }
    return store_write_state(store, state);
}

int store_discard_log(struct store *store, uint64_t min_term)
{
    const struct state state = {.term = MAX(store->state.term + 1, min_term), .first = 1};

    int err = store_begin(store);
    if (err < 0) {
        return err;
    }
    err = store_end(store, write_empty_log(store, &state));
    if (err == 0) {
        store->state = state;
    }
    return err;
}

int store_found(struct store *store, const void *configuration, size_t len)
{
    struct consensus_entry entry = {.index = 1, .term = 1, .type = CONSENSUS_CHANGE, .data = configuration, .len = len};
    struct consensus_job job = {.set_vote = true, .term = 1, .entries = &entry, .n_entries = 1};
    struct consensus_job *jobs[] = {&job};

    if (store->state.term != 0 || store->state.last != 0) {
        return -EEXIST;
    }
    return store_write(store, jobs, 1);
}

/* ------------------------------------------------------------------ loading */

int store_load_state(struct store *store, char text[STORE_TEXT_SIZE])
{
    struct sqlite3_stmt *statement = store->statements[SQL_GET_STATE];

    int r = sql_row(&store->sql, statement);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    if (r == 0) {
        return store_damaged(store, text, "term and vote are missing");
    }
    struct state state = {sql_column_u64(statement, 0), sql_column_u64(statement, 1), sql_column_u64(statement, 2),
                          sql_column_u64(statement, 3)};
    bool sound = sql_column_u64(statement, 4) == state_crc(&state) && state.first >= 1 && state.last + 1 >= state.first;
    sql_reset(statement);
    if (!sound) {
        return store_damaged(store, text, "the checksum of term and vote is wrong");
    }
    store->state = state;
    return 0;
}

static int copy_blob(struct sqlite3_stmt *statement, int at, void **ret, size_t *ret_len)
{
    const void *data;
    size_t len = sql_column_blob(statement, at, &data);
    void *copy = malloc(len + 1);

    if (copy == NULL) {
        return -ENOMEM;
    }
    if (len > 0) {
        memcpy(copy, data, len);
    }
    *ret = copy;
    *ret_len = len;
    return 0;
}

static int load_snapshot(struct store *store, char text[STORE_TEXT_SIZE])
{
    struct sqlite3_stmt *statement = store->statements[SQL_GET_SNAPSHOT];
    struct consensus_snapshot *snapshot = &store->loaded.snapshot;

    int r = sql_row(&store->sql, statement);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    if (r == 0) {
        return 0;
    }
    snapshot->index = sql_column_u64(statement, 0);
    snapshot->term = sql_column_u64(statement, 1);
    snapshot->configuration_index = sql_column_u64(statement, 2);
    uint64_t crc = sql_column_u64(statement, 5);
    r = copy_blob(statement, 3, &store->loaded.configuration, &snapshot->configuration_len);
    if (r == 0) {
        r = copy_blob(statement, 4, &store->loaded.snapshot_data, &snapshot->len);
    }
    sql_reset(statement);
    if (r < 0) {
        return store_refuse(store, r, text);
    }
    snapshot->configuration = store->loaded.configuration;
    snapshot->data = store->loaded.snapshot_data;
    if (crc != snapshot_crc(snapshot)) {
        return store_damaged(store, text, "the checksum of the snapshot at index %ju is wrong",
                             snapshot->index);
    }
    store->loaded.state.snapshot = snapshot;
    return 0;
}

static size_t padded(size_t len)
{
    return (len + 7) & ~(size_t)7;
}

static int allocate_entries(struct store *store, char text[STORE_TEXT_SIZE])
{
    struct sqlite3_stmt *statement = store->statements[SQL_SIZE_ENTRIES];

    int r = sql_row(&store->sql, statement);
    if (r <= 0) {
        return store_refuse(store, r == 0 ? -EIO : r, text);
    }
    uint64_t n = sql_column_u64(statement, 0);
    uint64_t bytes = sql_column_u64(statement, 1);
    sql_reset(statement);
    if (n != store->state.last + 1 - store->state.first) {
        return store_damaged(store, text, "the log has %ju entries, and should have those from %ju to %ju",
                             n, store->state.first,
                             store->state.last);
    }
    store->loaded.entries = calloc(n + 1, sizeof *store->loaded.entries);
    store->loaded.data = malloc(bytes + 8 * n + 8);
    if (store->loaded.entries == NULL || store->loaded.data == NULL) {
        return store_refuse(store, -ENOMEM, text);
    }
    return 0;
}

static int load_entry(struct store *store, size_t i, uint8_t **at, char text[STORE_TEXT_SIZE])
{
    struct sqlite3_stmt *statement = store->statements[SQL_GET_ENTRIES];
    struct consensus_entry *entry = &store->loaded.entries[i];
    uint64_t index = store->state.first + i;
    const void *data;

    entry->index = sql_column_u64(statement, 0);
    entry->term = sql_column_u64(statement, 1);
    entry->type = (enum consensus_entry_type)sql_column_u64(statement, 2);
    entry->len = sql_column_blob(statement, 3, &data);
    entry->data = *at;
    if (entry->len > 0) {
        memcpy(*at, data, entry->len);
    }
    *at += padded(entry->len);
    if (entry->index != index) {
        return store_damaged(store, text, "entry %ju of the log is missing", index);
    }
    if (sql_column_u64(statement, 4) != entry_crc(entry)) {
        return store_damaged(store, text, "the checksum of entry %ju of the log is wrong", index);
    }
    return 0;
}

static int load_entries(struct store *store, char text[STORE_TEXT_SIZE])
{
    struct sqlite3_stmt *statement = store->statements[SQL_GET_ENTRIES];
    uint8_t *at = store->loaded.data;
    size_t n = (size_t)(store->state.last + 1 - store->state.first);

    for (size_t i = 0; i < n; i++) {
        int r = sql_row(&store->sql, statement);
        if (r <= 0) {
            return store_refuse(store, r == 0 ? -EBADMSG : r, text);
        }
        r = load_entry(store, i, &at, text);
        if (r < 0) {
            sql_reset(statement);
            return r;
        }
    }
    sql_reset(statement);
    store->loaded.state.entries = store->loaded.entries;
    store->loaded.state.n_entries = n;
    return 0;
}

static int load_snapshot_and_log(struct store *store, char text[STORE_TEXT_SIZE])
{
    int err = store_load_state(store, text);
    if (err) {
        return err;
    }
    err = load_snapshot(store, text);
    if (err) {
        return err;
    }
    err = allocate_entries(store, text);
    if (err) {
        return err;
    }
    return load_entries(store, text);
}

int store_load(struct store *store, const struct consensus_state **ret, char text[STORE_TEXT_SIZE])
{
    store_unload(store);
    int r = load_snapshot_and_log(store, text);
    if (r < 0) {
        store_unload(store);
        return r;
    }
    store->loaded.state.term = store->state.term;
    store->loaded.state.vote = store->state.vote;
    *ret = &store->loaded.state;
    return 0;
}

void store_unload(struct store *store)
{
    free(store->loaded.entries);
    free(store->loaded.data);
    free(store->loaded.configuration);
    free(store->loaded.snapshot_data);
    store->loaded = (struct loaded){0};
}
