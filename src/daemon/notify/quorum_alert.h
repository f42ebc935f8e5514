#ifndef VIPD_DAEMON_NOTIFY_QUORUM_ALERT_H
#define VIPD_DAEMON_NOTIFY_QUORUM_ALERT_H

/* Sends the notification that this node has no quorum, and later that it has one again. No leader can send
 * the first one, and no log can record it, so the node's own store notes which receivers await the second. */

#include "daemon/reach/member_survey.h"
#include "daemon/view/view.h"

struct quorum_alert;

struct quorum_alert_deps
{
    const struct members *members;
    struct storage *storage;
    struct view_source *view;
    struct member_survey *survey;
};

/* `notify_path` is the path of vipd-notify, and must outlive the module. */
struct quorum_alert *quorum_alert_new(const struct context *context, const struct quorum_alert_deps *deps,
                                      const char *notify_path);
void quorum_alert_free(struct quorum_alert *alert);

/* Kills the programs that are delivering messages. */
void quorum_alert_close(struct quorum_alert *alert);

/* Makes one attempt at each resolution that is owed. It is for a node that leaves the cluster for good. */
void quorum_alert_resolve_before_leaving(struct quorum_alert *alert);

/* Sends at most one message that is due. It may be called in every iteration of the event loop. */
void quorum_alert_poll(struct quorum_alert *alert);

/* Returns the receivers to which any node has reported a lost quorum since the last call. */
uint16_t quorum_alert_take_paged_receivers(struct quorum_alert *alert);

/* Records a "notify.report" in which another node says that it has alerted a receiver. Returns false if the
 * report is about something else. */
bool quorum_alert_receive_report(struct quorum_alert *alert, const struct value *args);

#endif
