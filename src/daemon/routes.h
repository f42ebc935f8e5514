#ifndef VIPD_DAEMON_ROUTES_H
#define VIPD_DAEMON_ROUTES_H

/* The host's own routes and subnets, by which it answers the clients of its VIPs. */

#include "daemon/daemon.h"

void routes_open(struct daemon *d);
void routes_close(struct daemon *d);

/* Subnets that interfaces have lost since the last report, with VIPs in them, stay in `links` for a while: in how many ms to look again, or 0. */
uint64_t subnets_linger(struct daemon *d, struct link *links, int n);

/* Of interfaces that are in one subnet, the one comes first by which the kernel takes packets. In how many ms to look again, as its
 * routes and rp_filter may change, or 0. */
uint64_t shared_subnets_order(const struct daemon *d, struct link *links, int n);

/* Looks whether the host's own on-link routes have changed: beside the loop, now and then. */
void routes_look(struct daemon *d);
/* The interfaces, as the kernel has them now. */
void routes_links_changed(struct daemon *d, const struct link *links, int n);

#endif
