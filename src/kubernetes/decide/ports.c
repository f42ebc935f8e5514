/* Merges the ports of Services into one list. See ports.h. */

#include "kubernetes/decide/ports.h"

#include "base/buffer.h"
#include "kubernetes/support/memory.h"
#include "table/limits.h"

/* Returns the distance from the port before, or UINT32_MAX if that has another protocol or there is none. */
static uint32_t get_gap(const struct kube_port *ports, size_t index)
{
    if (index == 0 || ports[index - 1].transport != ports[index].transport) {
        return UINT32_MAX;
    }
    return (uint32_t)(ports[index].port - ports[index - 1].port);
}

/* A place between two ports at which a new range can begin. */
struct cut
{
    uint32_t gap;
    size_t index;
};

static int compare_cuts(const void *a, const void *b)
{
    const struct cut *first = a;
    const struct cut *second = b;

    if (first->gap != second->gap) {
        return first->gap > second->gap ? -1 : 1;
    }
    return first->index < second->index ? -1 : 1;
}

/* Returns for each port whether it begins a range. The caller frees the array. */
static bool *choose_range_starts(const struct kube_port *ports, size_t n_ports)
{
    AUTO_FREE struct cut *cuts = MUST_NEW(struct cut, n_ports);
    bool *is_start = MUST_NEW(bool, n_ports);
    uint32_t gap_min = n_ports > OPEN_PORTS_MAX ? 2 : 1;

    for (size_t i = 0; i < n_ports; i++) {
        cuts[i] = (struct cut){.gap = get_gap(ports, i), .index = i};
    }
    qsort(cuts, n_ports, sizeof *cuts, compare_cuts);
    FOR_FIRST(cut, cuts, MIN(n_ports, OPEN_PORTS_MAX)) {
        is_start[cut->index] = cut->gap >= gap_min;
    }
    return is_start;
}

static void append_range(struct buffer *text, const struct kube_port *first, const struct kube_port *last)
{
    static const char *const SUFFIXES[] = {
        [TRANSPORT_TCP] = "", [TRANSPORT_UDP] = "/udp", [TRANSPORT_SCTP] = "/sctp"};

    buffer_print(buffer_append_separator(text, ","), "%u", first->port);
    if (last->port != first->port) {
        buffer_print(text, "-%u", last->port);
    }
    buffer_append(text, SUFFIXES[first->transport]);
}

char *ports_format(const struct kube_service *const *services, size_t n_services)
{
    AUTO_FREE struct kube_port *ports = NULL;
    size_t n_ports = 0;
    char bytes[OPEN_PORTS_SIZE];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);

    for (size_t i = 0; i < n_services; i++) {
        FOR_FIRST(port, services[i]->ports, services[i]->n_ports) {
            *MUST_APPEND(ports, n_ports) = *port;
        }
    }
    if (ports == NULL) {
        return must_copy("");
    }
    qsort(ports, n_ports, sizeof *ports, kube_port_compare);
    AUTO_FREE bool *is_start = choose_range_starts(ports, n_ports);
    size_t first = 0;
    for (size_t next = 1; next <= n_ports; next++) {
        if (next == n_ports || is_start[next]) {
            append_range(&text, &ports[first], &ports[next - 1]);
            first = next;
        }
    }
    return must_copy(bytes);
}
