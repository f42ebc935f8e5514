/* Encodes and parses the counts of clients. See clients_report.h. */

#include "wire/clients_report.h"

#include "base/base.h"

const struct value *clients_report_encode(const struct clients_report *report, struct value_arena *arena)
{
    struct value *ports = value_array(arena);

    FOR_FIRST(port, report->ports, report->n_ports) {
        value_push(arena, ports,
                   value_row(arena,
                             "at %s, udp %d, idle_ms %u, moved %ju, attempts %ju, answers %ju, refusals %ju, "
                             "recent_attempts %ju?, recent_answers %ju?, recent_refusals %ju?",
                             ENDPOINT_TEXT(&port->at), port->is_udp, port->idle_ms, port->moved,
                             port->n_attempts, port->n_answers, port->n_refusals, port->n_recent_attempts,
                             port->n_recent_answers, port->n_recent_refusals));
    }
    return value_row(arena, "ports %p", ports);
}

static void parse_port(const struct value *row, struct clients_report *report)
{
    struct served_port port = {.is_udp = value_get_bool(row, "udp", false),
                               .idle_ms = (uint32_t)MIN(value_get_uint(row, "idle_ms", 0), UINT32_MAX),
                               .moved = value_get_uint(row, "moved", 0),
                               .n_attempts = value_get_uint(row, "attempts", 0),
                               .n_answers = value_get_uint(row, "answers", 0),
                               .n_refusals = value_get_uint(row, "refusals", 0),
                               .n_recent_attempts = value_get_uint(row, "recent_attempts", 0),
                               .n_recent_answers = value_get_uint(row, "recent_answers", 0),
                               .n_recent_refusals = value_get_uint(row, "recent_refusals", 0)};

    if (report->n_ports == SERVED_PORTS_MAX ||
        endpoint_parse(value_get_string(row, "at", ""), &port.at) != 0) {
        return;
    }
    if (report->n_ports > 0 && addr_compare(&report->ports[report->n_ports - 1].at.addr, &port.at.addr) > 0) {
        return;
    }
    report->ports[report->n_ports] = port;
    report->n_ports++;
}

void clients_report_parse(const struct value *args, struct clients_report *ret)
{

    ret->n_ports = 0;
    FOR_ITEMS(row, value_get(args, "ports")) {
        parse_port(row, ret);
    }
}

unsigned clients_report_find_ports(const struct clients_report *report, const struct addr *vip,
                                   const struct served_port **ret)
{
    unsigned first = 0;

    *ret = NULL;
    if (report == NULL) {
        return 0;
    }
    for (unsigned end = report->n_ports; first < end;) {
        unsigned middle = (first + end) / 2;

        if (addr_compare(&report->ports[middle].at.addr, vip) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    unsigned n = 0;
    while (first + n < report->n_ports && addr_equal(&report->ports[first + n].at.addr, vip)) {
        n++;
    }
    *ret = &report->ports[first];
    return n;
}
