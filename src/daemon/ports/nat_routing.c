/* Searches conntrack for the connections of a NAT router. See nat_routing.h. */

#include "daemon/ports/nat_routing.h"

#include "base/base.h"
#include "io/net/conntrack.h"

void nat_search_add_subnet(struct nat_search *search, const struct prefix *vip)
{
    FOR_FIRST(subnet, search->subnets, search->n_subnets) {
        if (prefix_contains(subnet, &vip->addr)) {
            return;
        }
    }
    if (search->n_subnets < NAT_SUBNETS_MAX) {
        search->subnets[search->n_subnets] = *vip;
        search->n_subnets++;
    }
}

static void note_connection(void *ud, const struct conntrack_connection *connection)
{
    struct nat_search *search = ud;

    /* The client of a port forward has a connection to this host, and not through it. */
    if (!addr_equal(&connection->original.destination.addr, &connection->reply.source.addr)) {
        return;
    }
    FOR_FIRST(subnet, search->subnets, search->n_subnets) {
        search->is_router |= prefix_contains(subnet, &connection->original.source.addr) &&
                             !prefix_contains(subnet, &connection->reply.destination.addr);
    }
}

void nat_search_run(struct nat_search *search)
{
    if (search->n_subnets == 0 || conntrack_is_empty()) {
        return;
    }
    /* A table that cannot be read is no evidence of a router. */
    (void)!conntrack_for_each_open_connection(note_connection, search);
}
