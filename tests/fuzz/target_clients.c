/* The counts of clients that a node reports (wire/clients_report.h). */

#include "fuzz.h"
#include "wire/clients_report.h"
#include "wire/control.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct clients_report report;
    static struct clients_report copy;
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct value *root;

    if (value_decode(&arena, data, size, &root) != 0) {
        return 0;
    }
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
