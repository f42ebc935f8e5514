#ifndef VIPD_DAEMON_VIP_REDIRECTS_H
#define VIPD_DAEMON_VIP_REDIRECTS_H

/* Makes this host forget ICMP redirects for routed VIPs after a move.
 *
 * A router that forwards a packet back into the sender's subnet redirects the sender to the VIP's owner. The
 * kernel goes on using that next hop for five minutes, wherever the VIP is by then. */

#include "daemon/context.h"

struct redirects;

struct redirects *redirects_new(const struct context *context);

/* Frees the module, after the workers have stopped. */
void redirects_free(struct redirects *redirects);

/* Has a worker remove the kernel's redirects for routed VIPs, if one has moved lately. The event loop calls
 * this function about twice a second. */
void redirects_poll(struct redirects *redirects);

#endif
