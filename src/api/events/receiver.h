#ifndef VIPD_API_EVENTS_RECEIVER_H
#define VIPD_API_EVENTS_RECEIVER_H

/* Shows and changes the receivers of notifications, such as mail addresses, webhooks and programs. */

#include "api/request/call.h"

/* Returns the row that describes the receiver in `slot`, with the state of its deliveries. */
struct value *api_make_receiver_row(const struct api_call *call, int slot);

/* Validates the receiver of a parsed COMMAND_NOTIFY_SET. Returns false after rejecting the request. */
bool api_validate_receiver_command(const struct api_call *call, struct command *command);

/* Translates "notify.test" into `command`. Returns false after rejecting the request. */
bool api_make_test_notification_command(const struct api_call *call, struct command *command);

/* Returns whether the COMMAND_NOTIFY_SET `command` would leave the cluster's configuration unchanged. */
bool api_is_noop_receiver_command(const struct table *table, const struct command *command);

/* Puts into `result` the number of the history entry that a "notify.test" request created, if there is
 * one. */
void api_put_test_event_number(const struct api_call *call, const struct outcome *outcome,
                               struct value *result);

/*
 * Adds a diagnostic result for each receiver whose deliveries fail, or for which a notification was given up
 * within the last day.
 */
void api_add_notification_findings(const struct api_call *call);

#endif
