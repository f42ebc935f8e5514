/* Saves the configuration of a node whose branch has lost, and cuts its log. See yield.h. */

#include "daemon/cluster/yield.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/document/document.h"
#include "base/data_files.h"
#include "base/file.h"
#include "daemon/cluster/lost_alerts.h"
#include "io/raft/replica.h"
#include "wire/command.h"

#define FILE_NAME_SIZE 64
#define ABANDONED_EPOCH_STORE_KEY "abandoned-epoch"
#define YIELD_TIME_STORE_KEY "yielded-ms"

/* Writes the table as a cluster document, with its secrets. The store syncs the file before it next changes
 * the log. Returns 0 or a negative errno. */
static int save_document(struct storage *storage, const struct table *table, const char *directory,
                         const char *name)
{
    AUTO_CLOSE int directory_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory_fd < 0) {
        return -errno;
    }
    AUTO_CLOSE int fd = openat(directory_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    struct buffer document = api_write_document_to_keep(table);
    if (document.bytes == NULL) {
        return -ENOMEM;
    }
    int err = file_write(fd, document.bytes, document.used);
    free(document.bytes);
    if (err != 0) {
        return err;
    }
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) {
        return -errno;
    }
    store_sync_before_next_write(storage_store(storage), copy);
    return 0;
}

/* Returns whether the configuration was saved, and logs where, or why not. */
static bool save_and_log(const struct context *context, struct storage *storage, const struct table *table,
                         bool yields)
{
    const char *directory = context->config->data;
    char name[FILE_NAME_SIZE];

    lost_alerts_keep(storage, table);
    TEXT_PRINT(name, yields ? DATA_FILE_SPLIT_BRAIN("%jd") : DATA_FILE_SUPERSEDED("%jd"),
               daemon_wall_ms() / 1000);
    int err = save_document(storage, table, directory, name);
    if (err != 0) {
        log_write(LOG_SUPERSEDED, "unsaved=%s/%s error=\"%s\"", directory, name, strerror(-err));
        return false;
    }
    log_write(LOG_SUPERSEDED, "saved=%s/%s", directory, name);
    return true;
}

uint32_t yield_load_abandoned_epoch(struct storage *storage)
{
    uint64_t epoch = 0;

    int err = store_get_u64(storage_store(storage), ABANDONED_EPOCH_STORE_KEY, &epoch);
    if (err < 0) {
        storage_fail_on_error(storage, err);
    }
    return (uint32_t)MIN(epoch, EPOCH_MAX);
}

uint64_t yield_load_time(struct storage *storage)
{
    uint64_t yielded_ms = 0;

    /* An error only keeps an event out of the history. */
    return store_get_u64(storage_store(storage), YIELD_TIME_STORE_KEY, &yielded_ms) == 0 ? yielded_ms : 0;
}

/* Has the log cut when the daemon ends. Returns 0, or a negative errno if nothing will be cut. */
static int schedule_cut(struct storage *storage, const struct replica_cut *cut, uint32_t own_epoch,
                        uint32_t winning_epoch)
{
    if (cut->lowered_term != 0) {
        uint32_t abandoned = MAX(own_epoch, yield_load_abandoned_epoch(storage));
        int err = store_set_u64(storage_store(storage), ABANDONED_EPOCH_STORE_KEY, abandoned);
        if (err != 0) {
            return err;
        }
        storage_lower_term_at_close(storage, cut->lowered_term);
    }
    if (cut->from == REPLICA_CUT_ALL) {
        storage_discard_log_at_close(storage, winning_epoch);
    } else {
        storage_truncate_log_at_close(storage, cut->from);
    }
    return 0;
}

/* Returns whether the configuration was saved. Otherwise the daemon stops for good, and keeps its log. */
static bool save_or_stop(const struct context *context, struct storage *storage, const struct table *table)
{
    if (table->cluster_id == 0) {
        return true;
    }
    if (save_and_log(context, storage, table, true)) {
        /* The node reports this time after its next start, so that the history has an event. */
        (void)log_error(
            LOG_STORE, "the time of the yield cannot be stored",
            store_set_u64(storage_store(storage), YIELD_TIME_STORE_KEY, (uint64_t)daemon_wall_ms()));
        return true;
    }
    log_write(LOG_FATAL,
              "what=\"another node took over, and this node cannot save its cluster configuration\"");
    context_stop(context, DAEMON_UNWANTED);
    return false;
}

static void stop_until_next_start(const struct context *context)
{
    log_write(LOG_FATAL, "what=\"the cluster went on without this node, which yields; it rejoins at its next "
                         "start\"");
    context_stop(context, EXIT_FAILURE);
}

void yield_to_branch(const struct context *context, struct storage *storage, const struct raft_node *raft,
                     const struct table *table, uint32_t winning_epoch)
{
    const struct consensus *consensus = raft_node_consensus(raft);
    struct replica_cut cut = replica_find_cut(consensus, table, context->self, winning_epoch);

    if (!save_or_stop(context, storage, table)) {
        return;
    }
    if (cut.from == REPLICA_CUT_IMPOSSIBLE) {
        log_write(LOG_FATAL,
                  "what=\"the cluster went on without this node, which cannot undo its side's takeover\" "
                  "advice=\"on a working node, run vipctl node remove %s and vipctl invite; then run the "
                  "printed command here with --replace\"",
                  context->name);
        context_stop(context, DAEMON_UNWANTED);
        return;
    }
    int err = schedule_cut(storage, &cut, epoch_from_term(consensus_term(consensus)), winning_epoch);
    if (err != 0) {
        storage_fail_on_error(storage, err);
        return;
    }
    stop_until_next_start(context);
}

void yield_at_start(const struct context *context, struct storage *storage,
                    const struct consensus_state *state)
{
    AUTO_FREE struct table *table = daemon_alloc(sizeof *table);
    AUTO_FREE void *scratch = daemon_alloc(COMMAND_SCRATCH_BYTES);

    int err = log_error(LOG_FATAL, "reading the replicated log", replica_replay_state(state, scratch, table));
    if (err != 0 || !save_or_stop(context, storage, table)) {
        return;
    }
    storage_discard_log_at_close(storage, epoch_from_term(state->term));
    stop_until_next_start(context);
}

void yield_save_superseded(const struct context *context, struct storage *storage, const struct table *table)
{
    if (table->cluster_id != 0) {
        /* The administrator has accepted the loss of these entries, so a failure is only logged. */
        (void)save_and_log(context, storage, table, false);
    }
}
