#ifndef VIPD_DAEMON_RETURN_ROUTE_H
#define VIPD_DAEMON_RETURN_ROUTE_H

/* What this host's own settings say about answers of a VIP that it holds. Nothing is sent. */

#include "daemon/daemon.h"
#include "io/net/route.h"

/* Whether the way back from the VIP to that host leads anywhere. */
bool return_route_exists(const struct addr *vip, const struct addr *to);

/* ... and to hosts beyond the subnet: to an address for documentation (RFC 5737, RFC 3849), which the default route counts for. */
bool return_route_leads_far(const struct addr *from);

/* The next hop to there. 0 or -errno. Waits for the kernel. */
int return_route_far(const struct addr *from, struct next_hop *ret);

/* Whether answers to that neighbour leave by an interface that is not in the VIP's subnet, as where a network of containers or a tunnel has the same
 * addresses; not where that is so for this one neighbour alone. */
bool return_route_strays(const struct daemon *d, const struct node *self, const struct addr *vip, const struct addr *to);

/* Whether the kernel answers who asks for the hardware address of a VIP, which has scope host (arp_ignore). is_beside: the host has an address of
 * its own in the VIP's subnet. */
bool host_answers_arp(const struct daemon *d, const char *dev, const struct addr *vip, bool is_beside);

/* Whether the kernel takes what comes for the VIP by that interface (rp_filter). if_unknown: the answer while the kernel has none. */
bool host_accepts_packet(const struct daemon *d, const char *dev, const struct addr *from, const struct addr *vip, bool if_unknown);

#endif
