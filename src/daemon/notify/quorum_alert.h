#ifndef VIPD_DAEMON_NOTIFY_QUORUM_ALERT_H
#define VIPD_DAEMON_NOTIFY_QUORUM_ALERT_H

/* The alert that this node has no quorum. No log can record it, so the node's own store notes which
 * receivers await its resolution. */

#include "daemon/notify/send_queue.h"

/* The caller passes the result to free(). */
struct quorum_alert *quorum_alert_new(const struct context *context, struct storage *storage,
                                      struct view_source *view, struct member_survey *survey,
                                      struct send_queue *queue);

/* Puts the messages into the queue that the node's quorum calls for. */
void quorum_alert_poll(struct quorum_alert *alert, uint64_t now_ms);

/* Makes one attempt at each resolution. It is for a node that leaves the cluster for good. */
void quorum_alert_resolve_before_leaving(struct quorum_alert *alert);

#endif
