#ifndef VIPD_API_CLUSTER_RECEIVER_H
#define VIPD_API_CLUSTER_RECEIVER_H

/* Shows and changes the receivers of notifications, such as mail addresses, webhooks and programs. */

#include "api/request/call.h"

/* The state of the leader's attempts to deliver the current message to one receiver. */
struct api_delivery_state
{
    uint32_t tries;  /* failed attempts to deliver the current message */
    int64_t next_ms; /* Unix time of the next attempt to deliver */
    const char *why; /* the error of the last failed delivery */
};

/* The callback by which the API queries the daemon about deliveries. */
struct api_notices
{
    const void *ud;

    /* Stores the delivery state of the receiver in `slot` in `*ret`. Returns false if this node does not
     * deliver notifications. */
    bool (*state)(const void *ud, int slot, struct api_delivery_state *ret);
};

/* Returns the row that describes the receiver in `slot`, with the state of its deliveries. */
struct value *api_make_receiver_row(const struct api_call *call, int slot);

/* Validates a parsed receiver. Returns false after rejecting the request. */
bool api_validate_receiver(const struct api_call *call, union object_spec *spec);

/* Translates "notify.test" into `command`. Returns false after rejecting the request. */
bool api_make_test_notification_command(const struct api_call *call, struct command *command);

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
