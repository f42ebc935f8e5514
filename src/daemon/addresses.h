#ifndef VIPD_DAEMON_ADDRESSES_H
#define VIPD_DAEMON_ADDRESSES_H

/* The addresses of the VIPs that this node holds. */

#include "daemon/daemon.h"

void addresses_open(struct daemon *d);
/* Of fewer VIPs each address lives shorter: the next round of renewals comes in time for that. */
void addresses_renew_in_time(struct daemon *d);
/* What VIPs need from the host has changed: a round begins at once, or follows the one that is under way. It gives each the routes and rules that it lacks. */
void renewal_soon(struct daemon *d);

#endif
