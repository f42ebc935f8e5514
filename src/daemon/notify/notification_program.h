#ifndef VIPD_DAEMON_NOTIFY_NOTIFICATION_PROGRAM_H
#define VIPD_DAEMON_NOTIFY_NOTIFICATION_PROGRAM_H

/* Starts the program that delivers one notification: vipd-notify for mail and webhooks, or the user's own. */

#include "api/notify/notices.h"
#include "daemon/context.h"

#define NOTIFICATION_TIMEOUT_MS 30000u /* The program is killed after this time. */

/* The exit statuses of vipd-notify. */
#define NOTIFY_EXIT_REJECTED 2    /* The server has rejected the message, and a repetition will not help. */
#define NOTIFY_EXIT_PARTIAL 3     /* Only some of the mail addresses have got the message. */
#define NOTIFY_EXIT_UNREACHABLE 4 /* No connection to the server was made. */

/* Returns whether the receiver is a webhook whose URL is that of an Alertmanager. */
bool notification_program_is_for_alertmanager(const struct receiver *receiver);

struct notification_job
{
    const struct notice *notice;
    const char *notify_path;
    uint64_t pending_addresses; /* the mail addresses that still need the message; 0 means all */
};

/* Starts the program. Returns 0, -EINVAL if the receiver does not name a program in hooks-dir, or another
 * negative errno. */
[[nodiscard]] int notification_program_start(const struct context *context,
                                             const struct notification_job *job, const struct child_ops *ops,
                                             void *ud, struct child **ret);

/* Parses the output of vipd-notify after NOTIFY_EXIT_PARTIAL, for a job that had `pending_addresses`. Returns
 * the addresses that are still pending, and advances `*output` to the error message. */
uint64_t notification_program_parse_pending(uint64_t pending_addresses, const char **output);

#endif
