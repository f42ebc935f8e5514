/* Brings the uptimes of the time without a quorum to the leader. See uptime_reports.h. */

#include "daemon/uptime/uptime_reports.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/data_files.h"
#include "base/file.h"
#include "daemon/cluster/forward.h"
#include "daemon/uptime/uptime_log.h"
#include "wire/uptime_value.h"

#define POLL_INTERVAL_MS 250u
/* A large table is observed less often, so that the event loop judges no more VIPs than this. */
#define OBSERVED_VIPS_PER_MS 10u
/* A loss of the quorum that is shorter, such as an election, is neither stored nor reported. */
#define REPORTED_LOSS_MIN_MS 1000
/* Every leader of this time after the return of the quorum gets the report. */
#define RETENTION_MS 10000u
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
    struct uptime_log *log; /* NULL if there is nothing to report */
    bool has_started;
    bool has_file;
    uint64_t next_poll_ms;
    uint64_t next_observation_ms;
    uint64_t next_store_ms;
    struct period without_quorum; /* the last such time, whose end is 0 while it lasts */
    uint64_t settled_ms;          /* when the quorum will have lasted for RETENTION_MS */
    uint64_t informed_leader;
    uint16_t vips[VIPS_MAX]; /* those of the report that the core is being given */
};

struct uptime_reports *uptime_reports_new(const struct context *context,
                                          const struct uptime_reports_deps *deps)
{
    struct uptime_reports *reports = daemon_alloc(sizeof *reports);

    reports->context = context;
    reports->deps = *deps;
    return reports;
}

void uptime_reports_free(struct uptime_reports *reports)
{
    uptime_log_free(reports->log);
    free(reports);
}

static struct uptime_log *get_log(struct uptime_reports *reports)
{
    if (reports->log == NULL) {
        reports->log = uptime_log_new();
    }
    return reports->log;
}

/* A file that is missing or damaged only makes the event of an outage too long. */
static void load_log(struct uptime_reports *reports)
{
    const char *path = FORMAT_TEMP("%s/" DATA_FILE_UPTIME, reports->context->config->data);
    struct stat status;

    reports->has_file = stat(path, &status) == 0;
    if (!reports->has_file || !S_ISREG(status.st_mode) || (size_t)status.st_size > FILE_BYTES_MAX) {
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
        uptime_log_restore(get_log(reports), view_get_stored_table(reports->deps.view), stored);
    }
}

static void store_log(struct uptime_reports *reports)
{
    AUTO_ARENA(arena, LOG_ARENA_BYTES);
    const struct value *value = uptime_log_make_value(reports->log, &arena, daemon_wall_ms());
    struct loose_file file = {.name = DATA_FILE_UPTIME};

    if (value != NULL && value_encode(value, 0, FILE_BYTES_MAX, &file.bytes, &file.len) == 0) {
        reports->has_file = true;
        storage_replace_file(reports->deps.storage, file);
    }
    reports->next_store_ms = daemon_now_ms() + MAX(STORE_INTERVAL_MS, file.len / STORED_BYTES_PER_MS);
}

static void discard_log(struct uptime_reports *reports)
{
    uptime_log_free(reports->log);
    reports->log = NULL;
    if (reports->has_file) {
        reports->has_file = false;
        storage_replace_file(reports->deps.storage, (struct loose_file){.name = DATA_FILE_UPTIME});
    }
}

/* A quorum that has not lasted does not end the time without one. */
static void begin_loss(struct uptime_reports *reports)
{
    if (daemon_now_ms() >= reports->settled_ms) {
        reports->without_quorum.from_ms = daemon_wall_ms();
    }
    reports->without_quorum.until_ms = 0;
    reports->informed_leader = 0;
    reports->next_observation_ms = 0;
    reports->next_store_ms = daemon_now_ms() + REPORTED_LOSS_MIN_MS;
}

static void poll_without_quorum(struct uptime_reports *reports)
{
    const struct context *context = reports->context;
    int64_t served_since_ms = 0;

    if (reports->without_quorum.until_ms != 0) {
        begin_loss(reports);
        /* The other nodes have been missing for a whole lease when this node notices it. */
        served_since_ms = daemon_wall_ms() - context->table->timing.promise_ms - POLL_INTERVAL_MS;
    }
    if (!core_has_any_address(context->core)) {
        if (reports->log != NULL) {
            uptime_log_observe_nothing(reports->log);
        }
        return;
    }
    if (daemon_now_ms() < reports->next_observation_ms) {
        return;
    }
    struct api_view view = view_make(reports->deps.view, true);
    view_use_stored_state(reports->deps.view, &view);
    uptime_log_observe(get_log(reports), &view, served_since_ms);
    reports->next_observation_ms = daemon_now_ms() + (unsigned)view.table->vips_end / OBSERVED_VIPS_PER_MS;
    if (daemon_now_ms() >= reports->next_store_ms) {
        store_log(reports);
    }
}

static void post_group(void *ud, const struct uptime *uptime, const struct value *names)
{
    struct uptime_reports *reports = ud;
    struct uptime_report report = {
        .uptime = *uptime, .without_quorum = reports->without_quorum, .vips = reports->vips};

    if (report.without_quorum.until_ms == 0) {
        report.without_quorum.until_ms = daemon_wall_ms();
    }
    FOR_ITEMS(name, names) {
        int slot = table_vip_by_name(reports->context->table, value_as_string(name, ""));

        if (slot != SLOT_NONE && report.n_vips < VIPS_MAX) {
            reports->vips[report.n_vips] = (uint16_t)slot;
            report.n_vips++;
        }
    }
    /* No other event is under way in a poll or a request, so the core has the report when this returns. */
    POST_EVENT(reports->context, EV_UPTIME, .uptime = &report);
}

void uptime_reports_receive(struct uptime_reports *reports, const struct value *args)
{
    if (reports->has_started && core_is_leader(reports->context->core)) {
        uptime_value_read(args, daemon_wall_ms(), post_group, reports);
    }
}

/* Returns false if the report must be tried again. */
static bool send_report(struct uptime_reports *reports)
{
    const struct context *context = reports->context;
    AUTO_ARENA(arena, LOG_ARENA_BYTES);
    const struct value *args = uptime_log_make_value(reports->log, &arena, daemon_wall_ms());

    if (args == NULL) {
        return true;
    }
    if (core_leader(context->core) == context->self) {
        uptime_reports_receive(reports, args);
        return core_is_leader(context->core);
    }
    return forward_notify_leader(context, reports->deps.members, "uptime.report", args, &arena);
}

static void end_loss(struct uptime_reports *reports)
{
    struct period *loss = &reports->without_quorum;

    loss->until_ms = daemon_wall_ms();
    reports->settled_ms = daemon_now_ms() + RETENTION_MS;
    if (reports->log == NULL) {
        return;
    }
    uptime_log_interrupt(reports->log);
    if (!reports->has_file && loss->until_ms - loss->from_ms < REPORTED_LOSS_MIN_MS) {
        discard_log(reports);
    }
}

static void poll_with_quorum(struct uptime_reports *reports)
{
    uint64_t leader = core_leader(reports->context->core);

    if (reports->without_quorum.until_ms == 0) {
        end_loss(reports);
    }
    if (daemon_now_ms() >= reports->settled_ms) {
        discard_log(reports);
    }
    if (reports->log != NULL && leader != 0 && leader != reports->informed_leader && send_report(reports)) {
        reports->informed_leader = leader;
    }
}

void uptime_reports_poll(struct uptime_reports *reports)
{
    const struct context *context = reports->context;

    if (context->core == NULL || context->netlink == NULL || context_is_stopping(context) ||
        daemon_now_ms() < reports->next_poll_ms) {
        return;
    }
    reports->next_poll_ms = daemon_now_ms() + POLL_INTERVAL_MS;
    if (!reports->has_started) {
        reports->has_started = true;
        reports->without_quorum.from_ms = store_alive_ms(storage_store(reports->deps.storage));
        load_log(reports);
    }
    /* The addresses of the previous process have outlasted the restart. */
    if (reports->log != NULL && !context->caught_up &&
        adopt_count_earlier_addresses(reports->deps.adopt) > 0) {
        uptime_log_extend(reports->log, context->started_ms - RESTART_MAX_MS, daemon_wall_ms());
    }
    if (core_has_quorum(context->core, daemon_now())) {
        poll_with_quorum(reports);
    } else {
        poll_without_quorum(reports);
    }
}
