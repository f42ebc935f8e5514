#ifndef VIPD_DAEMON_NOTIFY_NOTIFICATIONS_H
#define VIPD_DAEMON_NOTIFY_NOTIFICATIONS_H

/* Sends the cluster's alerts and events to the receivers of notifications (docs/design/notifications.md). */

#include "api/notify/notices.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/reach/member_survey.h"
#include "daemon/view/view.h"

struct notifications;

struct notifications *notifications_new(const struct context *context, struct raft_node *raft,
                                        const struct members *members, struct storage *storage,
                                        struct view_source *view, struct member_survey *survey);
void notifications_free(struct notifications *notifications);

/* Kills the running programs, which would delay a restart beyond the lease. Another node repeats their
 * messages. */
void notifications_close(struct notifications *notifications);

/* Starts the resolutions that only this node owes, because it will not run again. notifications_close()
 * leaves their programs running. */
void notifications_resolve_before_leaving(struct notifications *notifications);

/* Starts the deliveries that are due, and proposes the commands about them. */
void notifications_poll(struct notifications *notifications);

/* Handles the request "notify.report", by which nodes claim messages. */
void notifications_receive_report(struct notifications *notifications, uint64_t from,
                                  const struct control_request *request);

/* Returns the callback through which the API (api/) reads the state of deliveries. */
struct api_notices notifications_get_api_callbacks(const struct notifications *notifications);

#endif
