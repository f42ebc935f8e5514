#ifndef VIPD_DAEMON_SERVICES_ALARMS_H
#define VIPD_DAEMON_SERVICES_ALARMS_H

/* On the leader, this module compares the results of backends and of role checks with what the table has
 * recorded, and proposes COMMAND_ALARM for each difference. That command writes the events. */

#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/services/backends_report.h"

struct alarms;

struct alarms *alarms_new(const struct context *context, struct raft_node *raft,
                          struct backends_report *reports);
void alarms_free(struct alarms *alarms);

/* Does the comparison if it is due. The dispatcher calls this before the loop waits. */
void alarms_poll(struct alarms *alarms);

#endif
