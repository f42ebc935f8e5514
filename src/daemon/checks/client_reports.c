/* Exchanges the reports about clients. See client_reports.h. */

#include "daemon/checks/client_reports.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/forward.h"
#include "io/fence/ebpf/watched.h"

#define REPORT_ARENA_BYTES ((size_t)2 << 20)

static_assert(KNOWN_CLIENTS_N == FENCE_KNOWN_CLIENTS_N, "a report has all tags of the fence");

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

void client_reports_publish(struct client_reports *reports, const struct clients_report *own, bool is_urgent)
{
    const struct context *context = reports->context;
    struct clients_report *stored = renew_report(reports, context->self);

    if (stored == NULL || (own->n_ports | stored->n_ports) == 0) {
        return;
    }
    bool is_for_all =
        is_urgent || own->n_ports != stored->n_ports || daemon_now_ms() >= reports->next_broadcast_ms;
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

uint64_t client_reports_get_time_ms(const struct client_reports *reports, int node)
{
    return reports->stored[node] != NULL ? reports->stored[node]->at_ms : 0;
}

void client_reports_inherit_ports(const struct client_reports *reports, const struct addr *vip,
                                  struct fence *fence)
{
    FOR_OTHERS(node, member, reports->context) {
        const struct served_port *ports;
        unsigned n_ports = clients_report_find_ports(client_reports_get(reports, node), vip, &ports);

        FOR_FIRST(port, ports, n_ports) {
            uint64_t idle_ms = port->idle_ms + daemon_now_ms() - client_reports_get_time_ms(reports, node);

            if (idle_ms < FENCE_PORT_MEMORY_MS) {
                fence_add_served_port(fence, &port->at, port->is_udp ? IPPROTO_UDP : IPPROTO_TCP, idle_ms);
            }
        }
    }
}
