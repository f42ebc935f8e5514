#ifndef VIPD_DAEMON_NOTIFY_NOTIFICATIONS_PRIVATE_H
#define VIPD_DAEMON_NOTIFY_NOTIFICATIONS_PRIVATE_H

/* The state that notifications.c shares with message_gathering.c and delivery_updates.c. */

#include <limits.h>

#include "api/notify/alert_watch.h"
#include "daemon/notify/notification_relay.h"
#include "daemon/notify/notifications.h"
#include "daemon/notify/owed_resolutions.h"
#include "daemon/notify/quorum_alert.h"

#define POLL_INTERVAL_MS 100u
#define BURST_MESSAGES 6 /* The rate limit begins after this many messages. */

/* The leader's state for one receiver. */
struct receiver_state
{
    struct notifications *notifications;
    uint64_t created_index; /* identifies the receiver in this slot; 0 if there is none */

    /*
     * The change of the receiver's delivery state that still has to be committed to the table. Its `what` is
     * DELIVERY_NONE if there is none.
     */
    struct delivery_item update;
    uint64_t proposed_ms;

    /* The gathering of the next message. */
    uint8_t n_awaited_scans; /* A new receiver's first message waits for the alerts that concern it. */
    uint64_t n_events_seen;  /* how many events of the table's history have been examined */
    uint64_t alerts_seen;    /* the log index of the last change of the alerts that has been examined */
    uint64_t page_due_ms;    /* when a new critical alert is sent, or 0 if there is none */
    uint64_t first_event_ms; /* 0 while nothing is being gathered */
    uint64_t last_event_ms;
    uint64_t next_recovery_poll_ms;
    uint64_t message_ms[BURST_MESSAGES]; /* a ring with the times at which the last messages began */
    unsigned n_messages;

    uint64_t next_repetition_ms; /* when an Alertmanager gets the firing alerts again */

    /* The delivery of the current message. */
    struct child *child;
    bool is_test;
    bool is_relay_due;         /* Other nodes get the message before this node tries again. */
    uint64_t foreign_since_ms; /* when this node first saw that a former leader had begun the message */
    bool is_sender_idle;       /* That former leader has reported that it is not delivering the message. */
    uint32_t n_failures;
    uint64_t first_failure_ms;
    uint64_t next_attempt_ms;
    uint64_t pending_addresses;
    uint64_t n_events_hurried; /* Test events up to this position have already caused an early attempt. */
    char error[RECEIVER_WHY_SIZE];
};

struct notifications
{
    const struct context *context;
    struct raft_node *raft;
    const struct members *members;
    struct view_source *view;
    struct quorum_alert *quorum_alert;
    struct owed_resolutions *owed_resolutions;
    struct notification_relay *relay;
    uint64_t next_poll_ms;
    /*
     * The receiver at which the next poll continues. One poll composes at most one message, because a
     * message about thousands of VIPs takes time.
     */
    int next_receiver;
    bool is_vip_moving;
    uint64_t is_vip_moving_until_ms; /* `is_vip_moving` is cached until this time. */
    struct alert_watch *watch;       /* NULL until this node leads a cluster that has receivers */
    uint64_t next_scan_ms;
    char notify_path[PATH_MAX];
    struct receiver_state receivers[RECEIVERS_MAX];
};

static inline int get_slot(const struct receiver_state *state)
{
    return (int)(state - state->notifications->receivers);
}

static inline const struct receiver *get_receiver(const struct receiver_state *state)
{
    return &state->notifications->context->table->receivers[get_slot(state)];
}

static inline struct alert_backlog get_backlog(const struct receiver_state *state)
{
    return alerts_get_backlog(&state->notifications->context->table->alerts, get_slot(state));
}

/* Checks the table's history for new events. Returns whether the gathered events should be sent now. */
bool message_gathering_poll(struct receiver_state *state, uint64_t now_ms);

/*
 * Ends the gathering, and prepares the table update that begins a message about the gathered events. If none
 * of them concerns the receiver, the update marks them as skipped.
 */
void message_gathering_finish(struct receiver_state *state, uint64_t now_ms);

/*
 * Records `what` as the new delivery state of the receiver's current message, to be committed to the table.
 * The message's count of VIPs that are down is kept.
 */
void delivery_updates_set(struct receiver_state *state, enum delivery what);

/* Proposes the updates of all receivers as one command. */
void delivery_updates_propose(struct notifications *notifications, uint64_t now_ms);

/* Tells the current leader what has become of the messages that this node began as the leader. */
void delivery_updates_report_to_leader(struct notifications *notifications, uint64_t now_ms);

#endif
