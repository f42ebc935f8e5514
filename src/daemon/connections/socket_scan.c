/* Compares the kernel's connections with the socket table; see socket_scan.h. */

#include "daemon/connections/socket_scan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/connections/port_forwards.h"

/* Compares the table's entries with a list of connections. An entry that is in the list gets its bit in
 * `is_listed`, and is removed from the list, so only connections without an entry remain there. */
static void match_entries(const struct scan_job *scan, struct connection_list *list,
                          uint64_t is_listed[BITSET_WORDS])
{
    uint64_t is_known[BITSET_WORDS] = {0};
    uint32_t n_added = 0;

    qsort(list->items, list->n_items, sizeof *list->items, connections_compare);
    for (uint32_t i = 0; i < scan->end; i++) {
        if (!scan->entries[i].is_used) {
            continue;
        }
        const struct connection *found = bsearch(&scan->entries[i].connection, list->items, list->n_items,
                                                 sizeof *list->items, connections_compare);
        if (found) {
            bitset_assign(is_listed, (int)i, true);
            bitset_assign(is_known, (int)(found - list->items), true);
        }
    }
    for (uint32_t i = 0; i < list->n_items; i++) {
        if (!bitset_test(is_known, (int)i)) {
            list->items[n_added++] = list->items[i];
        }
    }
    list->n_items = n_added;
}

/* Reads the kernel's counters. Returns whether a connection may have begun or ended since the last call. */
static bool update_connection_counters(struct scan_job *scan)
{
    const struct connection_counters previous = scan->counters;

    if (connections_read_counters(&scan->counters) < 0) {
        return true;
    }
    return memcmp(&previous, &scan->counters, sizeof previous) != 0;
}

/* Lists the sockets of `n` addresses with `list_connections`, and appends them to scan->added. */
static int append_connections(struct scan_job *scan, struct addr *addrs, uint32_t n,
                              int (*list_connections)(struct addr *addrs, uint32_t n,
                                                      struct connection_list *ret))
{
    struct connection_list more;

    if (n == 0) {
        return 0;
    }
    int err = list_connections(addrs, n, &more);
    if (err < 0) {
        return err;
    }
    return connections_append(&scan->added, &more);
}

static void mark_inner_sockets(struct scan_job *scan, const struct connection_list *inner)
{
    if (inner->n_items == 0) {
        return;
    }
    for (uint32_t i = 0; i < scan->end; i++) {
        const struct connection *found = bsearch(&scan->entries[i].connection, inner->items, inner->n_items,
                                                 sizeof *inner->items, connections_compare);
        bitset_assign(scan->is_inner, (int)i, found != NULL);
    }
}

/* Appends the port forwards of VIPs that keep no connections, so that their clients get tickle ACKs. */
static int append_unkept_forwards(struct scan_job *scan)
{
    struct port_forwards forwards;

    int err = port_forwards_list(scan->needs, scan->unkept_addrs, scan->n_unkept_addrs, false, &forwards);
    if (err < 0) {
        return err;
    }
    free(forwards.inner.items);
    free(forwards.from_owner.items);
    free(forwards.to_other_address.items);
    return connections_append(&scan->added, &forwards.outer);
}

static int list_all_connections(struct scan_job *scan)
{
    int err = append_connections(scan, scan->addrs, scan->n_addrs, connections_list_established);
    if (err < 0) {
        return err;
    }
    err = append_connections(scan, scan->stateless_addrs, scan->n_stateless_addrs,
                             scan->with_handshakes ? connections_list_open : connections_list_synchronized);
    if (err < 0) {
        return err;
    }
    struct port_forwards forwards;
    err = port_forwards_list(scan->needs, scan->kept_addrs, scan->n_kept_addrs, scan->with_handshakes,
                             &forwards);
    if (err < 0) {
        return err;
    }
    mark_inner_sockets(scan, &forwards.inner);
    free(forwards.inner.items);
    forward_probes_send(&scan->probes, &forwards.to_other_address, scan->since_departure_ms);
    free(forwards.to_other_address.items);
    scan->forwards_from_owner = forwards.from_owner;
    err = connections_append(&scan->added, &forwards.outer);
    if (err < 0) {
        return err;
    }
    return append_unkept_forwards(scan);
}

/* Resets the kept connections that cannot work without their VIP. */
static int abandon_hopeless_connections(struct scan_job *scan)
{
    int err = kept_needs_begin_pass(scan->needs);

    if (err < 0) {
        return err;
    }
    for (uint32_t i = 0; i < scan->end; i++) {
        if (scan->entries[i].is_kept && bitset_test(scan->is_open, (int)i)) {
            bool may_stay = kept_needs_judge_connection(scan->needs, &scan->entries[i].connection);
            bitset_assign(scan->is_abandoned, (int)i, !may_stay);
        }
    }
    kept_needs_end_pass(scan->needs);
    return 0;
}

/* Resets the connections of departed VIPs for which the table has no room. */
static void reset_omitted_connections(struct scan_job *scan)
{
    struct connections_result result; /* After a failure, the VIP's holder resets a client that sends. */

    qsort(scan->added.items, scan->added.n_items, sizeof *scan->added.items, connections_compare);
    connections_reset_except(scan->kept_addrs, scan->n_kept_addrs, &scan->added, &result);
}

void socket_scan_run(void *data)
{
    struct scan_job *scan = data;
    uint64_t begin_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);

    scan->err = 0;
    if (scan->has_resets) {
        memset(scan->is_reset, 0, sizeof scan->is_reset);
        match_entries(scan, &scan->resets, scan->is_reset);
    }
    scan->has_listed = update_connection_counters(scan) || scan->is_forced ||
                       scan->n_kept_addrs > 0; /* The counters omit port forwards and closing sockets. */
    if (scan->has_listed) {
        memset(scan->is_open, 0, sizeof scan->is_open);
        memset(scan->is_abandoned, 0, sizeof scan->is_abandoned);
        memset(scan->is_inner, 0, sizeof scan->is_inner);
        scan->err = list_all_connections(scan);
        if (scan->err == 0 && scan->has_departed_vip && scan->added.n_omitted > 0) {
            reset_omitted_connections(scan);
        }
        if (scan->added.n_items > 0) {
            match_entries(scan, &scan->added, scan->is_open);
        }
        if (scan->err == 0 && scan->n_kept_addrs > 0) {
            scan->err = abandon_hopeless_connections(scan);
        }
    }
    scan->cpu_time_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID) - begin_ns;
}
