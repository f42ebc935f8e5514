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
#include "io/raft/replica.h"
#include "wire/command.h"

#define FILE_NAME_SIZE 64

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
    struct buffer document = api_write_document(table, false);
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

void split_brain_discard_takeover_and_stop(const struct context *context, struct storage *storage,
                                           const struct raft_node *raft)
{
    const char *directory = context->config->data;
    uint64_t takeover_index = context->table->takeover.index;
    char name[FILE_NAME_SIZE];

    TEXT_PRINT(name, DATA_FILE_SPLIT_BRAIN("%jd"), daemon_wall_ms() / 1000);
    int err = save_document(storage, context->table, directory, name);
    if (err != 0) {
        log_write(LOG_FATAL,
                  "what=\"split brain: both nodes took over, and this node cannot save its cluster "
                  "configuration in %s: %s\"",
                  directory, strerror(-err));
        context_stop(context, DAEMON_UNWANTED);
        return;
    }
    /* If a Raft snapshot already includes the takeover, the log cannot be truncated to the state before the
     * takeover. The node must then be removed and join again. */
    if (consensus_snapshot_index(raft_node_consensus(raft)) >= takeover_index) {
        log_write(LOG_FATAL,
                  "what=\"split brain: both nodes took over, and this node yields\" saved=%s/%s advice=\"on "
                  "the other node, run vipctl node remove %s and vipctl invite; then run the printed command "
                  "here with --replace\"",
                  directory, name, context->name);
        context_stop(context, DAEMON_UNWANTED);
        return;
    }
    log_write(LOG_FATAL,
              "what=\"split brain: both nodes took over, and this node yields; it rejoins at its next "
              "start\" saved=%s/%s",
              directory, name);
    storage_truncate_log_at_close(storage, takeover_index);
    context_stop(context, EXIT_FAILURE);
}

/* Returns whether the configuration was saved, and logs where, or why not. */
static bool save_and_log(const struct context *context, struct storage *storage, const struct table *table,
                         bool yields)
{
    const char *directory = context->config->data;
    char name[FILE_NAME_SIZE];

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

void split_brain_yield_to_epoch(const struct context *context, struct storage *storage,
                                const struct table *table, uint32_t epoch)
{
    if (table->cluster_id != 0 && !save_and_log(context, storage, table, true)) {
        log_write(LOG_FATAL,
                  "what=\"another node took over, and this node cannot save its cluster configuration\"");
        context_stop(context, DAEMON_UNWANTED);
        return;
    }
    log_write(LOG_FATAL,
              "what=\"another node took over, and this node yields; it rejoins at its next start\"");
    storage_discard_log_at_close(storage, epoch);
    context_stop(context, EXIT_FAILURE);
}

void split_brain_yield_at_start(const struct context *context, struct storage *storage,
                                const struct consensus_state *state)
{
    AUTO_FREE struct table *table = daemon_alloc(sizeof *table);
    AUTO_FREE void *scratch = daemon_alloc(COMMAND_SCRATCH_BYTES);

    if (log_error(LOG_FATAL, "reading the replicated log", replica_replay_state(state, scratch, table)) ==
        0) {
        split_brain_yield_to_epoch(context, storage, table, epoch_from_term(state->term));
    }
}

void split_brain_save_superseded(const struct context *context, struct storage *storage,
                                 const struct table *table)
{
    if (table->cluster_id != 0) {
        /* The administrator has accepted the loss of these entries, so a failure is only logged. */
        (void)save_and_log(context, storage, table, false);
    }
}
