#ifndef VIPD_DAEMON_VIP_PROBE_SOURCE_H
#define VIPD_DAEMON_VIP_PROBE_SOURCE_H

/* Chooses the sender's address for the ARP requests and neighbour solicitations whose silence means
 * something. A port filter passes only those that come from an address of the port
 * (docs/design/addresses.md). */

#include "daemon/context.h"

/* Returns an address that this host has on `link`, if possible one in the subnet of `target`. It is never a
 * VIP. The result has the family 0 if there is none. */
struct addr probe_source_choose(const struct context *context, const struct link *link,
                                const struct addr *target);

#endif
