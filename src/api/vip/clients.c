/* Shows the counts of clients. See clients.h. */

#include "api/vip/clients.h"

#include "api/problems/inventory.h"
#include "api/request/call.h"
#include "table/vip/dead_ports.h"

void api_put_clients(const struct api_call *call, struct value *row, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    const struct api_daemon *daemon = call->daemon;
    const struct served_port *ports;

    if (vip->owner == SLOT_NONE || daemon->get_clients_report == NULL ||
        !dead_ports_apply_to_vip(call->table, slot) || api_node_lacks_ebpf(call, vip->owner)) {
        value_put(call->arena, row, "clients", value_nil(call->arena));
        return;
    }
    unsigned n_ports = clients_report_find_ports(
        daemon->get_clients_report(daemon->client_reports, vip->owner), &vip->address.addr, &ports);
    struct value *rows = value_array(call->arena);
    FOR_FIRST(port, ports, n_ports) {
        const struct served_port counts = port->moved == vip->moved ? *port : (struct served_port){0};

        value_push(call->arena, rows,
                   value_row(call->arena, "protocol %s, port %u, attempts %ju, answers %ju, refusals %ju",
                             port->is_udp ? "udp" : "tcp", port->at.port, counts.n_attempts, counts.n_answers,
                             counts.n_refusals));
    }
    value_put(call->arena, row, "clients", rows);
}
