#ifndef VIPD_IO_LINK_LOCAL_H
#define VIPD_IO_LINK_LOCAL_H

/* IPv6 hosts that have only link-local addresses, or else deprecated ones. Linux prefers a source address of the destination's scope, also a
 * deprecated one (RFC 6724, rule 2), so such a host might use a VIP as source. Only a route can set another one. So the main table's routes are
 * copied into a separate table (LINK_LOCAL_TABLE), with the host's own address as source, and two rules send packets that have no source yet to
 * that table. Other packets, such as a VIP's answers, use the main table. */

#include "io/net/rtnetlink.h"

#define LINK_LOCAL_TABLE 0x76000000
#define LINK_LOCAL_PRIORITY 32765 /* of both rules: behind all others, before the main table's */
#define LINK_LOCAL_ROUTES_MAX 256 /* a host with more has an address of its own */

/* Brings that table up to date, or removes it where `wanted` is false or the host has another address. Waits for the kernel. 1: it is there, 0: it
 * is not, or -errno. -E2BIG: more than LINK_LOCAL_ROUTES_MAX. */
NODISCARD int link_local_set(bool wanted);

/* Whether a socket of rtnl_listen() hears of IPv6 routes. */
void link_local_listen(int fd, bool on);
/* Takes what it has heard; whether routes have changed, but for the copies. */
bool link_local_heard(int fd);

#endif
