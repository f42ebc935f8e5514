#ifndef VIPD_DAEMON_CLUSTER_LOST_ALERTS_H
#define VIPD_DAEMON_CLUSTER_LOST_ALERTS_H

/* Keeps the announced alerts of a table that this node loses to another node's takeover. The winner may not
 * know of them, so this node owes their resolutions (docs/design/notifications.md). */

#include "daemon/cluster/storage.h"
#include "table/table.h"

struct lost_alerts
{
    uint64_t receivers[RECEIVERS_MAX]; /* the log index at which the receiver in each slot was created */
    uint32_t n;
    struct alert items[ALERTS_MAX];
};

/* Stores the alerts that `table` has announced, if there are any. A failure is logged. */
void lost_alerts_keep(struct storage *storage, const struct table *table);

/* Returns the stored alerts, which the caller frees, or NULL if there are none. */
struct lost_alerts *lost_alerts_load(struct storage *storage);

/* Removes the alerts that await no resolution from `lost`, and stores the rest. A failure is logged. */
void lost_alerts_store(struct storage *storage, struct lost_alerts *lost);

#endif
