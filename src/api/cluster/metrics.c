/* Counts events for the "metrics" operation, and returns this node's counters as families of samples. The
 * client prints them in the text format of Prometheus. */

#include "api/cluster/metrics.h"

#include <string.h>

#include "api/api.h"
#include "api/request/call.h"
#include "api/service/service.h"
#include "api/vip/bgp.h"
#include "api/vip/readiness_rows.h"
#include "api/vip/service_log.h"
#include "base/metric.h"
#include "ownership/core.h"
#include "table/history.h"
#include "table/service/service_text.h"
#include "table/role.h"
#include "wire/value.h"

static void count_node_fencing(struct api_metrics *metrics, const struct table *table, int node)
{
    uint64_t id = table->nodes[node].id;

    if (metrics->fences[node].id != id) {
        /* The count belongs to a node that had this slot in the node table before, so it restarts at 0. */
        metrics->fences[node].id = id;
        metrics->fences[node].n = 0;
    }

    metrics->fences[node].n++;
}

void api_count_history_events(struct api_metrics *metrics, const struct table *table, uint64_t first_event,
                              int self, bool proposed_here)
{
    struct history_event event;
    struct history_iterator walk;

    if (first_event >= history_get_next_event_number(table)) {
        return;
    }

    history_seek_event(&walk, table, first_event);
    while (history_read_next_event(&walk, &event)) {
        const struct history *entry = &table->history[event.entry % HISTORY_MAX];
        int counting_node = event.to != SLOT_NONE ? event.to : event.from;
        if (entry->kind == HISTORY_MOVE && self != SLOT_NONE && counting_node == self) {
            metrics->moves[entry->reason]++;
        } else if (entry->kind == HISTORY_FENCE && proposed_here && event.to != SLOT_NONE) {
            count_node_fencing(metrics, table, event.to);
        } else if (history_is_outage_of_held_vips(entry) && !entry->is_ordinary && proposed_here) {
            histogram_add_sample(&metrics->not_serving, (uint64_t)entry->took_ms * 1000);
        }
    }
}

struct api_check_counters *api_get_check_counters(struct api_metrics *metrics, const struct table *table,
                                                  int check)
{
    struct api_check_counters *count = &metrics->checks[check];
    const char *name = table->checks[check].spec.name;

    if (!streq(count->name, name)) {
        *count = (struct api_check_counters){.name = ""};
        memcpy(count->name, name, sizeof count->name);
    }
    return count;
}

/* The state while the reply to "metrics" is being built. */
struct metrics_writer
{
    const struct api_call *call;
    struct value *families; /* the array of all metric families */
    struct value *samples;  /* the array of samples of the family that was begun last */
};

static void begin_metric_family(struct metrics_writer *writer, enum metric_id id)
{
    const struct metric *metric = metric_get(id);

    writer->samples = value_array(writer->call->arena);
    value_push(writer->call->arena, writer->families,
               value_row(writer->call->arena, "name %s, type %s, help %s, samples %p", metric->name,
                         metric->type, metric->help, writer->samples));
}

static void add_sample(struct metrics_writer *writer, uint64_t value, struct value *labels)
{
    value_push(writer->call->arena, writer->samples,
               value_row(writer->call->arena, "value %ju, labels %p", value, labels));
}

static void add_labelled_sample(struct metrics_writer *writer, uint64_t value, const char *label,
                                const char *label_value)
{
    struct value *labels = value_map(writer->call->arena);

    value_put_string(writer->call->arena, labels, label, label_value);
    add_sample(writer, value, labels);
}

/* Adds a metric family that has a single sample without labels. */
static void add_single_metric(struct metrics_writer *writer, enum metric_id id, uint64_t value)
{
    begin_metric_family(writer, id);
    add_sample(writer, value, value_map(writer->call->arena));
}

/* Adds a histogram with cumulative buckets, whose bounds are in microseconds. The last sample has the total
 * count and the sum. */
static void add_histogram(struct metrics_writer *writer, enum metric_id id, const struct histogram *histogram)
{
    struct value_arena *arena = writer->call->arena;
    uint64_t count = 0;

    begin_metric_family(writer, id);
    for (unsigned i = 0; i < HISTOGRAM_BOUNDS; i++) {
        count += histogram->counts[i];
        value_push(arena, writer->samples,
                   value_row(arena, "value %ju, le_us %ju", count, histogram_get_bucket_bound_us(i)));
    }
    count += histogram->counts[HISTOGRAM_BOUNDS];
    value_push(arena, writer->samples, value_row(arena, "value %ju, sum_us %ju", count, histogram->sum_us));
}

static void add_cluster_metrics(struct metrics_writer *writer, const struct api_metrics *metrics)
{
    const struct table *table = writer->call->table;

    begin_metric_family(writer, METRIC_MOVES_TOTAL);
    for (int i = 0; i < REASONS_N; i++) {
        if (i != REASON_DELETED) { /* The deletion of a VIP does not count as a move. */
            add_labelled_sample(writer, metrics->moves[i], "reason", reason_text((enum reason)i));
        }
    }
    begin_metric_family(writer, METRIC_FENCES_TOTAL);
    FOR_NODES(i, table) {
        add_labelled_sample(writer, metrics->fences[i].id == table->nodes[i].id ? metrics->fences[i].n : 0,
                            "node", table->nodes[i].name);
    }
    add_single_metric(writer, METRIC_ELECTIONS_TOTAL, metrics->elections);
    add_single_metric(writer, METRIC_LEASES_LOST_TOTAL, metrics->leases_lost);
    add_histogram(writer, METRIC_OUTAGE_SECONDS,
                  service_log_get_unheld_times(writer->call->daemon->service_log));
    add_histogram(writer, METRIC_NOT_SERVING_SECONDS, &metrics->not_serving);
    add_histogram(writer, METRIC_LOOP_DELAY_SECONDS, &metrics->delays);
    add_histogram(writer, METRIC_LOOP_WORK_SECONDS, &metrics->work);
    begin_metric_family(writer, METRIC_LOOP_WORK_LONGEST_SECONDS);
    value_push(writer->call->arena, writer->samples,
               value_row(writer->call->arena, "us %ju", metrics->work_longest_us));
    add_histogram(writer, METRIC_DISK_SYNC_SECONDS, &metrics->syncs);
    add_single_metric(writer, METRIC_DISK_WRITABLE, metrics->disk_error == 0);
    add_single_metric(writer, METRIC_ANNOUNCEMENTS_TOTAL, metrics->announcements);
    add_single_metric(writer, METRIC_ANNOUNCEMENTS_FAILED_TOTAL, metrics->announcements_failed);
}

static bool is_check_up(const struct api_view *view, int slot)
{
    const struct check *check = &view->table->checks[slot];

    return view->daemon->checks[slot].passed ||
           (check->spec.role && role_find_holders(view->table, check) != 0);
}

/* Adds, for each role check (a health check that exactly one node should pass), the number of nodes that pass
 * it. A node without a majority adds nothing, because its table may be stale. */
static void add_role_metrics(struct metrics_writer *writer)
{
    const struct table *table = writer->call->table;
    enum alarm alarm;

    if (table->roles == 0 || !api_has_quorum(writer->call->view)) {
        return;
    }
    begin_metric_family(writer, METRIC_CHECK_ROLE_HOLDERS);
    FOR_BITS(slot, table->roles) {
        const struct check *check = &table->checks[slot];
        if (role_find_alarm(table, check, &alarm)) {
            add_labelled_sample(writer, (uint64_t)__builtin_popcountll(role_find_holders(table, check)),
                                "check", check->spec.name);
        }
    }
}

static void add_health_check_metrics(struct metrics_writer *writer, const struct api_metrics *metrics)
{
    static const enum metric_id FAMILIES[] = {
        METRIC_CHECK_UP,
        METRIC_CHECK_RUNS_TOTAL,
        METRIC_CHECK_FAILURES_TOTAL,
        METRIC_CHECK_CHANGES_TOTAL,
    };
    const struct api_view *view = writer->call->view;

    if (view->daemon->checks == NULL) {
        return;
    }

    for (unsigned k = 0; k < countof(FAMILIES); k++) {
        bool has_begun = false;
        for (int i = 0; i < CHECKS_MAX; i++) {
            const struct api_check_counters *count = &metrics->checks[i];
            const char *name = view->table->checks[i].spec.name;
            if (!view->daemon->checks[i].runs || !streq(name, count->name)) {
                continue;
            }
            if (!has_begun) {
                begin_metric_family(writer, FAMILIES[k]);
                has_begun = true;
            }
            const uint64_t values[] = {is_check_up(view, i), count->runs, count->failures, count->changes};
            static_assert(countof(values) == countof(FAMILIES), "each family has a value");
            add_labelled_sample(writer, values[k], "check", name);
        }
    }
}

enum backend_counter
{
    BACKEND_FLOWS = 0,
    BACKEND_PACKETS,
    BACKEND_BYTES,
    BACKEND_CHECK_RUNS,
    BACKEND_CHECK_FAILURES,
    BACKEND_CHECK_CHANGES,
    BACKEND_COUNTERS_N
};

/*
 * Reads one counter of the backend with the address and port `at` into `*ret`. Returns false if this node
 * does not have the counter.
 */
static bool read_backend_counter(const struct api_services *services, int service, const struct endpoint *at,
                                 enum backend_counter counter, uint64_t *ret)
{
    struct api_traffic traffic = {0};
    struct api_backend_checks checks = {0};
    bool known = false;

    switch (counter) {
    case BACKEND_FLOWS:
    case BACKEND_PACKETS:
    case BACKEND_BYTES:
        known = services->traffic != NULL && services->traffic(services->ud, service, at, &traffic);
        break;
    case BACKEND_CHECK_RUNS:
    case BACKEND_CHECK_FAILURES:
    case BACKEND_CHECK_CHANGES:
        known = services->checks != NULL && services->checks(services->ud, service, at, &checks);
        break;
    case BACKEND_COUNTERS_N:
        return false;
    }

    const uint64_t values[] = {traffic.flows, traffic.packets, traffic.bytes,
                               checks.runs,   checks.failures, checks.changes};
    static_assert(countof(values) == BACKEND_COUNTERS_N, "each counter has a value");
    *ret = values[counter];
    return known;
}

/*
 * Adds one sample of `counter` for each backend of the service with the index `slot`. A backend is skipped
 * if this node does not have that counter for it.
 */
static void add_backend_samples(struct metrics_writer *writer, int slot, enum backend_counter counter)
{
    const struct api_services *services = writer->call->daemon->services;
    const struct service *service = &writer->call->table->services[slot];

    if (services == NULL || service->name[0] == '\0') {
        return;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        const struct endpoint endpoint = {.addr = backend->at.addr,
                                          .port = service_get_backend_port(service, backend)};
        uint64_t value;

        if (read_backend_counter(services, slot, &backend->at, counter, &value)) {
            add_sample(writer, value,
                       value_row(writer->call->arena, "service %s, backend %s", service->name,
                                 SERVICE_ENDPOINT_TEXT(&endpoint)));
        }
    }
}

static void add_backend_metrics(struct metrics_writer *writer)
{
    /* This table has the metric family for each value of enum backend_counter. */
    static const enum metric_id FAMILIES[] = {
        METRIC_BACKEND_FLOWS_TOTAL,          METRIC_BACKEND_PACKETS_TOTAL,
        METRIC_BACKEND_BYTES_TOTAL,          METRIC_BACKEND_CHECK_RUNS_TOTAL,
        METRIC_BACKEND_CHECK_FAILURES_TOTAL, METRIC_BACKEND_CHECK_CHANGES_TOTAL,
    };
    static_assert(countof(FAMILIES) == BACKEND_COUNTERS_N, "each counter has a family");

    for (enum backend_counter counter = 0; counter < BACKEND_COUNTERS_N; counter++) {
        begin_metric_family(writer, FAMILIES[counter]);
        for (int slot = 0; slot < writer->call->table->services_end; slot++) {
            add_backend_samples(writer, slot, counter);
        }
    }
}

static void add_service_metrics(struct metrics_writer *writer, const struct api_metrics *metrics)
{
    static const char *const DROP_REASONS[] = {
        [API_DROP_NO_BACKEND] = "no_backend",   [API_DROP_NO_PORT] = "no_port",
        [API_DROP_NOT_ALLOWED] = "not_allowed", [API_DROP_UNKNOWN] = "unknown",
        [API_DROP_UNREADABLE] = "unreadable",
    };
    static_assert(countof(DROP_REASONS) == API_DROPS_N, "each reason for a drop has a name");

    add_single_metric(writer, METRIC_SERVICE_PACKETS_TOTAL, metrics->packets);
    begin_metric_family(writer, METRIC_SERVICE_DROPPED_PACKETS_TOTAL);
    for (int i = 0; i < API_DROPS_N; i++) {
        add_labelled_sample(writer, metrics->dropped[i], "reason", DROP_REASONS[i]);
    }
    add_single_metric(writer, METRIC_SERVICE_FLOWS_TOTAL, metrics->flows);
    add_single_metric(writer, METRIC_SERVICE_FLOWS_MOVED_TOTAL, metrics->flows_moved);
    add_single_metric(writer, METRIC_SERVICE_FLOWS_KNOWN, metrics->flows_known);
    add_single_metric(writer, METRIC_SERVICE_FLOWS_FORGOTTEN_TOTAL, metrics->flows_forgotten);
}

static void add_bgp_sample(struct metrics_writer *writer, const struct neighbor *neighbor, uint64_t value)
{
    add_sample(
        writer, value,
        value_row(writer->call->arena, "neighbor %s, dev %s", ADDR_TEXT(&neighbor->at.addr), neighbor->dev));
}

static void add_bgp_metrics(struct metrics_writer *writer)
{
    const struct table *table = writer->call->table;
    int slot = table_node_by_name(table, writer->call->daemon->node);

    if (slot == SLOT_NONE) {
        return;
    }
    const struct bgp_sessions sessions = api_get_bgp_sessions(writer->call, slot);
    if (sessions.n == 0 || sessions.neighbors[0].details.uses_host_daemon) {
        return;
    }
    begin_metric_family(writer, METRIC_BGP_SESSION_UP);
    FOR_FIRST(neighbor, sessions.neighbors, sessions.n) {
        if (!api_is_bgp_session_dispensable(table, &sessions, neighbor)) {
            add_bgp_sample(writer, neighbor, neighbor->up);
        }
    }
    begin_metric_family(writer, METRIC_BGP_SESSION_FAULTY);
    FOR_FIRST(neighbor, sessions.neighbors, sessions.n) {
        add_bgp_sample(writer, neighbor, neighbor->up && neighbor->why[0] != '\0');
    }
    begin_metric_family(writer, METRIC_BGP_ROUTES);
    FOR_FIRST(neighbor, sessions.neighbors, sessions.n) {
        if (neighbor->details.families != 0) {
            add_bgp_sample(writer, neighbor, neighbor->details.n_routes);
        }
    }
    begin_metric_family(writer, METRIC_BGP_BFD_UP);
    FOR_FIRST(neighbor, sessions.neighbors, sessions.n) {
        if (neighbor->details.bfd != NEIGHBOR_BFD_OFF) {
            add_bgp_sample(writer, neighbor, neighbor->details.bfd == NEIGHBOR_BFD_UP);
        }
    }
}

struct value *api_list_metric_families(const struct api_call *call)
{
    const struct api_metrics *metrics = call->daemon->metrics;
    struct metrics_writer writer = {.call = call, .families = value_array(call->arena)};

    if (metrics != NULL) {
        add_cluster_metrics(&writer, metrics);
        add_health_check_metrics(&writer, metrics);
        add_role_metrics(&writer);
        add_bgp_metrics(&writer);
        begin_metric_family(&writer, METRIC_VIP_PORT_READY);
        api_append_readiness_samples(call, writer.samples);
        if (call->table->services_end > 0) {
            add_service_metrics(&writer, metrics);
            add_backend_metrics(&writer);
        }
    }
    return writer.families;
}
