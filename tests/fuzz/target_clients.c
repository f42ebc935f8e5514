/* What nodes send each other about clients and ports (wire/clients_report.h, wire/port_messages.h). */

#include "fuzz.h"
#include "wire/clients_report.h"
#include "wire/control.h"
#include "wire/port_messages.h"

static void check_port_messages(const struct value *root, struct value_arena *arena)
{
    struct port_update updates[PORT_UPDATES_MAX];
    struct port_probe_message message;
    struct port_probe_message copy;
    unsigned n_updates = port_updates_parse(root, updates);

    FOR_FIRST(update, updates, n_updates) {
        FUZZ_CHECK(update->vip < VIPS_MAX && update->number != 0 && update->sign < PORT_SIGNS_N);
    }
    const struct value *encoded = port_updates_encode(updates, n_updates, arena);
    FUZZ_CHECK(value_failed(arena) || port_updates_parse(encoded, updates) == n_updates);
    if (!port_probe_message_parse(root, &message)) {
        return;
    }
    encoded = port_probe_message_encode(&message, arena);
    if (!value_failed(arena)) {
        FUZZ_CHECK(port_probe_message_parse(encoded, &copy) && endpoint_equal(&copy.at, &message.at));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct clients_report report;
    static struct clients_report copy;
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct value *root;

    if (value_decode(&arena, data, size, &root) != 0) {
        return 0;
    }
    check_port_messages(root, &arena);
    clients_report_parse(root, &report);
    FOR_FIRST(port, report.ports, report.n_ports) {
        const struct served_port *first;
        unsigned n_ports = clients_report_find_ports(&report, &port->at.addr, &first);

        FUZZ_CHECK(first <= port && port < first + n_ports);
    }
    const struct value *encoded = clients_report_encode(&report, &arena);
    if (!value_failed(&arena)) {
        clients_report_parse(encoded, &copy);
        FUZZ_CHECK(copy.n_ports == report.n_ports);
    }
    return 0;
}
