#ifndef VIPD_DAEMON_CLUSTER_INHERITED_LEASE_H
#define VIPD_DAEMON_CLUSTER_INHERITED_LEASE_H

/* Tells the next process until when the lease of this one is valid. A process that adopts
 * the addresses by then need not look for another branch (docs/design/returning-nodes.md). */

#include "daemon/cluster/storage.h"
#include "daemon/context.h"

/* Stores the end of the lease before an announced restart, if the next process has a use for it. */
void inherited_lease_save(const struct context *context, struct storage *storage);

/* Returns the time that a process has stored since the host's last boot, or 0. */
time_ns inherited_lease_load(struct storage *storage);

#endif
