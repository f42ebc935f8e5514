/* Connects the log of service to the disk, the leader and Raft. See uptime_reports.h. */

#include "daemon/uptime/uptime_reports.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "api/vip/outage_watch.h"
#include "base/data_files.h"
#include "base/file.h"
#include "daemon/cluster/forward.h"

/* The file is deleted when the quorum and all VIPs have been in order for this long. */
#define RETENTION_MS 10000
/* Addresses that have outlasted a longer absence of the daemon do not show that clients have reached them. */
#define RESTART_MAX_MS 4000
#define STORE_INTERVAL_MS 1000u
/* A large log is stored less often, so that the disk gets no more than this. */
#define STORED_BYTES_PER_MS 16
#define LOG_ARENA_BYTES ((size_t)8 << 20)
#define FILE_BYTES_MAX ((size_t)2 << 20)

struct uptime_reports
{
    const struct context *context;
    struct uptime_reports_deps deps;
    bool has_started;
    bool has_file;
    bool has_unstored_absence; /* Without a file, the next process would count that time as served. */
    bool was_voter;
    uint64_t polled_ms;
    uint64_t next_store_ms;
    uint64_t n_stored_changes;
    uint64_t informed_leader;
    uint64_t proposed_index;
    struct service_log log;
    struct outage_watch watch;
};

struct uptime_reports *uptime_reports_new(const struct context *context,
                                          const struct uptime_reports_deps *deps)
{
    struct uptime_reports *reports = daemon_alloc(sizeof *reports);

    reports->context = context;
    reports->deps = *deps;
    view_set_service_log(deps->view, &reports->log);
    return reports;
}

void uptime_reports_free(struct uptime_reports *reports)
{
    free(reports);
}

/* Without a file, all VIPs were served when the node last had a quorum. A damaged one loses an event. */
static void load_log(struct uptime_reports *reports)
{
    const char *path = FORMAT_TEMP("%s/" DATA_FILE_UPTIME, reports->context->config->data);
    int64_t alive_ms = store_alive_ms(storage_store(reports->deps.storage));
    struct stat status;

    reports->has_file = stat(path, &status) == 0;
    if (!reports->has_file) {
        reports->log.settled_until_ms = alive_ms;
        reports->has_unstored_absence = alive_ms != 0;
        return;
    }
    if (!S_ISREG(status.st_mode) || (size_t)status.st_size > FILE_BYTES_MAX) {
        return;
    }
    AUTO_FREE char *bytes = malloc((size_t)status.st_size + 1);
    if (bytes == NULL) {
        return;
    }
    AUTO_ARENA(arena, LOG_ARENA_BYTES);
    const struct value *stored;
    ssize_t len = file_read(path, bytes, (size_t)status.st_size);
    if (len > 0 && value_decode(&arena, bytes, (size_t)len, &stored) == 0) {
        struct periods *watched = &reports->log.watched.served;

        service_log_merge(&reports->log, view_get_stored_table(reports->deps.view), stored, 0);
        service_log_extend(&reports->log, 0, alive_ms);
        periods_add(watched, (struct period){periods_get_end_ms(watched), alive_ms});
    }
}

static void store_log(struct uptime_reports *reports, const struct table *table)
{
    AUTO_ARENA(arena, LOG_ARENA_BYTES);
    const struct value *value = service_log_encode(&reports->log, table, &arena, daemon_wall_ms());
    struct loose_file file = {.name = DATA_FILE_UPTIME};

    if (value != NULL && value_encode(value, 0, FILE_BYTES_MAX, &file.bytes, &file.len) == 0) {
        reports->has_file = true;
        storage_replace_file(reports->deps.storage, file);
    }
    reports->n_stored_changes = reports->log.n_changes;
    reports->next_store_ms = daemon_now_ms() + MAX(STORE_INTERVAL_MS, file.len / STORED_BYTES_PER_MS);
}

/* With a quorum, the file `alive` dates the end of the open periods, so only a change is written. */
static void update_file(struct uptime_reports *reports, const struct api_view *view)
{
    const struct service_log *log = &reports->log;
    bool is_unsettled = log->unsettled_ms == log->observed_ms;
    bool is_outdated = log->n_changes != reports->n_stored_changes || !reports->has_file ||
                       (view->local && core_has_any_address(reports->context->core));

    if (reports->has_unstored_absence) {
        reports->has_unstored_absence = false;
        store_log(reports, view->table);
    } else if (!reports->has_file && !is_unsettled) {
        reports->next_store_ms = 0;
    } else if (!reports->has_file && reports->next_store_ms == 0) {
        reports->next_store_ms =
            daemon_now_ms() + STORE_INTERVAL_MS; /* An ordinary failover is over by then. */
    } else if (view->wall_ms >= MAX(log->unsettled_ms, reports->context->started_ms) + RETENTION_MS &&
               !is_unsettled) {
        reports->has_file = false;
        storage_replace_file(reports->deps.storage, (struct loose_file){.name = DATA_FILE_UPTIME});
    } else if (is_outdated && daemon_now_ms() >= reports->next_store_ms) {
        store_log(reports, view->table);
    }
}

/* Returns whether the log went out. */
static bool send_log(const struct uptime_reports *reports, const struct table *table, uint64_t to)
{
    AUTO_ARENA(arena, LOG_ARENA_BYTES);

    const struct value *args = service_log_encode(&reports->log, table, &arena, daemon_wall_ms());
    return args == NULL || forward_notify_node(reports->deps.members, to, "uptime.report", args, &arena);
}

/* The leader replies with its own log, because the sender may be the only survivor of the next fault. */
void uptime_reports_receive(struct uptime_reports *reports, uint64_t from, const struct value *args)
{
    const struct context *context = reports->context;
    int node = table_node_by_id(context->table, from);

    if (!reports->has_started || node == SLOT_NONE) {
        return;
    }
    service_log_merge(&reports->log, context->table, args, daemon_wall_ms());
    /* Two nodes that both take themselves for the leader must not keep replying. */
    bool is_repeated = daemon_now() < reports->watch.reported_at[node] + SERVICE_LOG_INTERVAL_MS * MS / 2;
    reports->watch.reported_at[node] = daemon_now();
    if (core_is_leader(context->core) && !is_repeated) {
        (void)send_log(reports, context->table, from); /* A lost connection causes another report. */
    }
}

/* A node reports to a new leader, after a time without a quorum, and when it has become a voter. */
static void inform_leader(struct uptime_reports *reports, const struct api_view *view)
{
    const struct context *context = reports->context;
    uint64_t leader = view->local ? 0 : forward_get_connected_leader(context, reports->deps.members);
    int self = context_own_slot(context);
    bool is_voter = self != SLOT_NONE && has_bit(context->table->voters, self);
    bool is_due = leader != reports->informed_leader || (is_voter && !reports->was_voter);

    if (leader != 0 && is_due && !send_log(reports, view->table, leader)) {
        return;
    }
    reports->informed_leader = leader;
    reports->was_voter = is_voter;
}

static void record_outages(struct uptime_reports *reports, const struct api_view *view)
{
    struct command command;

    if (view->table->applied < reports->proposed_index && core_is_leader(view->core) && !view->local) {
        return;
    }
    reports->proposed_index = 0;
    if (outage_watch_find_command(&reports->watch, view, &command)) {
        reports->proposed_index = raft_node_propose(reports->deps.raft, &command);
    }
}

void uptime_reports_poll(struct uptime_reports *reports)
{
    const struct context *context = reports->context;

    if (context->core == NULL || context->netlink == NULL || context_is_stopping(context) ||
        daemon_now_ms() < reports->polled_ms + service_log_get_interval_ms(&reports->log, context->table)) {
        return;
    }
    reports->polled_ms = daemon_now_ms();
    if (!reports->has_started) {
        reports->has_started = true;
        load_log(reports);
    }
    /* The addresses of the previous process have outlasted the restart. */
    if (!context->caught_up && adopt_count_earlier_addresses(reports->deps.adopt) > 0) {
        service_log_extend(&reports->log, context->started_ms - RESTART_MAX_MS, daemon_wall_ms());
    }
    if (!context->caught_up && !core_has_any_address(context->core)) {
        return;
    }
    struct api_view view = view_make(reports->deps.view, !core_has_quorum(context->core, daemon_now()));
    view_use_stored_state(reports->deps.view, &view);
    if (service_log_poll(&reports->log, &view)) {
        update_file(reports, &view);
        record_outages(reports, &view);
    }
    inform_leader(reports, &view);
}
