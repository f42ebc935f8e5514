/* Lists and deletes the port forwards that end on this host; see port_forwards.h. */

#include "daemon/connections/port_forwards.h"

#include <stdlib.h>

#include "base/heap.h"
#include "io/net/conntrack.h"

struct forward_search
{
    const struct topology *topology;
    struct route_finder *finder;
    struct addr *addrs;
    uint32_t n_addrs;
    const struct connection_list *only;
    struct connection_list found;
};

static int compare_addrs(const void *a, const void *b)
{
    return addr_compare(a, b);
}

static bool is_selected(void *ud, const struct parsed_tuple *original, const struct parsed_tuple *reply)
{
    const struct forward_search *search = ud;
    const struct connection connection = {.local = original->destination, .remote = original->source};
    const struct addr *vip = &original->destination.addr;

    if (endpoint_equal(&original->destination, &reply->source)) {
        return false;
    }
    if (bsearch(vip, search->addrs, search->n_addrs, sizeof *vip, compare_addrs) == NULL) {
        return false;
    }
    if (search->only != NULL) {
        return bsearch(&connection, search->only->items, search->only->n_items, sizeof connection,
                       connections_compare) != NULL;
    }
    /* A connection between two programs or containers of this host needs no VIP any more. */
    if (topology_is_behind_this_host(search->topology, search->finder, &original->source.addr)) {
        return false;
    }
    return addr_equal(vip, &reply->source.addr) ||
           topology_is_behind_this_host(search->topology, search->finder, &reply->source.addr);
}

static void list_if_selected(void *ud, const struct conntrack_connection *entry)
{
    struct forward_search *search = ud;
    struct connection_list *found = &search->found;

    if (!is_selected(search, &entry->original, &entry->reply)) {
        return;
    }
    if (found->n_items == CONNECTIONS_MAX || !HEAP_GROW(found->items, found->n_items)) {
        found->n_omitted++;
        return;
    }
    found->items[found->n_items++] =
        (struct connection){.local = entry->original.destination, .remote = entry->original.source};
}

/* Sorts the addresses, and calls `visit` for each of their families. Returns 0 or its first error. */
static int search_each_family(struct forward_search *search,
                              int (*visit)(uint8_t family, struct forward_search *search))
{
    AUTO_ROUTE_FINDER struct route_finder *finder = NULL;

    if (search->n_addrs == 0 || conntrack_is_empty()) {
        return 0;
    }
    int err = route_finder_open(&finder);
    if (err < 0) {
        return err;
    }
    search->finder = finder;
    qsort(search->addrs, search->n_addrs, sizeof *search->addrs, compare_addrs);
    uint8_t first_family = search->addrs[0].family;
    uint8_t last_family = search->addrs[search->n_addrs - 1].family;
    err = visit(first_family, search);
    if (err < 0 || last_family == first_family) {
        return err;
    }
    return visit(last_family, search);
}

static int list_family(uint8_t family, struct forward_search *search)
{
    return conntrack_for_each_open_connection(family, list_if_selected, search);
}

static int delete_family(uint8_t family, struct forward_search *search)
{
    return conntrack_delete_tcp_connections(family, is_selected, search);
}

int port_forwards_list(const struct topology *topology, struct addr *addrs, uint32_t n,
                       struct connection_list *ret)
{
    struct forward_search search = {.topology = topology, .addrs = addrs, .n_addrs = n};

    int err = search_each_family(&search, list_family);
    if (err < 0) {
        free(search.found.items);
        return err;
    }
    *ret = search.found;
    return 0;
}

int port_forwards_delete(const struct topology *topology, struct addr *addrs, uint32_t n,
                         const struct connection_list *only)
{
    struct forward_search search = {.topology = topology, .addrs = addrs, .n_addrs = n, .only = only};

    return search_each_family(&search, delete_family);
}
