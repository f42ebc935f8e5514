#ifndef VIPD_DAEMON_KERNEL_ERRORS_H
#define VIPD_DAEMON_KERNEL_ERRORS_H

/* Keeps the kernel's refusals of addresses, routes and rules in this node's report (table/kernel_error.h), from which the
 * leader writes them into the table. All functions run on the event loop. */

#include "daemon/daemon.h"

/* Records that the kernel refused the VIP's address, or else one of its routes or rules. */
void kernel_errors_record(struct daemon *d, const struct addr *vip, bool is_about_address, const char *text);

/* Forgets a VIP's error, if there is one. */
void kernel_errors_clear(struct daemon *d, const struct addr *vip, bool is_about_address);

/* Returns whether this node has errors, or has lost errors, that the table does not show yet. */
bool kernel_errors_are_unreported(const struct daemon *d);

/* Records why this node cannot forward services, or that it can if `reason` is empty. */
void kernel_errors_set_services_fault(struct daemon *d, const char *reason);

#endif
