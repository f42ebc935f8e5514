#ifndef VIPD_DAEMON_NOTIFY_HOLDER_SURVEY_H
#define VIPD_DAEMON_NOTIFY_HOLDER_SURVEY_H

/* Finds out on the link whether other members hold the VIPs while this node has no quorum. A node that is
 * only cut off from the cluster's network must not report an outage. See docs/design/notifications.md. */

#include "api/notify/notices.h"
#include "daemon/context.h"
#include "daemon/vip/conflict.h"

struct holder_survey;

struct holder_survey *holder_survey_new(const struct context *context, struct conflict_detector *conflict);
void holder_survey_free(struct holder_survey *survey);

/* Abandons the running pings. */
void holder_survey_close(struct holder_survey *survey);

/* Sends the next requests. It is called several times a second while this node has no quorum. */
void holder_survey_poll(struct holder_survey *survey, const struct table *table);

/* Records an ARP or ND message if it is a member's reply to one of the requests. */
void holder_survey_handle_message(struct holder_survey *survey, const struct table *table,
                                  const struct arp_nd *message);

/* Returns the owners in this node's table for whose VIPs another member has replied lately. */
struct answered_owners holder_survey_get_answered_owners(const struct holder_survey *survey);

#endif
