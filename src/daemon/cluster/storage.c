/* The data directory in the daemon's terms. */

#include "daemon/daemon.h"

void storage_check(struct daemon *d, int result)
{
    if (result) {
        daemon_fatal(d, store_error(d->store)); /* not half alive: the VIPs go first */
    }
}

static void on_written(void *ud, struct consensus_job *job, int status)
{
    struct daemon *d = ud;
    if (job == NULL) {
        storage_check(d, log_error(LOG_STORE, "a write failed", status));
        return;
    }
    storage_check(d, consensus_persisted(d->consensus, job, status, daemon_now_ms()));
}

static bool is_read(uint32_t format)
{
    return format >= FORMAT_FIRST && format <= FORMAT_LAST;
}

/* More than most clusters ever need. All nodes write the same, so where a program fills the disks of all, they would end in the same moment. */
#define ROOM ((size_t)4 << 20)

int storage_open(struct daemon *d)
{
    const struct store_options options = {.path = d->config->data, .cluster = d->config->cluster, .node = d->name, .room = ROOM};
    char error[STORE_TEXT_SIZE] = "";
    uint64_t format = 0;
    int rv = store_open(&options, &d->store, error);

    rv = rv ? rv : store_load(d->store, &d->loaded, error);
    if (!rv && (rv = credentials_open(d))) {
        TEXT_PRINT(error, "this node's credential in the data directory: %s", store_error(d->store)[0] ? store_error(d->store) : strerror(-rv));
    }
    if ((rv = rv ? rv : store_thread_start(&d->loop, d->store, on_written, d, &d->writer))) {
        log_write(LOG_FATAL, "what=\"%s\"", error);
        d->exit_status = rv == -EPERM ? 2 : d->exit_status; /* its file names another node or cluster than the directory */
        return rv;
    }
    d->identity = store_identity(d->store);
    if (store_get_u64(d->store, "node-id", &d->self) == 0) {
        d->founded = store_get_u64(d->store, "cluster-id", &d->cluster_id) == 0 || d->loaded->term > 0;
    }
    if (store_get_u64(d->store, "format", &format) == 0 && !is_read((uint32_t)format)) {
        format_stop(d, (uint32_t)format);
        return -EPROTONOSUPPORT;
    }
    d->format = (uint32_t)format;
    return 0;
}

void storage_look(struct daemon *d)
{
    store_thread_look(d->writer, core_has_quorum(d->core, daemon_now()), &d->disk);

    struct sync_meter meter = store_thread_meter(d->writer);
    d->metrics.syncs = meter.histogram;
    d->metrics.sync_ms = sync_meter_sync_ms(&meter);
    if (meter.error != 0 && d->metrics.disk_error == 0) {
        log_write(LOG_DISK_UNWRITABLE, "data=%s error=\"%s\"", d->config->data, strerror(meter.error));
    } else if (meter.error == 0 && d->metrics.disk_error != 0) {
        log_write(LOG_DISK_WELL, "node=%s", d->name);
    }
    d->metrics.disk_error = (uint16_t)meter.error;
    core_set_disk(d->core, (struct core_disk){.sync_ms = d->metrics.sync_ms, .error = d->metrics.disk_error});
}

/* A slow test write delays nothing, and is no reason to replace a leader. It counts when it takes longer than any disk
 * that is supported. */
#define IDLE_WORK_HANGS_MS 6000

time_ns storage_writing_since(const struct daemon *d)
{
    uint64_t since_ms = d->consensus ? consensus_writing_since_ms(d->consensus) : 0;
    uint64_t idle_since_ms = d->writer ? store_thread_idle_work_since_ms(d->writer) : 0;

    if (idle_since_ms != 0 && daemon_now_ms() >= idle_since_ms + IDLE_WORK_HANGS_MS) {
        return idle_since_ms * MS;
    }
    return since_ms * MS;
}

int storage_pin(struct daemon *d, uint64_t peer, uint64_t identity)
{
    int err = store_pin(d->store, peer, identity);

    if (err < 0) {
        return err;
    }
    /* A founder decides on the founding by whom it has met, and has no lease that the wait could cost. */
    return d->consensus ? 0 : store_thread_flush(d->writer);
}

void storage_close(struct daemon *d)
{
    store_thread_stop(d->writer);
    d->writer = NULL;
    store_close(d->store);
    d->store = NULL;
}

/* ----------------------------------------------------------------
 * What this version reads, against what the cluster uses (table/format.h).
 *
 * Nothing is ever passed over: a log, a snapshot, a data directory or a cluster in a format that this version does not read ends
 * the node, the VIPs first, with a sentence that says what to install. What it has on disk stays as it is, and the version that
 * wrote it goes on with it. */

void format_stop(struct daemon *d, uint32_t format)
{
    if (!d->stopping) {
        log_write(LOG_FORMAT, "node=%s version=%s format=%u reads=%u..%u", d->name, VIPD_VERSION, format, FORMAT_FIRST,
                  FORMAT_LAST);
    }
    d->halted = true;
    daemon_stop(d, DAEMON_UNWANTED);
}

void format_table_changed(struct daemon *d)
{
    if (!d->table->cluster_id || d->format == d->table->format || !d->store) {
        return;
    }
    d->format = d->table->format;
    storage_check(d, store_set_u64(d->store, "format", d->format));
    if (!is_read(d->format)) {
        format_stop(d, d->format);
    }
}

bool format_fits(struct daemon *d, const struct hello *hello, char reason[HELLO_REASON_SIZE])
{
    uint32_t format = d->table->cluster_id ? d->table->format : 0;
    if (format && (format < hello->protocol_min || format > hello->protocol_max)) {
        snprintf(reason, HELLO_REASON_SIZE, "the cluster uses format %u, vipd %.20s on node %.30s reads %u to %u", format,
                 hello->version, hello->name, hello->protocol_min, hello->protocol_max);
        return false;
    }
    if (format_outgrown(d, hello)) {
        snprintf(reason, HELLO_REASON_SIZE, "the cluster uses format %u, vipd %.20s on node %.30s reads %u to %u", hello->format,
                 VIPD_VERSION, d->name, FORMAT_FIRST, FORMAT_LAST);
        return false;
    }
    return true;
}

bool format_outgrown(struct daemon *d, const struct hello *hello)
{
    bool ours = hello->cluster_id && (!d->cluster_id || hello->cluster_id == d->cluster_id);
    if (!ours || !hello->format || is_read(hello->format)) {
        return false;
    }
    if (verdict_stands(d, VERDICT_OLD, hello)) {
        format_stop(d, hello->format);
    }
    return true;
}
