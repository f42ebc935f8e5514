#ifndef VIPD_DAEMON_NEIGHBOUR_WATCH_H
#define VIPD_DAEMON_NEIGHBOUR_WATCH_H

/* Whether this host hears anybody in the subnets of VIPs, by what its kernel knows of neighbours. Where nobody answers, it is this host that is
 * cut off. It is looked only while something is silent (reach.c). */

#include "daemon/daemon.h"

struct neighbour_watch;

struct neighbour_watch *neighbour_watch_open(struct daemon *d);

/* Looks again, beside the loop, at most once a second; `silent`, HOST_ASKED of them at most, and where nobody was heard the gateway and neighbours
 * of before, the kernel is made to ask for anew. say(ud, addr) is called from the loop for each of these: something has to be sent to it. */
#define HOST_ASKED 9
void neighbour_watch_look(struct neighbour_watch *seen, struct daemon *d, const struct addr *silent, unsigned n, void (*say)(void *ud, const struct addr *to), void *ud);

/* Whether it is a node of this cluster that has that hardware address, or the VIP's virtual one. */
bool neighbour_watch_is_member(const struct daemon *d, int vip, const uint8_t mac[MAC_SIZE]);

enum neighbour_state
{
    HOST_UNKNOWN,
    HOST_THERE,
    HOST_GONE,
};

/* By this node's links as the table has them: whether a host answers there that is not that node, nor has the address; and whether anybody does, or
 * nobody has for some looks, all made in that time. */
bool neighbour_watch_others(const struct neighbour_watch *seen, const struct daemon *d, int link, int node, const struct addr *but);
enum neighbour_state neighbour_watch_on(const struct neighbour_watch *seen, int link, uint64_t within_ms);
/* Whether a host says that it has the address, by the last look that asked for it anew. */
enum neighbour_state neighbour_watch_of(const struct neighbour_watch *seen, const struct addr *addr);
/* Whether this node's kernel has another hardware address than that node's for `addr`: another host's, or one that somebody wrote down. */
bool neighbour_watch_other_mac(const struct neighbour_watch *seen, const struct daemon *d, int link, int node, const struct addr *addr);

#endif
