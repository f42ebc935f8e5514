#ifndef VIPD_DAEMON_VIP_HOLDER_ECHO_H
#define VIPD_DAEMON_VIP_HOLDER_ECHO_H

/* Sends echo requests, or else a SYN, to a stateless VIP. A reply shows that its holder's kernel still serves
 * (docs/design/stateless.md). Unlike the probes of reachability, a reply wakes the event loop at once. */

#include "daemon/context.h"

struct holder_echo;

/* Opens the ICMP sockets. Without one, the requests of its address family are unanswered. */
struct holder_echo *holder_echo_open(const struct context *context);

/* Closes the sockets, and frees the object, which may be NULL. */
void holder_echo_close(struct holder_echo *echo);

/* Executes ACT_ECHO. A reply is posted as EV_ECHO. */
void holder_echo_send(struct holder_echo *echo, int vip);

#endif
