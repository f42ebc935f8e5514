/* Finds the published ports that this host's own clients cannot use; see published_ports.h. */

#include "daemon/services/published_ports.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "daemon/timer.h"
#include "io/net/conntrack.h"
#include "io/net/listeners.h"
#include "table/service/service_ports.h"

#define CANDIDATES_MAX 256

/* A search may read the whole conntrack table. After a change of the table, it waits for a health check. */
#define SEARCH_INTERVAL_MS 60000
#define CHANGE_DELAY_MS 5000

struct candidate
{
    struct published_backend backend;
    uint8_t protocol;
    bool is_alone; /* The service has no backend of this address family on another host. */
};

struct search_job
{
    struct job job;
    size_t n_candidates;
    struct candidate candidates[CANDIDATES_MAX];
    struct published_backend only_backend;
    struct published_backend proxied;
};

struct published_ports
{
    const struct context *context;
    struct datapath *datapath;
    uint64_t table_changed;
    uint64_t due_ms;
    struct search_job search;
};

static bool has_listener(const struct candidate *candidate)
{
    uint16_t port = candidate->backend.at.port;

    if (listeners_count(candidate->protocol, AF_INET6, port) > 0) {
        return true;
    }
    return candidate->backend.at.addr.family == 4 && listeners_count(candidate->protocol, AF_INET, port) > 0;
}

static void run_search_job(void *data)
{
    struct search_job *search = data;
    struct conntrack_destination destinations[CANDIDATES_MAX];
    const struct candidate *suspects[CANDIDATES_MAX];
    size_t n = 0;

    if (conntrack_is_empty()) {
        return;
    }
    FOR_FIRST(candidate, search->candidates, search->n_candidates) {
        if (candidate->is_alone || has_listener(candidate)) {
            destinations[n] =
                (struct conntrack_destination){.at = candidate->backend.at, .protocol = candidate->protocol};
            suspects[n] = candidate;
            n++;
        }
    }
    if (conntrack_find_translated_destinations(destinations, n) < 0) {
        return; /* The next search tries again. */
    }
    for (size_t i = 0; i < n; i++) {
        if (destinations[i].is_translated && suspects[i]->is_alone) {
            search->only_backend = suspects[i]->backend;
        } else if (destinations[i].is_translated) {
            search->proxied = suspects[i]->backend;
        }
    }
}

static void on_search_finished(void *ud)
{
    struct published_ports *ports = ud;
    struct service_limits *limits = datapath_edit_limits(ports->datapath);

    limits->only_backend = ports->search.only_backend;
    limits->proxied = ports->search.proxied;
}

static bool has_remote_backend(const struct context *context, const struct service *service, uint8_t family)
{
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (backend->at.addr.family == family && !netlink_has(context->netlink, &backend->at.addr)) {
            return true;
        }
    }
    return false;
}

static void add_candidates(struct published_ports *ports, const struct service *service)
{
    struct search_job *search = &ports->search;

    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (search->n_candidates == CANDIDATES_MAX ||
            !netlink_has(ports->context->netlink, &backend->at.addr)) {
            continue;
        }
        struct candidate candidate = {
            .backend.at = backend->at,
            .protocol = service->protocol == SERVICE_UDP ? IPPROTO_UDP : IPPROTO_TCP,
            .is_alone = !has_remote_backend(ports->context, service, backend->at.addr.family),
        };
        if (candidate.backend.at.port == 0) {
            candidate.backend.at.port = service_find_fixed_port(service);
        }
        TEXT_COPY(candidate.backend.service, service->name);
        if (candidate.backend.at.port != 0) {
            search->candidates[search->n_candidates] = candidate;
            search->n_candidates++;
        }
    }
}

void published_ports_refresh(struct published_ports *ports)
{
    const struct table *table = ports->context->table;
    struct search_job *search = &ports->search;
    uint64_t now_ms = daemon_now_ms();

    if (ports->table_changed != table->changed) {
        ports->table_changed = table->changed;
        ports->due_ms = MIN(ports->due_ms, now_ms + CHANGE_DELAY_MS);
    }
    if (now_ms < ports->due_ms || job_is_pending(&search->job)) {
        return;
    }
    ports->due_ms = now_ms + SEARCH_INTERVAL_MS;
    search->n_candidates = 0;
    search->only_backend = (struct published_backend){0};
    search->proxied = (struct published_backend){0};
    FOR_FIRST(service, table->services, table->services_end) {
        add_candidates(ports, service);
    }
    if (search->n_candidates == 0) {
        on_search_finished(ports);
        return;
    }
    worker_queue(ports->context->workers[WORKER_TABLES], &search->job);
}

void published_ports_cancel(struct published_ports *ports)
{
    worker_cancel(ports->context->workers[WORKER_TABLES], &ports->search.job);
}

struct published_ports *published_ports_new(const struct context *context, struct datapath *datapath)
{
    struct published_ports *ports = daemon_alloc(sizeof *ports);

    ports->context = context;
    ports->datapath = datapath;
    ports->due_ms = UINT64_MAX;
    ports->search.job =
        (struct job){.work = run_search_job, .data = &ports->search, .done = on_search_finished, .ud = ports};
    return ports;
}

void published_ports_free(struct published_ports *ports)
{
    free(ports);
}
