/* Merges the ports of Services into one list. See ports.h. */

#include "kubernetes/decide/ports.h"

#include "base/buffer.h"
#include "kubernetes/support/memory.h"
#include "table/limits.h"

static const char *const SUFFIXES[] = {
    [TRANSPORT_TCP] = "", [TRANSPORT_UDP] = "/udp", [TRANSPORT_SCTP] = "/sctp"};

struct range
{
    enum transport transport;
    uint16_t first;
    uint16_t last;
    bool joins_previous; /* The gap before it is opened. */
};

/* The work on one address. */
struct selection
{
    struct planner *planner;
    const struct claim *claim;
    struct kube_port *ports;
    size_t n_ports;
    struct range *ranges;
    size_t n_ranges;
};

static void clear_selection(struct selection *selection)
{
    free(selection->ports);
    free(selection->ranges);
}

static void add_ports_of_service(struct selection *selection, const struct kube_service *service)
{
    if (selection->planner->input->has_kube_proxy && service->proxy_label != NULL) {
        planner_warn(
            selection->planner, service, REASON_IGNORED_BY_KUBE_PROXY,
            "kube-proxy ignores a Service with the label %s. Unless another proxy translates its ports, "
            "its clients get no answer",
            service->proxy_label);
    }
    FOR_FIRST(port, service->ports, service->n_ports) {
        *MUST_APPEND(selection->ports, selection->n_ports) = *port;
    }
}

/* Neighbouring ports become ranges only if the VIP cannot list each of them. */
static void make_ranges(struct selection *selection)
{
    int distance_max = selection->n_ports > OPEN_PORTS_MAX ? 1 : 0;
    struct range *range = NULL;

    qsort(selection->ports, selection->n_ports, sizeof *selection->ports, kube_port_compare);
    FOR_FIRST(port, selection->ports, selection->n_ports) {
        if (range == NULL || range->transport != port->transport || port->port - range->last > distance_max) {
            range = MUST_APPEND(selection->ranges, selection->n_ranges);
            *range = (struct range){.transport = port->transport, .first = port->port};
        }
        range->last = port->port;
    }
}

/* The ports between a range and the one before it. */
struct gap
{
    int width;
    struct range *next;
};

static int compare_gaps(const void *a, const void *b)
{
    const struct gap *first = a;
    const struct gap *second = b;

    if (first->width != second->width) {
        return first->width - second->width;
    }
    return first->next > second->next ? -1 : 1;
}

/* Marks the narrowest gaps, until the ranges fit. */
static void mark_narrowest_gaps(struct selection *selection)
{
    AUTO_FREE struct gap *gaps = MUST_NEW(struct gap, selection->n_ranges);
    size_t n_gaps = 0;

    for (size_t i = 1; i < selection->n_ranges; i++) {
        const struct range *previous = &selection->ranges[i - 1];
        struct range *next = &selection->ranges[i];

        if (previous->transport == next->transport) {
            gaps[n_gaps++] = (struct gap){.width = next->first - previous->last - 1, .next = next};
        }
    }
    qsort(gaps, n_gaps, sizeof *gaps, compare_gaps);
    FOR_FIRST(gap, gaps, MIN(n_gaps, selection->n_ranges - OPEN_PORTS_MAX)) {
        gap->next->joins_previous = true;
    }
}

static void join_ranges(struct selection *selection)
{
    struct range *joined = selection->ranges;

    for (size_t i = 1; i < selection->n_ranges; i++) {
        if (selection->ranges[i].joins_previous) {
            joined->last = selection->ranges[i].last;
        } else {
            joined++;
            *joined = selection->ranges[i];
        }
    }
    selection->n_ranges = (size_t)(joined - selection->ranges) + 1;
}

static void fit_ranges(struct selection *selection)
{
    const struct claim *claim = selection->claim;

    if (selection->n_ranges <= OPEN_PORTS_MAX) {
        return;
    }
    mark_narrowest_gaps(selection);
    join_ranges(selection);
    for (size_t i = 0; i < claim->n_holders; i++) {
        planner_warn(
            selection->planner, claim->holders[i], REASON_UNLISTED_PORTS_OPEN,
            "%s has more than %d ranges of ports, so some ports between them are open. A node port or a "
            "host port among them answers at this address too. Use consecutive ports, or several addresses",
            ADDR_TEXT(&claim->addr), OPEN_PORTS_MAX);
    }
}

static char *format_ranges(const struct selection *selection)
{
    char bytes[OPEN_PORTS_SIZE];
    struct buffer text = buffer_from_array(bytes, sizeof bytes);

    FOR_FIRST(range, selection->ranges, selection->n_ranges) {
        buffer_print(buffer_append_separator(&text, ","), "%u", range->first);
        if (range->last != range->first) {
            buffer_print(&text, "-%u", range->last);
        }
        buffer_append(&text, SUFFIXES[range->transport]);
    }
    return must_copy(bytes);
}

static void warn_of_unreadable_sharer(struct planner *planner, const struct claim *claim)
{
    for (size_t i = 0; i < claim->n_holders; i++) {
        if (!claim->holders[i]->object.is_unreadable) {
            planner_warn(
                planner, claim->holders[i], REASON_UNREADABLE,
                "Another Service of %s cannot be read, so the open ports of that address do not change",
                ADDR_TEXT(&claim->addr));
        }
    }
}

char *ports_plan(struct planner *planner, const struct claim *claim)
{
    CLEANUP(clear_selection) struct selection selection = {.planner = planner, .claim = claim};

    if (planner_has_unreadable_holder(claim)) {
        warn_of_unreadable_sharer(planner, claim);
        return NULL;
    }
    for (size_t i = 0; i < claim->n_holders; i++) {
        add_ports_of_service(&selection, claim->holders[i]);
    }
    if (selection.ports == NULL) {
        return must_copy("");
    }
    make_ranges(&selection);
    fit_ranges(&selection);
    return format_ranges(&selection);
}
