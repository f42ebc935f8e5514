#ifndef VIPD_TABLE_INTERFACE_GATEWAY_H
#define VIPD_TABLE_INTERFACE_GATEWAY_H

/* Looks up a gateway among those that a node has reported for an interface. */

#include "table/table.h"

/* Returns whether one of the routes on `link` leads through `gateway`. */
static inline bool link_has_gateway(const struct link *link, const struct addr *gateway)
{
    for (int i = 0; i < link->n_hops; i++) {
        if (addr_equal(&link->hops[i], gateway)) {
            return true;
        }
    }
    return false;
}

#endif
