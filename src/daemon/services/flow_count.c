#include "daemon/services/flow_count.h"

#include <stdlib.h>

#include "table/service/service_ports.h"

/* The pause after a scan is this many times as long as the scan's processor time. */
#define ROUTINE_PAUSE_FACTOR 50
#define RESET_PAUSE_FACTOR 4

/* While connections are reset, the pause also has a minimum, which grows with each scan. */
#define RESET_PAUSE_FIRST_MS 50
#define RESET_PAUSE_GROWTH 4
#define RESET_PAUSE_MAX_MS 1000

/* The worker job that scans the flow table and counts the flows of each backend. */
struct count_job
{
    struct job job;

    /* The event loop sets these fields before the scan. */
    struct balance *balance;
    size_t n_counts;

    /* The scan stores its results in these fields. */
    int err;
    uint64_t cpu_ms;
    size_t n_flows;
    struct balance_stats stats;
    struct balance_dead_flows silent;

    /* On input, these entries identify the backends whose flows are to be counted. */
    struct balance_count counts[SERVICES_MAX * BACKENDS_MAX];
};

struct flow_counter
{
    const struct context *context;
    struct datapath *datapath;
    struct backends *backends;
    struct flows *flows;
    uint64_t started_ms;    /* when the current or last scan began */
    uint64_t started_index; /* the last applied log index when that scan began */
    uint64_t earliest_start_ms;
    uint64_t reset_pause_ms;
    uint64_t resets_done_ms;
    struct count_job scan;
};

static void run_flow_count_job(void *data)
{
    struct count_job *job = data;
    uint64_t cpu_before_ms = clock_ns(CLOCK_THREAD_CPUTIME_ID) / MS;

    job->err =
        balance_count_and_probe_flows(job->balance, job->counts, job->n_counts, &job->silent, &job->n_flows);
    job->cpu_ms = clock_ns(CLOCK_THREAD_CPUTIME_ID) / MS - cpu_before_ms;
    if (job->err == 0) {
        job->err = balance_read_stats(job->balance, &job->stats);
    }
}

static void update_metrics(struct api_metrics *metrics, const struct count_job *scan)
{
    /* In a full table, each new flow has displaced an old one. */
    if (scan->n_flows >= BALANCE_FLOW_CAPACITY && scan->stats.flows > metrics->flows) {
        metrics->flows_forgotten += scan->stats.flows - metrics->flows;
    }
    metrics->flows_max = BALANCE_FLOW_CAPACITY;
    metrics->flows_open = 0;
    FOR_FIRST(count, scan->counts, scan->n_counts) {
        metrics->flows_open += count->open;
    }
    metrics->packets = scan->stats.packets;
    metrics->flows = scan->stats.flows;
    metrics->flows_moved = scan->stats.moved;
    metrics->flows_known = scan->n_flows;
    metrics->dropped[API_DROP_NO_BACKEND] = scan->stats.no_backend;
    metrics->dropped[API_DROP_NO_PORT] = scan->stats.no_port;
    metrics->dropped[API_DROP_NOT_ALLOWED] = scan->stats.not_allowed;
    metrics->dropped[API_DROP_UNKNOWN] = scan->stats.unknown;
    metrics->dropped[API_DROP_UNREADABLE] = scan->stats.unreadable;
}

static void store_scan_results(struct flow_counter *counter)
{
    const struct table *table = counter->context->table;
    struct count_job *scan = &counter->scan;

    update_metrics(counter->context->metrics, scan);
    flows_end_and_notify_standby_nodes(counter->flows, scan->silent.flows, scan->silent.n);
    if (!scan->silent.ending) {
        counter->resets_done_ms = counter->started_ms;
    }
    FOR_FIRST(count, scan->counts, scan->n_counts) {
        /* The slot may have been given to another service during the scan. */
        if (count->service < table->services_end && table->services[count->service].seed == count->seed) {
            backends_store_flow_counts(counter->backends, count, counter->started_index);
        }
    }
    for (int slot = 0; slot < table->services_end; slot++) {
        backends_offer_trial(counter->backends, slot);
    }
}

static void on_flows_counted(void *ud)
{
    struct flow_counter *counter = ud;
    uint64_t pause_ms = counter->scan.cpu_ms * ROUTINE_PAUSE_FACTOR;

    if (counter->scan.err == 0) {
        store_scan_results(counter);
    }
    if (balance_has_pending_resets(datapath_get_load_balancer(counter->datapath))) {
        pause_ms = MAX(counter->scan.cpu_ms * RESET_PAUSE_FACTOR, counter->reset_pause_ms);
    }
    counter->earliest_start_ms = daemon_now_ms() + pause_ms;
    counter->reset_pause_ms = MIN(counter->reset_pause_ms * RESET_PAUSE_GROWTH, RESET_PAUSE_MAX_MS);
}

static void list_service_backends(struct flow_counter *counter, int slot, const struct service *service)
{
    struct count_job *scan = &counter->scan;

    for (int i = 0; i < service_count_backends_including_removed(service); i++) {
        const struct backend *backend = &service->backends[i];
        const struct backend_status *status = backends_find_status(counter->backends, slot, &backend->at);

        scan->counts[scan->n_counts++] =
            (struct balance_count){.service = (uint16_t)slot,
                                   .at = backend->at,
                                   .seed = service->seed,
                                   .main_port = service_find_fixed_port(service),
                                   .excused_until_s = status != NULL ? status->silence.excused_until_s : 0,
                                   .drains = i < service->n_backends && backend->draining};
    }
}

void flow_counter_start(struct flow_counter *counter)
{
    const struct table *table = counter->context->table;
    uint64_t now_ms = daemon_now_ms();

    if (job_is_pending(&counter->scan.job) || now_ms < counter->earliest_start_ms) {
        return;
    }
    counter->scan.balance = datapath_get_load_balancer(counter->datapath);
    counter->scan.n_counts = 0;
    for (int slot = 0; slot < table->services_end; slot++) {
        if (table->services[slot].name[0] != '\0') {
            list_service_backends(counter, slot, &table->services[slot]);
        }
    }
    counter->started_index = table->applied;
    counter->started_ms = now_ms;
    worker_queue(counter->context->workers[WORKER_TABLES], &counter->scan.job);
}

void flow_counter_shorten_scan_pause(struct flow_counter *counter)
{
    counter->reset_pause_ms = RESET_PAUSE_FIRST_MS;
    counter->earliest_start_ms = 0;
}

uint64_t flow_counter_get_resets_done_ms(const struct flow_counter *counter)
{
    return counter->resets_done_ms;
}

void flow_counter_cancel(struct flow_counter *counter)
{
    worker_cancel(counter->context->workers[WORKER_TABLES], &counter->scan.job);
}

struct flow_counter *flow_counter_new(const struct context *context, struct datapath *datapath,
                                      struct backends *backends, struct flows *flows)
{
    struct flow_counter *counter = daemon_alloc(sizeof *counter);

    counter->context = context;
    counter->datapath = datapath;
    counter->backends = backends;
    counter->flows = flows;
    counter->scan.job = (struct job){
        .work = run_flow_count_job, .data = &counter->scan, .done = on_flows_counted, .ud = counter};
    return counter;
}

void flow_counter_free(struct flow_counter *counter)
{
    free(counter);
}
