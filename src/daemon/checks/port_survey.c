/* Surveys the ports at which this node's VIPs have served. See port_survey.h. */

#include "daemon/checks/port_survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/heap.h"
#include "daemon/vip/probe_source.h"
#include "io/fence/ebpf/watched.h"
#include "io/net/listeners.h"
#include "table/vip/dead_ports.h"

#define TRIAL_INTERVAL_MS 20
#define URGENT_INTERVAL_MS 200
#define COUNTS_INTERVAL_MS 1000
/* An answer or a refusal says something about its port for this long. */
#define EVIDENCE_MS (10 * 60 * 1000)
/* A listener at the node's own address may be another server, so the VIP does not return for it sooner. */
#define RETURN_AFTER_MS 10000

/* A dead port of a VIP that has left this node. */
struct left_port
{
    int slot;
    uint8_t protocol;
    struct endpoint own;
    bool has_listener;
};

/* The input and the result of one survey, which runs on a worker's thread. */
struct survey_job
{
    const struct fence *fence;
    struct fence_port *ports; /* those that have served, in order; NULL if the survey has failed */
    unsigned n_ports;
    uint32_t known_clients[KNOWN_CLIENTS_N];
    unsigned n_dead;
    struct fence_port dead[DEAD_PORTS_MAX]; /* at most one for each VIP */

    /* A server may bind to a VIP only when that arrives. On a node that the VIP has left, a listener at the
     * node's own address therefore shows that the server is back. */
    unsigned n_left;
    struct left_port left[DEAD_PORTS_MAX];
};

struct port_survey
{
    const struct context *context;
    struct port_survey_deps deps;
    enum fence_port_news news; /* since the last survey began */
    uint64_t started_ms;       /* when that was */
    uint64_t reported_index;   /* the last log entry that had been applied at the last report */
    bool has_ports;
    struct job job;
    struct survey_job data;
};

static bool has_listener(const struct fence_port *port)
{
    return listeners_may_exist_at(port->protocol, &port->at);
}

/* Returns whether another of the VIP's ports works, so that `refusing` may only have been retired. */
static bool has_working_port(const struct fence_port *ports, size_t n, const struct fence_port *refusing)
{
    FOR_FIRST(port, ports, n) {
        if (port->answered_ago_ms < refusing->refusing_for_ms) {
            return true;
        }
    }
    FOR_FIRST(port, ports, n) {
        if (port->has_served && port->answered_ago_ms < EVIDENCE_MS && has_listener(port)) {
            return true;
        }
    }
    return false;
}

static bool does_refuse_clients(const struct fence_port *port)
{
    if (!port->is_refusing || port->refused_ago_ms >= EVIDENCE_MS) {
        return false;
    }
    return port->answer_tenure == port->refusal_tenure ||
           port->refusing_for_ms >= port->refused_ago_ms + SERVER_START_GRACE_MS;
}

/* `ports` are those of one VIP. A firewall may refuse strangers at a port that has a listener. */
static const struct fence_port *find_dead_port(const struct fence_port *ports, size_t n)
{
    FOR_FIRST(port, ports, n) {
        if (does_refuse_clients(port) && !has_working_port(ports, n, port) && !has_listener(port)) {
            return port;
        }
    }
    return NULL;
}

static int compare_ports(const void *a, const void *b)
{
    const struct fence_port *first = a;
    const struct fence_port *second = b;
    int order = addr_compare(&first->at.addr, &second->at.addr);

    if (order != 0) {
        return order;
    }
    if (first->at.port != second->at.port) {
        return first->at.port - second->at.port;
    }
    return first->protocol - second->protocol;
}

static void run_survey(void *data)
{
    struct survey_job *job = data;
    AUTO_FREE struct fence_port *ports = HEAP_NEW(struct fence_port, FENCE_PORTS_MAX);
    int n_ports = ports != NULL ? fence_read_ports(job->fence, ports) : -1;

    if (n_ports < 0 || fence_read_known_clients(job->fence, job->known_clients) < 0) {
        return;
    }
    FOR_FIRST(port, job->left, job->n_left) {
        port->has_listener = listeners_may_exist_at(port->protocol, &port->own);
    }
    qsort(ports, (size_t)n_ports, sizeof *ports, compare_ports);
    for (int first = 0, end = 0; first < n_ports && job->n_dead < DEAD_PORTS_MAX; first = end) {
        while (end < n_ports && addr_equal(&ports[end].at.addr, &ports[first].at.addr)) {
            end++;
        }
        const struct fence_port *dead = find_dead_port(&ports[first], (size_t)(end - first));
        if (dead != NULL) {
            job->dead[job->n_dead] = *dead;
            job->n_dead++;
        }
    }
    FOR_FIRST(port, ports, (size_t)n_ports) {
        if (port->has_served && (port->answered_ago_ms < FENCE_PORT_MEMORY_MS || does_refuse_clients(port))) {
            ports[job->n_ports] = *port;
            job->n_ports++;
        }
    }
    job->ports = ports;
    ports = NULL;
}

static void list_left_ports(struct port_survey *survey)
{
    const struct context *context = survey->context;
    const struct dead_ports *reported = &own_report_get(survey->deps.own_report)->faults.dead_ports;

    FOR_FIRST(port, reported->items, reported->n) {
        const struct vip *vip = &context->table->vips[port->vip];

        if (!vip_is_there(vip) || context_owns_vip(context, vip)) {
            continue;
        }
        const struct link *link = core_link_for(context->core, port->vip);
        if (link == NULL) {
            continue;
        }
        const struct endpoint own = {.addr = probe_source_choose(context, link, &vip->address.addr),
                                     .port = port->number};
        if (own.addr.family != 0) {
            survey->data.left[survey->data.n_left] = (struct left_port){
                .slot = port->vip, .protocol = port->is_udp ? IPPROTO_UDP : IPPROTO_TCP, .own = own};
            survey->data.n_left++;
        }
    }
}

static bool is_server_back(const struct survey_job *job, int slot, const struct fence_port *port)
{
    FOR_FIRST(left, job->left, job->n_left) {
        if (left->slot == slot) {
            return left->has_listener && port->refused_ago_ms >= RETURN_AFTER_MS;
        }
    }
    return false;
}

/* A report outlasts the VIP's move, but none begins after it, because a hook may stop the server then. */
static bool should_report(const struct port_survey *survey, int slot, const struct fence_port *port)
{
    const struct table *table = survey->context->table;

    if (slot == SLOT_NONE || !dead_ports_apply_to_vip(table, slot) ||
        move_trials_include(survey->deps.trials, slot) || is_server_back(&survey->data, slot, port)) {
        return false;
    }
    return port->refusal_tenure == table->vips[slot].moved ||
           dead_ports_find(&own_report_get(survey->deps.own_report)->faults.dead_ports, slot) != NULL;
}

static void report_dead_ports(const struct port_survey *survey)
{
    const struct table *table = survey->context->table;
    struct dead_ports report = {0};

    FOR_FIRST(port, survey->data.dead, survey->data.n_dead) {
        int slot = table_vip_by_addr(table, &port->at.addr);

        if (should_report(survey, slot, port)) {
            report.items[report.n] = (struct dead_port){.moved = port->refusal_tenure,
                                                        .vip = (uint16_t)slot,
                                                        .number = port->at.port,
                                                        .is_udp = port->protocol == IPPROTO_UDP};
            report.n++;
        }
    }
    own_report_set_dead_ports(survey->deps.own_report, &report);
}

/* A new owner needs the latest clients of the VIP that it has got, so a report after a move is urgent. */
static void report_clients(const struct port_survey *survey)
{
    const struct table *table = survey->context->table;
    AUTO_FREE struct clients_report *report = calloc(1, sizeof *report);
    bool is_urgent = false;

    if (report == NULL) {
        return;
    }
    memcpy(report->known_clients, survey->data.known_clients, sizeof report->known_clients);
    FOR_FIRST(port, survey->data.ports, survey->data.n_ports) {
        int slot = table_vip_by_addr(table, &port->at.addr);

        if (slot == SLOT_NONE || report->n_ports == SERVED_PORTS_MAX) {
            continue;
        }
        is_urgent |= table->vips[slot].moved > survey->reported_index;
        report->ports[report->n_ports] = (struct served_port){
            .at = port->at,
            .is_udp = port->protocol == IPPROTO_UDP,
            .idle_ms = (uint32_t)MIN(port->answered_ago_ms, UINT32_MAX),
            .moved = port->totals_tenure,
            .n_attempts = port->n_attempts,
            .n_answers = MIN(port->n_answers, port->n_attempts), /* Answers may be repeated. */
            .n_refusals = port->n_refusals};
        report->n_ports++;
    }
    client_reports_publish(survey->deps.reports, report, is_urgent);
}

static void use_result(void *ud)
{
    struct port_survey *survey = ud;
    struct survey_job *result = &survey->data;

    if (result->ports != NULL && context_own_slot(survey->context) != SLOT_NONE) {
        move_trials_judge(survey->deps.trials, result->ports, result->n_ports, result->dead, result->n_dead);
        report_dead_ports(survey);
        report_clients(survey);
        survey->has_ports = result->n_ports > 0;
        survey->reported_index = survey->context->table->applied;
    }
    free(result->ports);
    result->ports = NULL;
}

/* Returns the time from one survey to the next, or UINT32_MAX if none is needed. */
static uint64_t choose_interval_ms(const struct port_survey *survey)
{
    bool has_dead_ports = own_report_get(survey->deps.own_report)->faults.dead_ports.n > 0;
    bool may_have_moved = survey->has_ports && survey->reported_index != survey->context->table->applied;

    if (survey->news == FENCE_NEWS_URGENT || has_dead_ports || may_have_moved) {
        return URGENT_INTERVAL_MS;
    }
    if (survey->news == FENCE_NEWS_COUNTS) {
        return COUNTS_INTERVAL_MS;
    }
    return survey->has_ports ? CLIENT_REPORT_INTERVAL_MS : UINT32_MAX;
}

void port_survey_poll(struct port_survey *survey)
{
    struct fence *fence = packet_fence_get_ebpf(survey->deps.fence);
    bool has_trials = move_trials_poll(survey->deps.trials);

    if (fence == NULL || context_is_closed(survey->context) || job_is_pending(&survey->job)) {
        return;
    }
    enum fence_port_news news = fence_take_port_news(fence);
    survey->news = MAX(survey->news, news);
    if (daemon_now_ms() <
        survey->started_ms + (has_trials ? TRIAL_INTERVAL_MS : choose_interval_ms(survey))) {
        return;
    }
    survey->news = FENCE_NEWS_NONE;
    survey->started_ms = daemon_now_ms();
    survey->data = (struct survey_job){.fence = fence};
    list_left_ports(survey);
    survey->job = (struct job){.work = run_survey, .data = &survey->data, .done = use_result, .ud = survey};
    worker_queue(survey->context->workers[WORKER_BGP], &survey->job);
}

struct port_survey *port_survey_new(const struct context *context, const struct port_survey_deps *deps)
{
    struct port_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->deps = *deps;
    return survey;
}

void port_survey_close(struct port_survey *survey)
{
    worker_cancel(survey->context->workers[WORKER_BGP], &survey->job);
}

void port_survey_free(struct port_survey *survey)
{
    free(survey->data.ports);
    free(survey);
}
