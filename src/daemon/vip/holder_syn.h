#ifndef VIPD_DAEMON_VIP_HOLDER_SYN_H
#define VIPD_DAEMON_VIP_HOLDER_SYN_H

/* Sends SYNs to the cluster's port at a stateless VIP whose holder does not answer pings. An answer counts
 * like an echo reply, and wakes the event loop at once (docs/design/stateless.md). */

#include "daemon/context.h"

struct holder_syn;

struct holder_syn *holder_syn_open(const struct context *context);

/* Closes the sockets, and frees the object. */
void holder_syn_close(struct holder_syn *syn);

/* Sends one SYN by that interface. An answer is posted as EV_ECHO, even if further SYNs have followed. */
void holder_syn_send(struct holder_syn *syn, const struct addr *vip, unsigned ifindex);

#endif
