/* Reads the sockets and the counts of clients. See port_survey.h. */

#include "daemon/ports/port_survey.h"

#include "base/heap.h"
#include "daemon/context.h"
#include "io/net/conntrack.h"

static int compare_addresses(const void *a, const void *b)
{
    return addr_compare(a, b);
}

/* The connections of a container have no socket on this host. */
static void add_forwarded_connection(void *ud, const struct conntrack_connection *connection)
{
    struct port_survey *survey = ud;
    const struct endpoint *at = &connection->original.destination;

    if (endpoint_equal(at, &connection->reply.source) ||
        !bsearch(&at->addr, survey->idle_vips, survey->n_idle_vips, sizeof at->addr, compare_addresses) ||
        !HEAP_GROW(survey->forwarded, survey->n_forwarded)) {
        return;
    }
    survey->forwarded[survey->n_forwarded] = *at;
    survey->n_forwarded++;
}

/* Returns 0 or a negative errno. */
static int list_open_connections(struct port_survey *survey)
{
    if (survey->n_idle_vips == 0) {
        return 0;
    }
    qsort(survey->idle_vips, survey->n_idle_vips, sizeof *survey->idle_vips, compare_addresses);
    if (!conntrack_is_empty()) {
        /* After a failure, the next hour's search may find them. */
        (void)!conntrack_for_each_open_connection(add_forwarded_connection, survey);
    }
    return connections_list_established(survey->idle_vips, (uint32_t)survey->n_idle_vips,
                                        &survey->connections);
}

/* Returns 0 or a negative errno. */
static int read_host(struct port_survey *survey)
{
    int err = listeners_list(&survey->listeners);

    if (err < 0) {
        return err;
    }
    err = list_open_connections(survey);
    if (err < 0 || survey->fence == nullptr || !survey->reads_counts) {
        return err;
    }
    int n_ports = fence_read_ports(survey->fence, survey->n_learnt, &survey->ports);
    survey->n_ports = (size_t)MAX(n_ports, 0);
    return MIN(n_ports, 0);
}

void port_survey_run(void *data)
{
    struct port_survey *survey = data;

    for (size_t i = 0; survey->fence != nullptr && i < survey->n_changes; i++) {
        const struct port_change *change = &survey->changes[i];

        fence_set_learnt_port(survey->fence, &change->at, change->is_udp, change->is_learnt);
    }
    nat_search_run(&survey->nat);
    survey->began_ms = daemon_now_ms();
    survey->has_failed = read_host(survey) < 0;
}

void port_survey_clear(struct port_survey *survey)
{
    free(survey->changes);
    free(survey->idle_vips);
    free(survey->listeners.items);
    free(survey->ports);
    free(survey->forwarded);
    free(survey->connections.items);
    *survey = (struct port_survey){0};
}
