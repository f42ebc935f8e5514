/* The data directory in the daemon's terms. */

#include "daemon/cluster/storage.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "table/format.h"

struct storage
{
    const struct context *context;
    const struct storage_ops *ops;
    void *ud;
    struct store *store;
    struct store_thread *writer;
    const struct consensus_state *loaded; /* the store's, until the start is over */
    struct store_room disk; /* as last looked at */
    uint64_t cluster_id; /* of the data directory, where the table does not know it yet; 0 = unknown */
    uint32_t format; /* of the data directory: the table's, as last kept; 0 = unknown */
    uint64_t truncate_from; /* the first entry that storage_close() deletes, or 0 */
    uint64_t lowered_term; /* the term that storage_close() stores instead of a higher one, or 0 */
    uint32_t yields_to; /* the epoch for which storage_close() deletes the whole log, or 0 */
    bool founded;
    bool is_outdated;
};

struct storage *storage_new(const struct context *context, const struct storage_ops *ops, void *ud)
{
    struct storage *storage = daemon_alloc(sizeof *storage);

    storage->context = context;
    storage->ops = ops;
    storage->ud = ud;
    return storage;
}

void storage_free(struct storage *storage)
{
    free(storage);
}

struct store *storage_store(const struct storage *storage)
{
    return storage->store;
}

const struct consensus_state *storage_loaded_state(const struct storage *storage)
{
    return storage->loaded;
}

bool storage_is_member(const struct storage *storage)
{
    return storage->founded;
}

void storage_set_member(struct storage *storage, uint64_t cluster_id)
{
    storage->founded = true;
    storage->cluster_id = cluster_id;
}

uint64_t storage_cluster_id(const struct storage *storage)
{
    return storage->cluster_id;
}

void storage_write(struct storage *storage, struct consensus_job *job)
{
    store_thread_write(storage->writer, job);
}

int storage_flush(struct storage *storage)
{
    return store_thread_flush(storage->writer);
}

void storage_fail_on_error(struct storage *storage, int result)
{
    if (result) {
        context_fail(storage->context, store_error(storage->store)); /* not half alive: the VIPs go first */
    }
}

static void on_written(void *ud, struct consensus_job *job, int status)
{
    struct storage *storage = ud;
    if (job == NULL) {
        storage_fail_on_error(storage, log_error(LOG_STORE, "a write failed", status));
        return;
    }
    storage_fail_on_error(storage, storage->ops->written(storage->ud, job, status));
}

bool storage_can_read_format(uint32_t format)
{
    return format >= FORMAT_FIRST && format <= FORMAT_LAST;
}

/* More than most clusters ever need. All nodes write the same, so where a program fills the disks of all, they would end in the same moment. */
#define ROOM ((size_t)4 << 20)

int storage_open(struct storage *storage)
{
    const struct store_options options = {.path = storage->context->config->data, .cluster = storage->context->config->cluster, .node = storage->context->name, .room = ROOM};
    char error[STORE_TEXT_SIZE] = "";
    int rv = store_open(&options, &storage->store, error);

    if (rv == 0 && store_describe_loss(storage->store) != NULL) {
        log_write(LOG_DATA_INCOMPLETE, "data=%s why=\"%s\"", options.path, store_describe_loss(storage->store));
    }
    if (rv == 0) {
        rv = store_load(storage->store, &storage->loaded, error);
    }
    if (rv != 0) {
        log_write(LOG_FATAL, "what=\"%s\"", error);
    }
    return rv;
}

int storage_start(struct storage *storage, uint64_t *ret_self)
{
    uint64_t format = 0;
    int rv = store_thread_start(storage->context->loop, storage->store, on_written, storage, &storage->writer);

    if (rv != 0) {
        return log_error(LOG_FATAL, "starting the thread that writes to the data directory", rv);
    }
    if (store_get_u64(storage->store, "node-id", ret_self) == 0) {
        storage->founded = store_get_u64(storage->store, "cluster-id", &storage->cluster_id) == 0 || storage->loaded->term > 0;
    }
    if (store_get_u64(storage->store, "format", &format) == 0 && !storage_can_read_format((uint32_t)format)) {
        storage_stop_for_format(storage, (uint32_t)format);
        return -EPROTONOSUPPORT;
    }
    storage->format = (uint32_t)format;
    return 0;
}

void storage_replace_file(struct storage *storage, struct loose_file file)
{
    if (storage->writer == NULL) {
        loose_file_discard(&file);
        return;
    }
    store_thread_replace_file(storage->writer, file);
}

struct core_disk storage_poll_disk(struct storage *storage)
{
    store_thread_look(storage->writer, core_has_quorum(storage->context->core, daemon_now()), &storage->disk);

    struct sync_meter meter = store_thread_meter(storage->writer);
    storage->context->metrics->syncs = meter.histogram;
    storage->context->metrics->sync_ms = sync_meter_get_sync_ms(&meter);
    if (meter.error != 0 && storage->context->metrics->disk_error == 0) {
        log_write(LOG_DISK_UNWRITABLE, "data=%s error=\"%s\"", storage->context->config->data, strerror(meter.error));
    } else if (meter.error == 0 && storage->context->metrics->disk_error != 0) {
        log_write(LOG_DISK_WELL, "node=%s", storage->context->name);
    }
    storage->context->metrics->disk_error = (uint16_t)meter.error;
    return (struct core_disk){.sync_ms = storage->context->metrics->sync_ms, .error = storage->context->metrics->disk_error};
}

const struct store_room *storage_disk_space(const struct storage *storage)
{
    return &storage->disk;
}

/* A slow test write delays nothing, and is no reason to replace a leader. It counts when it takes longer than any disk
 * that is supported. */
#define IDLE_WORK_HANGS_MS 6000

time_ns storage_writing_since(const struct storage *storage, uint64_t raft_since_ms)
{
    uint64_t idle_since_ms = storage->writer ? store_thread_idle_work_since_ms(storage->writer) : 0;

    if (idle_since_ms != 0 && daemon_now_ms() >= idle_since_ms + IDLE_WORK_HANGS_MS) {
        return idle_since_ms * MS;
    }
    return raft_since_ms * MS;
}

void storage_truncate_log_at_close(struct storage *storage, uint64_t index)
{
    storage->truncate_from = index;
}

void storage_lower_term_at_close(struct storage *storage, uint64_t term)
{
    storage->lowered_term = term;
}

void storage_discard_log_at_close(struct storage *storage, uint32_t epoch)
{
    storage->yields_to = epoch;
}

void storage_stop(struct storage *storage)
{
    store_thread_stop(storage->writer);
    storage->writer = NULL;
    if (storage->yields_to != 0) {
        (void)log_error(LOG_STORE, "the log cannot be deleted", store_discard_log(storage->store, epoch_get_base_term(storage->yields_to)));
        storage->yields_to = 0;
    }
    if (storage->truncate_from != 0 || storage->lowered_term != 0) {
        /* The node has forgotten its vote in the lower term, so it stores one that nobody else can use. */
        struct consensus_job job = {.truncate_from = storage->truncate_from, .set_vote = storage->lowered_term != 0, .term = storage->lowered_term,
                                    .vote = storage->context->self};
        (void)log_error(LOG_STORE, "the log cannot be truncated", store_write(storage->store, (struct consensus_job *[]){&job}, 1));
        storage->truncate_from = 0;
        storage->lowered_term = 0;
    }
}

void storage_close(struct storage *storage)
{
    storage_stop(storage);
    store_close(storage->store);
    storage->store = NULL;
}

/* ----------------------------------------------------------------
 * What this version reads, against what the cluster uses (table/format.h).
 *
 * Nothing is ever passed over: a log, a snapshot, a data directory or a cluster in a format that this version does not read ends
 * the node, the VIPs first, with a sentence that says what to install. What it has on disk stays as it is, and the version that
 * wrote it goes on with it. */

void storage_stop_for_format(struct storage *storage, uint32_t format)
{
    if (!context_is_stopping(storage->context)) {
        log_write(LOG_FORMAT, "node=%s version=%s format=%u reads=%u..%u", storage->context->name, VIPD_VERSION, format, FORMAT_FIRST,
                  FORMAT_LAST);
    }
    storage->is_outdated = true;
    context_stop(storage->context, DAEMON_UNWANTED);
}

bool storage_is_outdated(const struct storage *storage)
{
    return storage->is_outdated;
}

uint32_t storage_format(const struct storage *storage)
{
    return storage->context->table->cluster_id ? storage->context->table->format : storage->format;
}

void storage_table_changed(struct storage *storage)
{
    if (storage->context->table->cluster_id && storage->cluster_id != storage->context->table->cluster_id) { /* on disk: it is known before a leader says what of the log is committed */
        storage->cluster_id = storage->context->table->cluster_id;
        storage_fail_on_error(storage, store_set_u64(storage->store, "cluster-id", storage->cluster_id));
    }
    if (!storage->context->table->cluster_id || storage->format == storage->context->table->format || !storage->store) {
        return;
    }
    storage->format = storage->context->table->format;
    storage_fail_on_error(storage, store_set_u64(storage->store, "format", storage->format));
    if (!storage_can_read_format(storage->format)) {
        storage_stop_for_format(storage, storage->format);
    }
}
