#ifndef VIPD_API_NOTIFY_NOTICE_ALERTS_H
#define VIPD_API_NOTIFY_NOTICE_ALERTS_H

/* Puts the table's alerts into a message. */

#include "api/notify/notices.h"

/* Adds the alerts that the receiver's pending message announces or ends, with a line for the first few. */
void notice_collect_alerts(struct notice *notice);

/* Adds the open alerts that the receiver has been sent, and sets `cleared_nodes`. */
void notice_collect_open_alerts(struct notice *notice);

/* Returns an alert that the receiver has got together with those that the message ends, and that is still
 * open. Returns NULL if there is none. */
const struct alert *notice_find_remaining_alert(const struct notice *notice);

/* Appends the sentence that announces the alert, or that ends it. */
void notice_describe_alert(const struct table *table, const struct alert *alert, bool is_over,
                           struct buffer *out);

/* Makes the message resolve these alerts of one incident, which are not in the table. */
void notice_add_lost_alerts(struct notice *notice, const struct alert *const *alerts, unsigned n_alerts);

#endif
