/* Exchanges the reports about clients. See client_reports.h. */

#include "daemon/ports/client_reports.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/forward.h"

#define REPORT_ARENA_BYTES ((size_t)8 << 20)

struct stored_report
{
    uint64_t node_id;
    uint64_t at_ms;
    struct clients_report report;
};

struct client_reports
{
    const struct context *context;
    const struct members *members;
    uint64_t next_broadcast_ms;
    struct stored_report *stored[NODES_MAX]; /* NULL until the node's first report */
};

struct client_reports *client_reports_new(const struct context *context, const struct members *members)
{
    struct client_reports *reports = daemon_alloc(sizeof *reports);

    reports->context = context;
    reports->members = members;
    return reports;
}

void client_reports_free(struct client_reports *reports)
{
    FOR_ALL(stored, reports->stored) {
        free(*stored);
    }
    free(reports);
}

/* Returns the memory for a new report of the node with that id, or NULL. */
static struct clients_report *renew_report(struct client_reports *reports, uint64_t id)
{
    int node = table_node_by_id(reports->context->table, id);

    if (node == SLOT_NONE) {
        return NULL;
    }
    if (reports->stored[node] == NULL) {
        reports->stored[node] = calloc(1, sizeof(struct stored_report));
    }
    struct stored_report *stored = reports->stored[node];
    if (stored == NULL) {
        return NULL;
    }
    stored->node_id = id;
    stored->at_ms = daemon_now_ms();
    return &stored->report;
}

void client_reports_publish(struct client_reports *reports, const struct clients_report *own)
{
    const struct context *context = reports->context;
    struct clients_report *stored = renew_report(reports, context->self);

    if (stored == NULL || (own->n_ports | stored->n_ports) == 0) {
        return;
    }
    bool is_for_all = own->n_ports != stored->n_ports || daemon_now_ms() >= reports->next_broadcast_ms;
    memcpy(stored, own, offsetof(struct clients_report, ports) + own->n_ports * sizeof own->ports[0]);
    if (is_for_all) {
        reports->next_broadcast_ms = daemon_now_ms() + CLIENT_REPORT_INTERVAL_MS;
    }
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args = clients_report_encode(own, &arena);
    FOR_OTHERS(slot, node, context) {
        if (is_for_all || node->id == core_leader(context->core)) {
            /* The next report makes up for one that is lost. */
            (void)forward_notify_node(reports->members, node->id, "clients.report", args, &arena);
        }
    }
}

void client_reports_receive(struct client_reports *reports, uint64_t from, const struct value *args)
{
    struct clients_report *stored = renew_report(reports, from);

    if (stored != NULL) {
        clients_report_parse(args, stored);
    }
}

const struct clients_report *client_reports_get(const struct client_reports *reports, int node)
{
    const struct stored_report *stored = reports->stored[node];

    if (stored == NULL || stored->node_id != reports->context->table->nodes[node].id) {
        return NULL;
    }
    return &stored->report;
}

uint64_t client_reports_get_answer_time_ms(const struct client_reports *reports, int node,
                                           const struct endpoint *at, bool is_udp)
{
    const struct served_port *ports;
    unsigned n_ports = clients_report_find_ports(client_reports_get(reports, node), &at->addr, &ports);

    FOR_FIRST(port, ports, n_ports) {
        uint64_t reported_ms = reports->stored[node]->at_ms;

        if (port->at.port == at->port && port->is_udp == is_udp && port->idle_ms < UINT32_MAX) {
            return reported_ms - MIN(port->idle_ms, reported_ms);
        }
    }
    return 0;
}
