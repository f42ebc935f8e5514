#ifndef VIPD_DAEMON_NOTIFY_OWED_RESOLUTIONS_H
#define VIPD_DAEMON_NOTIFY_OWED_RESOLUTIONS_H

/* Resolves the alerts that this node's side had announced before it lost to a takeover
 * (daemon/cluster/lost_alerts.h), once this node has the winner's table. */

#include "daemon/cluster/storage.h"
#include "daemon/view/view.h"

struct owed_resolutions;

/* `notify_path` is the path of vipd-notify, and must outlive the module. */
struct owed_resolutions *owed_resolutions_new(const struct context *context, struct storage *storage,
                                              struct view_source *view, const char *notify_path);
void owed_resolutions_free(struct owed_resolutions *owed);

/* Kills the program that is delivering a message. */
void owed_resolutions_close(struct owed_resolutions *owed);

/* Makes one attempt at every resolution. It is for a node that leaves the cluster for good. */
void owed_resolutions_send_all(struct owed_resolutions *owed);

/* Sends at most one message that is due. It may be called in every iteration of the event loop. */
void owed_resolutions_poll(struct owed_resolutions *owed);

#endif
