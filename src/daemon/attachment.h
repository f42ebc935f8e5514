#ifndef VIPD_DAEMON_ATTACHMENT_H
#define VIPD_DAEMON_ATTACHMENT_H

/* The kernel fence's place at the interfaces: on every one, not only on those that carry VIPs, for a Linux host answers for
 * its addresses on all of them. Without a fence all of this does nothing. */

#include "daemon/daemon.h"

/* Before the process gives up its privileges: the programs of an earlier run that the service manager has kept. */
void attachment_inherit(void);

void attachment_open(struct daemon *d);
void attachment_close(struct daemon *d);

/* Puts it everywhere before it returns: the first time, when the table's VIPs are known to it. */
void attachment_begin(struct daemon *d);
/* The same, beside the loop, on all interfaces, as there are new programs to put there. */
void attachment_anew(struct daemon *d);
/* Puts it where it is not yet, beside the loop, and sees to it that it still is on what carries VIPs; `look`: and on a few others.
 * Calls kernel_links_changed() when that makes a difference to what can carry VIPs. */
void attachment_round(struct daemon *d, bool look);

/* Whether it is in force on the interface, as far as the last round went; true without a fence. */
bool attachment_covers(const struct daemon *d, const char *dev);
/* Whether the programs of services are on the interfaces, likewise. */
bool attachment_serves(const struct daemon *d);

#endif
