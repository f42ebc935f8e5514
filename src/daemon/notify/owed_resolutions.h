#ifndef VIPD_DAEMON_NOTIFY_OWED_RESOLUTIONS_H
#define VIPD_DAEMON_NOTIFY_OWED_RESOLUTIONS_H

/* Resolves the alerts that this node's side had announced before it lost to a takeover. */

#include "daemon/cluster/lost_alerts.h"
#include "daemon/notify/send_queue.h"

/* Puts the next resolution for each receiver into the queue, and removes the delivered ones from `lost`.
 * `open` has the winner's alerts. Returns whether `lost` has changed. */
bool owed_resolutions_poll(struct lost_alerts *lost, const struct api_view *view, const struct alerts *open,
                           struct send_queue *queue);

#endif
