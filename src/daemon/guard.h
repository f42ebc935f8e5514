#ifndef VIPD_DAEMON_GUARD_H
#define VIPD_DAEMON_GUARD_H

/* Which addresses the kernel fence of this node has (docs/safety.md, N5). With `fence: addresses` there is no fence, and these functions only
 * update the addresses in struct daemon. */

#include "daemon/daemon.h"

/* Loads it. An earlier run's programs stay in force until attachment_begin(). -errno, told in the log, or another of fence_open(). */
NODISCARD int guard_open(struct daemon *d);
/* The addresses that an earlier run left are removed, or taken over. If this run has no fence, removes that of the earlier run, which would block
 * this run's VIPs. */
void guard_earlier_gone(struct daemon *d);
/* Whether an earlier run's fence is on every interface on which one can stand. */
NODISCARD bool guard_earlier_everywhere(void);
/* Removes the fence, unless there are addresses of VIPs that could not be removed. */
void guard_close(struct daemon *d);

/* Somebody removed a filter from some interface: it may have been the fence, which is put back. */
void guard_filter_gone(struct daemon *d);

/* Gives the fence the VIPs that the table has now; returns whether one of them is new. An error ends the daemon. */
bool guard_table_changed(struct daemon *d);
/* Tells the fence from which VIPs this host may send: those that the table gives to this node, while their interfaces in d->report are up. To be
 * called before anything is announced. */
void guard_update_here(struct daemon *d);
/* Writes the set of addresses into the fence: the table's VIPs, and those in d->kept that are still in the kernel. */
void guard_write_set(struct daemon *d);
/* Before this kernel is given the address of a VIP; when it has come or gone, by whomever. */
void guard_address_comes(struct daemon *d, int slot);
void guard_address_changed(struct daemon *d, const struct addr *addr);
/* The address is on no interface any more. */
void guard_address_gone(struct daemon *d, const struct addr *addr);

#endif
