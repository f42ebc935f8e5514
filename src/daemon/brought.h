#ifndef VIPD_DAEMON_BROUGHT_H
#define VIPD_DAEMON_BROUGHT_H

/* The one list of what VIPs bring to this host's kernel besides their addresses: the route of their subnet, where the host has none; `vip set --route`,
 * --rule and --source; the route for BGP; and rules like those of the host's own addresses. */

#include "daemon/daemon.h"
#include "io/net/host_rules.h"

NODISCARD int brought_open(struct daemon *d); /* takes over the subnets' routes that an earlier run left */
void brought_close(struct daemon *d, bool leave); /* takes all away, unless the next run comes at once */
/* The VIP, which the kernel has on `link`, gets what it lacks. */
void brought_need(struct daemon *d, int vip, const struct link *link);
/* Of that the route of its subnet alone. */
void brought_need_subnet(struct daemon *d, const struct link *link, const struct prefix *vip);
/* Takes away what no VIP in the kernel wants any more; or, with the host's interfaces as the kernel has them, routes to subnets that these have by
 * themselves. */
void brought_tidy(struct daemon *d, const struct link *links, int n);
/* The routes of VIPs that every node announces, by the table and the lease. */
void brought_announce(struct daemon *d);
/* What was to stay a little longer; to be called twice a second. */
void brought_let_go(struct daemon *d);
/* Routes of VIPs are to have other metrics. */
void brought_choose_anew(struct daemon *d);
/* As brought_tidy() with the host's interfaces, if there is a route to a subnet. */
void brought_spare(struct daemon *d);
/* Something removed routes or rules: those of VIPs are put back. In how many ms to come again for those that have to wait, or
 * UINT64_MAX. */
uint64_t brought_again(struct daemon *d);
/* The host's rules for its own addresses, as they are now: VIPs beside those follow them. */
void brought_take_rules(struct daemon *d, const struct host_rules *rules);
#define BROUGHT_TEXT_SIZE 320
/* A rule of the host for an own address that VIPs beside it cannot follow, as it asks for more than the address; NULL: there is none. */
const char *brought_lack(const struct daemon *d, char ret[BROUGHT_TEXT_SIZE]);

#endif
