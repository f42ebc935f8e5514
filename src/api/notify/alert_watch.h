#ifndef VIPD_API_NOTIFY_ALERT_WATCH_H
#define VIPD_API_NOTIFY_ALERT_WATCH_H

/* The leader compares the present alerts with those in the table, and finds the changes to commit. See
 * docs/design/notifications.md. */

#include "api/notify/alert_list.h"

/* An alert that the leader has seen lately, or that is open in the table. */
struct watched_alert
{
    uint64_t key;
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t kept_until_ms; /* A pause keeps the alert open until then. */
};

/* The caller provides this struct, filled with zeroes. Its times are those of a monotonic clock. */
struct alert_watch
{
    uint64_t started_ms; /* 0 if the node has not watched since it became the leader */
    uint32_t n_watched;
    struct watched_alert watched[2 * ALERTS_MAX];
    struct alert_list present;

    /* These members are the result of the last scan. */
    bool is_outage_undecided; /* A VIP is not served, and may soon get an alert. */
    uint32_t n_changes;
    struct alert changes[ALERTS_MAX]; /* for a COMMAND_DELIVERY */
};

/* Forgets what was seen. Call it while this node is not a leader with a quorum. */
void alert_watch_reset(struct alert_watch *watch);

/* Looks at the cluster's problems, and stores the result in `watch`. A change that is not committed is found
 * again by the next scan. */
void alert_watch_scan(struct alert_watch *watch, const struct api_view *view);

#endif
