#ifndef VIPD_IO_NET_INTERFACES_H
#define VIPD_IO_NET_INTERFACES_H

/* Queries about the interfaces that netlink_links() selects for VIPs. They are cheaper than that function,
 * because they do not describe the interfaces. Only the event loop may call them. */

#include "io/net/netlink.h"

/* Writes the indexes of the interfaces that can carry VIPs into `ret_ifindexes`. The index is 0 for a
 * configured name that no interface has. Returns how many it wrote. */
unsigned interfaces_list_indexes(struct netlink *nl, unsigned ret_ifindexes[LINKS_MAX]);

/* Returns whether a limit of `max` interfaces keeps one from carrying VIPs. Configured names also count as
 * exceeding it if their list has the greatest length that the node's file allows. */
bool interfaces_exceed_limit(struct netlink *nl, unsigned max);

#endif
