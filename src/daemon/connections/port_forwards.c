/* Lists and deletes the port forwards that end on this host; see port_forwards.h. */

#include "daemon/connections/port_forwards.h"

#include <stdlib.h>

#include "base/heap.h"
#include "io/net/conntrack.h"

struct forward_search
{
    struct kept_needs *needs;
    struct route_finder *finder;
    struct addr *addrs;
    uint32_t n_addrs;
    bool with_handshakes;
    struct port_forwards found;
};

static int compare_addrs(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static bool is_selected(const struct forward_search *search, const struct parsed_tuple *original,
                        const struct parsed_tuple *reply)
{
    const struct topology *topology = kept_needs_get_topology(search->needs);
    const struct addr *vip = &original->destination.addr;

    if (endpoint_equal(&original->destination, &reply->source)) {
        return false;
    }
    if (bsearch(vip, search->addrs, search->n_addrs, sizeof *vip, compare_addrs) == NULL) {
        return false;
    }
    /* A connection between two programs or containers of this host needs no VIP any more. */
    if (topology_is_behind_this_host(topology, search->finder, &original->source.addr)) {
        return false;
    }
    return addr_equal(vip, &reply->source.addr) ||
           topology_is_behind_this_host(topology, search->finder, &reply->source.addr);
}

static void append_connection(struct connection_list *list, struct connection connection)
{
    if (list->n_items == CONNECTIONS_MAX || !HEAP_GROW(list->items, list->n_items)) {
        list->n_omitted++;
        return;
    }
    list->items[list->n_items++] = connection;
}

static void list_if_selected(void *ud, const struct conntrack_connection *entry)
{
    struct forward_search *search = ud;
    const struct connection outer = {.local = entry->original.destination, .remote = entry->original.source};
    const struct connection inner = {.local = entry->reply.source, .remote = entry->reply.destination};

    if (entry->is_handshake && !search->with_handshakes) {
        return;
    }
    if (!is_selected(search, &entry->original, &entry->reply)) {
        return;
    }
    append_connection(&search->found.outer, outer);
    if (kept_needs_is_on_owner(search->needs, &outer.local.addr, &outer.remote.addr)) {
        append_connection(&search->found.from_owner, outer);
    }
    if (addr_equal(&inner.local.addr, &outer.local.addr)) {
        append_connection(&search->found.inner, inner);
    } else if (!entry->is_handshake) {
        append_connection(&search->found.to_other_address, outer);
    }
}

static void sort_connections(struct connection_list *list)
{
    if (list->n_items > 0) {
        qsort(list->items, list->n_items, sizeof *list->items, connections_compare);
    }
}

int port_forwards_list(struct kept_needs *needs, struct addr *addrs, uint32_t n, bool with_handshakes,
                       struct port_forwards *ret)
{
    AUTO_ROUTE_FINDER struct route_finder *finder = NULL;

    if (n == 0 || conntrack_is_empty()) {
        *ret = (struct port_forwards){0};
        return 0;
    }
    int err = route_finder_open(&finder);
    if (err < 0) {
        return err;
    }
    qsort(addrs, n, sizeof *addrs, compare_addrs);
    struct forward_search search = {
        .needs = needs, .finder = finder, .addrs = addrs, .n_addrs = n, .with_handshakes = with_handshakes};
    err = conntrack_for_each_open_connection(list_if_selected, &search);
    if (err < 0) {
        free(search.found.outer.items);
        free(search.found.inner.items);
        free(search.found.from_owner.items);
        free(search.found.to_other_address.items);
        return err;
    }
    sort_connections(&search.found.inner);
    sort_connections(&search.found.from_owner);
    *ret = search.found;
    return 0;
}

static bool is_listed_forward(void *ud, const struct parsed_tuple *original, const struct parsed_tuple *reply)
{
    const struct connection_list *list = ud;
    const struct connection connection = {.local = original->destination, .remote = original->source};

    return !endpoint_equal(&original->destination, &reply->source) &&
           bsearch(&connection, list->items, list->n_items, sizeof connection, connections_compare) != NULL;
}

int port_forwards_delete(struct connection_list *list)
{
    if (list->n_items == 0 || conntrack_is_empty()) {
        return 0;
    }
    sort_connections(list);
    return conntrack_delete_tcp_connections(is_listed_forward, list);
}
