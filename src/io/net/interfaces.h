#ifndef VIPD_IO_NET_INTERFACES_H
#define VIPD_IO_NET_INTERFACES_H

/* Queries about the interfaces that netlink_links() selects for VIPs. The queries are cheaper than
 * netlink_links(), because they collect no prefixes or next hops. Only the event loop may call them. */

#include "io/net/netlink.h"

/* Writes the indexes of the interfaces that can carry VIPs into `ret_ifindexes`. The index is 0 for a
 * configured name that no interface has. Returns the number of indexes. */
unsigned interfaces_list_indexes(struct netlink *nl, unsigned ret_ifindexes[LINKS_MAX]);

/*
 * Returns whether more than `max` interfaces could carry VIPs. Also returns true, whatever `max` is, if the
 * node's configuration file already lists LINKS_MAX interfaces, which is the maximum.
 */
bool interfaces_exceed_limit(struct netlink *nl, unsigned max);

#endif
