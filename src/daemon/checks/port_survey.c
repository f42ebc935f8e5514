/* Finds the VIPs whose clients are refused, because their server has stopped. See port_survey.h. */

#include "daemon/checks/port_survey.h"

#include <stdlib.h>

#include "base/heap.h"
#include "io/fence/watched.h"
#include "io/net/listeners.h"
#include "table/dead_ports.h"

#define SURVEY_INTERVAL_MS 200
/* An answer or a refusal says something about its port for this long. */
#define EVIDENCE_MS (10 * 60 * 1000)
/* A server may start, or bind to the VIP, only when the VIP has arrived. It may refuse clients for this long.
 */
#define START_GRACE_MS 3000

/* The input and the result of one survey, which runs on a worker's thread. */
struct survey_job
{
    const struct fence *fence;
    bool has_result;
    unsigned n_dead;
    struct fence_port dead[DEAD_PORTS_MAX]; /* at most one for each VIP */
};

struct port_survey
{
    const struct context *context;
    const struct packet_fence *fence;
    struct own_report *own_report;
    uint64_t refusal_stamp; /* the fence's stamp when the last survey began */
    uint64_t next_survey_ms;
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
           port->refusing_for_ms >= port->refused_ago_ms + START_GRACE_MS;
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

    if (n_ports < 0) {
        return;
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
    job->has_result = true;
}

/* A report outlasts the VIP's move, but none begins after it, because a hook may stop the server then. */
static bool should_report(const struct port_survey *survey, int slot, const struct fence_port *port)
{
    const struct table *table = survey->context->table;

    if (slot == SLOT_NONE || !dead_ports_apply_to_vip(table, slot)) {
        return false;
    }
    return port->refusal_tenure == table->vips[slot].moved ||
           dead_ports_find(&own_report_get(survey->own_report)->faults.dead_ports, slot) != NULL;
}

static void report_result(void *ud)
{
    struct port_survey *survey = ud;
    const struct table *table = survey->context->table;
    struct dead_ports report = {0};

    if (!survey->data.has_result) {
        return;
    }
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
    own_report_set_dead_ports(survey->own_report, &report);
}

void port_survey_poll(struct port_survey *survey)
{
    const struct fence *fence = packet_fence_get_ebpf(survey->fence);

    if (fence == NULL || context_is_closed(survey->context) || job_is_pending(&survey->job)) {
        return;
    }
    uint64_t refusal_stamp = fence_get_refusal_stamp(fence);
    bool has_dead_ports = own_report_get(survey->own_report)->faults.dead_ports.n > 0;
    if ((refusal_stamp == survey->refusal_stamp && !has_dead_ports) ||
        daemon_now_ms() < survey->next_survey_ms) {
        return;
    }
    survey->refusal_stamp = refusal_stamp;
    survey->next_survey_ms = daemon_now_ms() + SURVEY_INTERVAL_MS;
    survey->data = (struct survey_job){.fence = fence};
    survey->job =
        (struct job){.work = run_survey, .data = &survey->data, .done = report_result, .ud = survey};
    worker_queue(survey->context->workers[WORKER_BGP], &survey->job);
}

struct port_survey *port_survey_new(const struct context *context, const struct packet_fence *fence,
                                    struct own_report *own_report)
{
    struct port_survey *survey = daemon_alloc(sizeof *survey);

    survey->context = context;
    survey->fence = fence;
    survey->own_report = own_report;
    return survey;
}

void port_survey_close(struct port_survey *survey)
{
    worker_cancel(survey->context->workers[WORKER_BGP], &survey->job);
}

void port_survey_free(struct port_survey *survey)
{
    free(survey);
}
