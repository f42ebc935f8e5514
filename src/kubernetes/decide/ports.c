/* Merges the ports of Services into one list. See ports.h. */

#include "kubernetes/decide/ports.h"

#include <netinet/in.h>

#include "base/buffer.h"
#include "kubernetes/support/memory.h"
#include "table/open_ports.h"

static const struct
{
    const char *suffix;
    uint8_t protocol;
} TRANSPORTS[] = {
    [TRANSPORT_TCP] = {"", IPPROTO_TCP},
    [TRANSPORT_UDP] = {"/udp", IPPROTO_UDP},
    [TRANSPORT_SCTP] = {"/sctp", IPPROTO_SCTP},
};

struct range
{
    enum transport transport;
    uint16_t first;
    uint16_t last;
    bool is_in_use;      /* One of its ports is open already. */
    bool joins_previous; /* The gap before it stays open. */
};

/* The work on one address. */
struct selection
{
    struct planner *planner;
    const struct claim *claim;
    struct open_ports open[OPEN_PORTS_MAX]; /* what the VIP has now */
    size_t n_open;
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

static void read_open_ports(struct selection *selection)
{
    const struct cluster_vip *vip = selection->claim->vip;
    const char *list = vip != NULL ? vip->ports : "";

    while (selection->n_open < OPEN_PORTS_MAX &&
           open_ports_parse_next(&list, &selection->open[selection->n_open])) {
        selection->n_open++;
    }
}

/* Returns whether one of the VIP's present ranges has all these ports. */
static bool are_open(const struct selection *selection, enum transport transport, uint16_t first,
                     uint16_t last)
{
    FOR_FIRST(item, selection->open, selection->n_open) {
        if (item->protocol == TRANSPORTS[transport].protocol && item->range.first <= first &&
            last <= item->range.last) {
            return true;
        }
    }
    return false;
}

static void add_ports_of_service(struct selection *selection, const struct kube_service *service)
{
    bool is_ignored = selection->planner->input->has_kube_proxy && service->proxy_label != NULL;

    if (is_ignored) {
        planner_warn(selection->planner, service, REASON_IGNORED_BY_KUBE_PROXY,
                     "kube-proxy ignores a Service with the label %s, so its ports would lead to the node's "
                     "own servers. Those that are open stay open, and no other is opened. Remove the label, "
                     "or use a pool that has vip.ports",
                     service->proxy_label);
    }
    FOR_FIRST(port, service->ports, service->n_ports) {
        if (!is_ignored || are_open(selection, port->transport, port->port, port->port)) {
            *MUST_APPEND(selection->ports, selection->n_ports) = *port;
        }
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
        range->is_in_use = range->is_in_use || are_open(selection, port->transport, port->port, port->port);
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

/* Marks the narrowest gaps that are open already, until the ranges fit. Returns whether it marked any. */
static bool keep_open_gaps(struct selection *selection)
{
    AUTO_FREE struct gap *gaps = MUST_NEW(struct gap, selection->n_ranges);
    size_t n_gaps = 0;

    for (size_t i = 1; i < selection->n_ranges; i++) {
        const struct range *previous = &selection->ranges[i - 1];
        struct range *next = &selection->ranges[i];

        if (previous->transport == next->transport &&
            are_open(selection, next->transport, previous->last, next->first)) {
            gaps[n_gaps++] = (struct gap){.width = next->first - previous->last - 1, .next = next};
        }
    }
    qsort(gaps, n_gaps, sizeof *gaps, compare_gaps);
    FOR_FIRST(gap, gaps, MIN(n_gaps, selection->n_ranges - OPEN_PORTS_MAX)) {
        gap->next->joins_previous = true;
    }
    return n_gaps > 0;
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

/* Keeps the ranges that are in use, and the first of the others. Returns the first range that it drops. */
static struct range drop_excess_ranges(struct selection *selection)
{
    struct range first_dropped = {0};
    size_t n_free = OPEN_PORTS_MAX;
    size_t n_kept = 0;

    /* After join_ranges(), each of the VIP's present ranges overlaps at most one of these. */
    FOR_FIRST(range, selection->ranges, selection->n_ranges) {
        n_free -= range->is_in_use;
    }
    FOR_FIRST(range, selection->ranges, selection->n_ranges) {
        if (range->is_in_use || n_free > 0) {
            n_free -= !range->is_in_use;
            selection->ranges[n_kept++] = *range;
        } else if (first_dropped.first == 0) {
            first_dropped = *range;
        }
    }
    selection->n_ranges = n_kept;
    return first_dropped;
}

static void warn_of_excess(const struct selection *selection, const char *reason, const char *consequence)
{
    const struct claim *claim = selection->claim;

    for (size_t i = 0; i < claim->n_holders; i++) {
        planner_warn(selection->planner, claim->holders[i], reason,
                     "%s has more than %d ranges of ports, so %s. Use consecutive ports, several addresses, "
                     "or a pool that has vip.ports",
                     ADDR_TEXT(&claim->addr), OPEN_PORTS_MAX, consequence);
    }
}

static void fit_ranges(struct selection *selection)
{
    if (selection->n_ranges > OPEN_PORTS_MAX && keep_open_gaps(selection)) {
        join_ranges(selection);
        warn_of_excess(selection, REASON_UNLISTED_PORTS_OPEN,
                       "some ports between them stay open, and lead to the node's own servers");
    }
    if (selection->n_ranges > OPEN_PORTS_MAX) {
        const struct range dropped = drop_excess_ranges(selection);

        warn_of_excess(selection, REASON_PORTS_CLOSED,
                       FORMAT_TEMP("some are closed, beginning with port %u%s", dropped.first,
                                   TRANSPORTS[dropped.transport].suffix));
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
        buffer_append(&text, TRANSPORTS[range->transport].suffix);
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
    read_open_ports(&selection);
    for (size_t i = 0; i < claim->n_holders; i++) {
        add_ports_of_service(&selection, claim->holders[i]);
    }
    if (selection.ports == NULL) {
        return NULL;
    }
    make_ranges(&selection);
    fit_ranges(&selection);
    return format_ranges(&selection);
}
