#ifndef VIPD_DAEMON_SERVICES_ALARMS_H
#define VIPD_DAEMON_SERVICES_ALARMS_H

/* On the leader, this module turns changes in the health of backends and of role checks into events of the
 * history. A role check is a health check that exactly one node or backend should pass, such as the test for
 * a database's primary.
 *
 * The module compares the current check results with what the table has recorded, and proposes a
 * COMMAND_ALARM for each difference. Applying that command writes the events. The module also times
 * the beginning and the end of the bars on stale primaries (table/role_bar.h). */

#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/services/backends_report.h"

struct alarms;

struct alarms *alarms_new(const struct context *context, struct raft_node *raft,
                          struct backends_report *reports);
void alarms_free(struct alarms *alarms);

/* Compares the check results with the alarms in the table, if the poll interval has passed. The dispatcher
 * calls this before the event loop waits. */
void alarms_poll(struct alarms *alarms);

#endif
