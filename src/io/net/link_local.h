#ifndef VIPD_IO_LINK_LOCAL_H
#define VIPD_IO_LINK_LOCAL_H

/* Keeps a host that has only link-local or deprecated IPv6 addresses from using a VIP as its source address.
 *
 * Linux prefers a source address of the destination's scope, even a deprecated one (RFC 6724, rule 2). Only a
 * route can select another source. So this module copies the routes of the main table into LINK_LOCAL_TABLE,
 * with the host's own address as preferred source. Two rules send packets that have no source yet to that
 * table. Other packets, such as the replies of a VIP, use the main table. */

#include "base/base.h"

#define LINK_LOCAL_TABLE 0x76000000
#define LINK_LOCAL_PRIORITY 32765 /* The two rules come directly before the rule of the main table. */
/* The maximum number of copied routes. A host with more IPv6 routes is expected to have a global address. */
#define LINK_LOCAL_ROUTES_MAX 256

#define LINK_LOCAL_ACTIVE 1 /* The copied routes and their rules are installed. */

struct nl_sock;

/* Updates the route copies in LINK_LOCAL_TABLE, or removes them if `wanted` is false or the host has a global
 * address that is not deprecated.
 *
 * Returns LINK_LOCAL_ACTIVE, 0 if there are no copies, -E2BIG for more than LINK_LOCAL_ROUTES_MAX routes, or
 * another -errno. The function waits for the kernel's rtnl lock, so the event loop must not call it. */
[[nodiscard]] int link_local_sync_source_routes(bool wanted);

/* Subscribes a socket of nlsock_open_monitor() to changes of IPv6 routes, or ends the subscription. */
void link_local_set_route_subscription(struct nl_sock *monitor, bool subscribes);

/* Reads all pending notifications from `monitor`. Returns whether an IPv6 route other than the copies in
 * LINK_LOCAL_TABLE may have changed. */
bool link_local_poll_route_changes(struct nl_sock *monitor);

#endif
