#ifndef VIPD_API_NOTIFY_NOTICES_H
#define VIPD_API_NOTIFY_NOTICES_H

/*
 * Notifications: selects the alerts and the events that a receiver gets, and composes the message.
 *
 * A message covers the history entries from receiver->told, the first that was not delivered, up to
 * receiver->end. Its events and its id are the same whichever node sends it. A message also describes the
 * cluster's state, as of the time when the message is composed.
 *
 * These functions run on the event loop, and neither wait nor send. events/notice_events.c has the severities
 * and filters, notice.c composes the message, and notice_write.c encodes it as mail or JSON.
 */

#include "api/api.h"
#include "api/events/event_group.h"
#include "api/cluster/receiver.h"
#include "api/events/notice_events.h"
#include "table/history.h"

#define NOTICE_ID_SIZE 160
#define NOTICE_TITLE_SIZE 256
#define NOTICE_ITEMS_MAX 24
#define NOTICE_ITEM_TEXT_SIZE 1280

/* One line of a message: an alert, a single event, or the moves of several VIPs with the same nodes and
 * reason. */
struct notice_item
{
    const struct alert *alert;   /* NULL for an event; for an alert, `event` has only the time */
    const struct history *entry; /* a pointer to the member `event` */
    struct history event;        /* a copy of the item's first event */
    const char *backend;         /* the backend that the event is about, or ""; it points into the table */
    struct event_group group;    /* that of the first event */
    enum severity severity;
    bool over;                        /* true if the event ends a problem */
    uint32_t n;                       /* number of events that the item combines */
    char text[NOTICE_ITEM_TEXT_SIZE]; /* the item's description, without a full stop */
};

/* Returns whether `end` reports the end of a problem, and is about the same node as `item`. For an item
 * without a node, it must be about the same problem. */
bool notice_item_is_ended_by(const struct notice_item *item, const struct notice_item *end);

/* A notification message, before it is encoded as mail or JSON. */
struct notice
{
    const struct api_view *view;
    const struct receiver *receiver;
    char id[NOTICE_ID_SIZE];       /* the message's id, which does not depend on the sending node */
    char incident[NOTICE_ID_SIZE]; /* the same for a message and its resolution, or "" */
    char title[NOTICE_TITLE_SIZE];
    enum severity severity;
    bool over;              /* true if all problems that the message reports have ended */
    bool test;              /* true if the message contains a test event */
    bool is_about_quorum;   /* true if the message only reports the sender's own quorum */
    int64_t quorum_lost_ms; /* the Unix time at which the sender lost it */
    bool has_warned;        /* The lost quorum has also been reported with the lower severity. */
    char doubted_vips[NOTICE_ITEM_TEXT_SIZE]; /* the names of the VIPs that may be down for that reason */
    bool resolves;                            /* The message ends its alerts. Otherwise it announces them. */
    uint64_t cleared_nodes; /* A repetition resolves the failures of these nodes, in case any is firing. */
    /* It also resolves the lost quorum of these nodes, in case one has reported it and then failed for good.
     */
    unsigned n_quorum_nodes;
    const char *quorum_nodes[2 * NODES_MAX];
    unsigned n_alerts;
    const struct alert *alerts[ALERTS_MAX]; /* They point into the table, and the critical ones come first. */
    unsigned n_items;
    struct notice_item items[NOTICE_ITEMS_MAX];
    uint32_t n_more; /* number of events that did not fit into `items` */

    /* These four members count the VIPs that pass the receiver's filters, by their current state. */
    uint32_t held;
    uint32_t moving;
    uint32_t unheld;
    uint32_t disabled;

    /* This counts the VIPs of the largest past outage that this message reports as critical. If it is not 0,
     * a later message reports that the VIPs are back. */
    uint32_t missed;

    struct buffer text; /* the message's body, as plain text */
};

/* Returns the step that begins the next message for the receiver in `slot`, or that skips the events if
 * nothing concerns it. Only `what`, `end` and `resolves` are set. */
struct delivery_item notice_plan_message(const struct api_view *view, int slot);

/* Returns whether to discard the pending message of the receiver in `slot`, whose last attempt has failed.
 * A hopeless message gives way to news and to missed alerts, and a resend of those gives way to news. The
 * caller keeps *n_events_seen for the receiver, so that no call reads an event again. */
bool notice_gives_way(const struct table *table, int slot, bool is_hopeless, uint64_t *n_events_seen);

/* Composes the pending message for `receiver`. Returns the message, or NULL if memory ran out. The caller
 * frees the message, which points to `view` and `receiver`. */
struct notice *notice_compose_message(const struct api_view *view, const struct receiver *receiver);

/* Composes a message for Alertmanager that repeats the firing alerts. Returns NULL if there is none, or if
 * memory ran out. The caller frees the message. */
struct notice *notice_compose_repetition(const struct api_view *view, const struct receiver *receiver);

/* Composes the resolution of one incident whose alerts are no longer in the table. The result is as for
 * notice_compose_message(), and also points to the alerts. */
struct notice *notice_compose_lost_resolution(const struct api_view *view, const struct receiver *receiver,
                                              const struct alert *const *alerts, unsigned n_alerts);

/* What a node without a quorum says to one receiver. */
struct quorum_message
{
    int64_t since_ms;             /* the Unix time at which the node lost its quorum */
    enum severity severity;       /* for a resolution, that of the last message */
    const uint64_t *doubted_vips; /* for an announcement, the result of notice_find_vips_in_doubt() */
    uint32_t number;              /* distinguishes the messages about this loss */
    bool is_over;
    bool lacks_quorum; /* A resolution then says only that the VIPs are served. */
    bool has_warned;   /* A critical message has followed a warning. */
    bool has_left;     /* The message is a resolution, because the node is no longer a member. */
};

/* The owners, in the table of a node without a quorum, whose VIPs another member answers for. */
struct answered_owners
{
    uint64_t of_exclusive;
    uint64_t of_stateless;
};

/* Fills `ret` with the set of VIPs that may be down while this node has no quorum. Returns whether there are
 * any, which makes the loss of the quorum critical. */
bool notice_find_vips_in_doubt(const struct api_view *view, const struct answered_owners *answered,
                               uint64_t ret[VIPS_MAX / 64]);

/* Composes the message that this node has no quorum, or has one again. The result is as for
 * notice_compose_message(). */
struct notice *notice_compose_quorum_message(const struct api_view *view, const struct receiver *receiver,
                                             const struct quorum_message *message);

/* Appends `notice` to `out` as a mail with CR LF line ends. The mail has no From header. */
void notice_write_mail(const struct notice *notice, struct buffer *out);

/* Appends `notice` to `out` as JSON. If `alerts_only` is true, the JSON is the array that Alertmanager
 * accepts at /api/v2/alerts. Otherwise it is an object for Slack, Mattermost and receivers of Alertmanager's
 * webhooks. */
void notice_write_json(const struct notice *notice, bool alerts_only, struct buffer *out);

#endif
