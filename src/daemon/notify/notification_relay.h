#ifndef VIPD_DAEMON_NOTIFY_NOTIFICATION_RELAY_H
#define VIPD_DAEMON_NOTIFY_NOTIFICATION_RELAY_H

/* Delivers a message through other nodes when the leader cannot reach the receiver. In one round, the leader
 * sends the encoded message to one node after another. Each runs the notification program, and returns the
 * result. All functions run on the event loop. */

#include "daemon/cluster/members.h"
#include "daemon/notify/notification_program.h"

struct notification_relay;

/* Reports that a node has delivered the pending message of the receiver in `slot`. With `is_partial`, the
 * program has ended with NOTIFY_EXIT_PARTIAL. A round in which all nodes fail is not reported. */
typedef void notification_relayed_fn(void *ud, int slot, bool is_partial, const char *output);

/* `notify_path` is the path of vipd-notify, and must outlive the module. */
struct notification_relay *notification_relay_new(const struct context *context,
                                                  const struct members *members, const char *notify_path,
                                                  notification_relayed_fn *on_relayed, void *ud);
void notification_relay_free(struct notification_relay *relay);

/* Kills the programs that are delivering messages for the leader. */
void notification_relay_close(struct notification_relay *relay);

/* Begins a round for the pending message of the receiver in `slot`. The message is copied. */
void notification_relay_begin_round(struct notification_relay *relay, int slot,
                                    const struct notification_job *job);

/* Asks the next node if the last one has failed. Returns whether a round is in progress. */
bool notification_relay_poll_round(struct notification_relay *relay, int slot);

/* Ends the round, if there is one. A result that arrives later is ignored. */
void notification_relay_end_round(struct notification_relay *relay, int slot);

/* Handles a "notify.report" with a message to deliver, or with the result. Returns false if the report is
 * about something else. */
bool notification_relay_receive_report(struct notification_relay *relay, uint64_t from,
                                       const struct value *args);

#endif
