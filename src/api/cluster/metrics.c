/* "metrics": what this node has counted, as families of samples. The client writes them as Prometheus reads them. */

#include "api/cluster/metrics.h"

#include "api/api.h"
#include "api/request/call.h"
#include "api/service/service.h"
#include "ownership/core.h"
#include "table/history.h"
#include "table/service_text.h"
#include "wire/value.h"

/* ---------------------------------------------------------------------------------------------------------- counting */

static void count_fence(struct api_metrics *metrics, const struct table *table, int node)
{
    uint64_t id = table->nodes[node].id;

    metrics->fences[node].n = metrics->fences[node].id == id ? metrics->fences[node].n + 1 : 1;
    metrics->fences[node].id = id;
}

void api_metrics_history(struct api_metrics *metrics, const struct table *table, uint64_t before, int self, bool decided)
{
    struct history_event event;
    struct history_walk walk;

    history_go(&walk, table, before);
    while (before < history_end(table) && history_next(&walk, &event)) {
        const struct history *entry = &table->history[event.entry % HISTORY_MAX];
        int counts = event.to != SLOT_NONE ? event.to : event.from;
        if (entry->kind == HISTORY_MOVE && self != SLOT_NONE && counts == self) {
            metrics->moves[entry->reason]++;
        } else if (entry->kind == HISTORY_FENCE && decided && event.to != SLOT_NONE) {
            count_fence(metrics, table, event.to);
        }
    }
}

struct api_check_count *api_metrics_check(struct api_metrics *metrics, const struct table *table, int check)
{
    struct api_check_count *count = &metrics->checks[check];
    const char *name = table->checks[check].spec.name;

    if (!streq(count->name, name)) {
        *count = (struct api_check_count){ .name = "" };
        memcpy(count->name, name, sizeof count->name);
    }
    return count;
}

/* ----------------------------------------------------------------------------------------------------------- telling */

struct writing
{
    const struct api_call *call;
    struct value *families, *samples;
};

static void family(struct writing *to, const char *name, const char *type, const char *help)
{
    to->samples = value_array(to->call->arena);
    value_push(to->call->arena, to->families, value_row(to->call->arena, "name %s, type %s, help %s, samples %p", name, type, help, to->samples));
}

/* Its labels are given as to value_row(). */
#define sample(to, n, ...) value_push((to)->call->arena, (to)->samples, value_row((to)->call->arena, "value %ju, labels %p", n, value_row((to)->call->arena, __VA_ARGS__)))

static void single(struct writing *to, const char *name, const char *type, const char *help, uint64_t n)
{
    family(to, name, type, help);
    value_push(to->call->arena, to->samples, value_row(to->call->arena, "value %ju, labels %p", n, value_map(to->call->arena)));
}

/* Bounds in microseconds, counts that include those of the lower bounds. */
static void histogram(struct writing *to, const char *name, const char *help, const struct histogram *histogram)
{
    uint64_t n = 0;

    family(to, name, "histogram", help);
    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        n += histogram->counts[i];
        value_push(to->call->arena, to->samples, i < HISTOGRAM_BOUNDS ? value_row(to->call->arena, "value %ju, le_us %ju", n, histogram_bound_us(i))
                                                               : value_row(to->call->arena, "value %ju, sum_us %ju", n, histogram->sum_us));
    }
}

static void put_cluster(struct writing *to, const struct api_metrics *metrics)
{
    const struct table *table = to->call->table;

    family(to, "moves_total", "counter", "Moves of VIPs to this node, or from it to none, by their reason.");
    for (int i = 0; i < REASONS_N; i++) {
        if (i != REASON_DELETED) { /* which is no move */
            sample(to, metrics->moves[i], "reason %s", reason_text((enum reason)i));
        }
    }
    family(to, "fences_total", "counter", "Times that this node, as the leader, fenced the node.");
    FOR_NODES(i, table) {
        sample(to, metrics->fences[i].id == table->nodes[i].id ? metrics->fences[i].n : 0, "node %s", table->nodes[i].name);
    }
    single(to, "elections_total", "counter", "Elections that this node won: the cluster had another leader before, or none.",
           metrics->elections);
    single(to, "leases_lost_total", "counter", "Times that this node lost the right to hold VIPs.", metrics->leases_lost);
    histogram(to, "outage_seconds", "How long the VIPs that this node took had been held by none.", core_outages(to->call->core));
    histogram(to, "loop_delay_seconds", "How late the event loop got to what was due.", &metrics->delays);
    histogram(to, "loop_work_seconds", "Processor time of the event loop between two times that it waits.", &metrics->work);
    family(to, "loop_work_longest_seconds", "gauge", "The longest of these times since the start.");
    value_push(to->call->arena, to->samples, value_row(to->call->arena, "us %ju", metrics->work_longest_us));
    histogram(to, "disk_sync_seconds", "How long writes to the data directory took, with their syncs.", &metrics->syncs);
    single(to, "disk_writable", "gauge", "Whether the last write to the data directory succeeded.", metrics->disk_error == 0);
    single(to, "announcements_total", "counter", "Announcements of VIPs, by ARP or neighbour advertisements.", metrics->announcements);
    single(to, "announcements_failed_total", "counter", "Announcements that could not be sent.", metrics->announcements_failed);
}

static void put_checks(struct writing *to, const struct api_metrics *metrics)
{
    static const struct
    {
        const char *name, *type, *help;
    } families[] = {
        { "check_up", "gauge", "Whether the last run of the check on this node passed." },
        { "check_runs_total", "counter", "Runs of the check on this node." },
        { "check_failures_total", "counter", "Runs of the check on this node that failed." },
        { "check_changes_total", "counter", "Times that the check began to fail, or to pass, on this node." },
    };
    const struct api_view *view = to->call->view;

    for (unsigned k = 0; k < LENGTH(families); k++) {
        bool any = false;
        for (int i = 0; i < CHECKS_MAX && view->daemon->checks != NULL; i++) {
            const struct api_check_count *count = &metrics->checks[i];
            const char *name = view->table->checks[i].spec.name;
            if (!view->daemon->checks[i].runs || !streq(name, count->name)) {
                continue;
            }
            if (!any) {
                family(to, families[k].name, families[k].type, families[k].help);
                any = true;
            }
            const uint64_t values[] = { view->daemon->checks[i].passed, count->runs, count->failures, count->changes };
            sample(to, values[k], "check %s", name);
        }
    }
}

enum backend_figure
{
    BACKEND_FLOWS = 0,
    BACKEND_PACKETS,
    BACKEND_BYTES,
    BACKEND_CHECK_RUNS,
    BACKEND_CHECK_FAILURES,
    BACKEND_CHECK_CHANGES,
    BACKEND_FIGURES_N
};

/* false: this node has none. */
static bool backend_figure(const struct api_services *services, int service, const struct endpoint *at, int figure, uint64_t *ret)
{
    struct api_traffic traffic = { 0 };
    struct api_backend_checks checks = { 0 };
    bool known = figure < BACKEND_CHECK_RUNS ? services->traffic != NULL && services->traffic(services->ud, service, at, &traffic)
                                             : services->checks != NULL && services->checks(services->ud, service, at, &checks);
    const uint64_t values[BACKEND_FIGURES_N] = { traffic.flows, traffic.packets, traffic.bytes, checks.runs, checks.failures, checks.changes };

    *ret = values[figure];
    return known;
}

/* Of each backend that this node may send to. */
static void put_backends(struct writing *to)
{
    static const char *const families[BACKEND_FIGURES_N][2] = {
        { "backend_flows_total", "Connections to the backend of a service that began through this node." },
        { "backend_packets_total", "Packets of clients that this node sent to the backend of a service." },
        { "backend_bytes_total", "Bytes of these packets, Ethernet headers included." },
        { "backend_check_runs_total", "Runs of the check of the backend of a service on this node." },
        { "backend_check_failures_total", "Runs of the check of the backend of a service on this node that failed." },
        { "backend_check_changes_total", "Times that the backend of a service began to fail its check, or to pass it, on this node." },
    };
    const struct api_view *view = to->call->view;
    const struct api_services *services = view->daemon->services;
    uint64_t value;

    for (int k = 0; k < BACKEND_FIGURES_N; k++) {
        family(to, families[k][0], "counter", families[k][1]);
        for (int i = 0; i < view->table->services_end; i++) {
            const struct service *service = &view->table->services[i];
            for (int b = 0; service->name[0] != '\0' && b < service->n_backends; b++) {
                const struct backend *backend = &service->backends[b];
                const struct endpoint asked = { .addr = backend->at.addr, .port = service_port_of(service, backend) };
                if (services != NULL && backend_figure(services, i, &backend->at, k, &value)) {
                    sample(to, value, "service %s, backend %s", service->name, ENDPOINT_TEXT(&asked));
                }
            }
        }
    }
}

static void put_services(struct writing *to, const struct api_metrics *metrics)
{
    static const char *const drops[API_DROPS_N] = { "no_backend", "no_port", "not_allowed", "unknown", "unreadable" };

    single(to, "service_packets_total", "counter", "Packets of services that this node sent on, in either direction.", metrics->packets);
    family(to, "service_dropped_packets_total", "counter", "Packets of services that this node dropped, by the reason.");
    for (int i = 0; i < API_DROPS_N; i++) {
        sample(to, metrics->dropped[i], "reason %s", drops[i]);
    }
    single(to, "service_flows_total", "counter", "Flows of services that began on this node.", metrics->flows);
    single(to, "service_flows_moved_total", "counter", "Flows of services that their backend did not keep.", metrics->flows_moved);
    single(to, "service_flows_known", "gauge", "Entries in this node's table of flows, which has room for 131072.", metrics->flows_known);
    single(to, "service_flows_forgotten_total", "counter", "Flows that made room for new ones, as the table was full: those that were idle for longest.",
           metrics->flows_forgotten);
}

struct value *api_show_metrics(const struct api_call *call)
{
    const struct api_metrics *metrics = call->daemon->metrics;
    struct writing to = { .call = call, .families = value_array(call->arena) };

    if (metrics != NULL) {
        put_cluster(&to, metrics);
        put_checks(&to, metrics);
        if (call->table->services_end > 0) {
            put_services(&to, metrics);
            put_backends(&to);
        }
    }
    return value_row(call->arena, "families %p", to.families);
}
