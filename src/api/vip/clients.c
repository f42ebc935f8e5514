/* Shows the counts of clients. See clients.h. */

#include "api/vip/clients.h"

#include <netinet/in.h>

#include "api/problems/inventory.h"
#include "api/request/call.h"
#include "table/vip/open_ports.h"
#include "table/vip/vip_texts.h"

unsigned api_find_served_ports(const struct api_call *call, int node, int slot,
                               const struct served_port **ret)
{
    const struct api_daemon *daemon = call->daemon;
    const struct clients_report *report = nullptr;

    if (daemon->get_clients_report != nullptr) {
        report = daemon->get_clients_report(daemon->client_reports, node);
    }
    return clients_report_find_ports(report, &call->table->vips[slot].address.addr, ret);
}

static struct value *make_port_row(const struct api_call *call, const struct vip *vip,
                                   const struct served_port *port)
{
    const struct served_port counts = port->moved == vip->moved ? *port : (struct served_port){};
    struct value *row = value_row(
        call->arena, "protocol %s, port %u, attempts %ju, answers %ju, refusals %ju",
        port->is_udp ? "udp" : "tcp", port->at.port, counts.n_attempts, counts.n_answers, counts.n_refusals);

    return value_fill(call->arena, row, "recent_attempts %ju, recent_answers %ju, recent_refusals %ju",
                      counts.n_recent_attempts, counts.n_recent_answers, counts.n_recent_refusals);
}

/* Returns the rows, or nil if the holder cannot see the VIP's clients. */
static struct value *list_ports(const struct api_call *call, int slot)
{
    const struct vip *vip = &call->table->vips[slot];
    const char *open = table_get_vip_string(call->table, vip, VIP_SET_PORTS);
    const struct served_port *ports;
    unsigned n_ports = api_find_served_ports(call, vip->owner, slot, &ports);

    if (api_node_lacks_ebpf(call, vip->owner) ||
        (n_ports == 0 && table_service_of_vip(call->table, slot) != nullptr)) {
        return value_nil(call->arena);
    }
    struct value *rows = value_array(call->arena);
    FOR_FIRST(port, ports, n_ports) {
        /* The fence drops the clients of a closed port before it counts them. */
        if (open[0] == '\0' ||
            open_ports_contain(open, port->is_udp ? IPPROTO_UDP : IPPROTO_TCP, port->at.port)) {
            value_push(call->arena, rows, make_port_row(call, vip, port));
        }
    }
    return rows;
}

void api_put_clients(const struct api_call *call, struct value *row, int slot, bool is_held)
{
    if (!is_held && call->table->vips[slot].owner != SLOT_NONE) {
        value_put(call->arena, row, "clients", value_array(call->arena));
        return;
    }
    value_put(call->arena, row, "clients", is_held ? list_ports(call, slot) : value_nil(call->arena));
}
