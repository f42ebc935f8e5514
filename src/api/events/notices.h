#ifndef VIPD_API_NOTICES_H
#define VIPD_API_NOTICES_H

/* Notifications: which events of the history a receiver is told of, and the message that tells it. Nothing here waits or sends.
 *
 * A message has the events for its receiver from receiver->told up to receiver->end. They stay the same whoever sends it, and so do their
 * numbers and the message's id; what is said of the cluster is how it is while the message is made.
 *
 * Files: notice_events.c severity and filters; notice.c what is told, as text; notice_write.c mail and JSON. */

#include "api/api.h"
#include "table/history.h"

/* How the leader gets on with one receiver. */
struct api_notice_state
{
    uint32_t tries;  /* of the message under way that failed */
    int64_t next_ms; /* Unix: when it is tried again */
    const char *why; /* why the last one failed */
};

struct api_notices
{
    const void *ud;
    bool (*state)(const void *ud, int slot, struct api_notice_state *ret); /* false: this node does not deliver */
};

/* ------------------------------------------------------------------ notice_events.c */

struct notice_event
{
    uint64_t number;
    const struct history *entry;
    enum severity severity;
    bool over; /* it ends what an earlier one of the same severity began */
};

/* What an event of the ring is; false: nobody is ever told of it. */
bool notice_judge(const struct table *table, uint64_t number, struct notice_event *ret);
/* Goes through the events of the entries from..end, also those that share an entry. */
struct notice_walk
{
    struct history_walk at;
    uint64_t end;
    struct history event; /* the last one, as if it had an entry of its own */
};
void notice_begin(struct notice_walk *walk, const struct table *table, uint64_t from, uint64_t end);
bool notice_next(struct notice_walk *walk, struct notice_event *ret);
/* The first number that the ring still has and the receiver has not been told of. */
uint64_t notice_first(const struct table *table, const struct receiver *receiver);
/* Whether the receiver wants to hear of the event; of the VIP. */
bool notice_wants(const struct table *table, const struct receiver *receiver, const struct notice_event *event);
bool notice_wants_vip(const struct table *table, const struct receiver *receiver, int slot);

/* What there is for a receiver among the events from receiver->told up to `end`. */
struct notice_due
{
    bool any;
    uint32_t unheld; /* VIPs for it that nobody holds now */
};
void notice_due(const struct api_view *view, const struct receiver *receiver, uint64_t end, struct notice_due *ret);
/* Whether there is a test for it among the events from..end: it goes out at once. */
bool notice_has_test(const struct table *table, const struct receiver *receiver, uint64_t from, uint64_t end);

/* ------------------------------------------------------------------ notice.c */

#define NOTICE_ID_SIZE 160
#define NOTICE_TITLE_SIZE 256

#define NOTICE_ITEMS_MAX 24
/* One thing that a message tells: an event, or several VIPs that went the same way. */
struct notice_item
{
    const struct history *entry; /* the first one, which is `event` */
    struct history event;
    enum severity severity;
    bool over;
    uint32_t n;     /* VIPs */
    char text[1280]; /* a sentence without its end */
};

struct notice
{
    const struct api_view *view;
    const struct receiver *receiver;
    char id[NOTICE_ID_SIZE]; /* the same whoever sends it */
    char title[NOTICE_TITLE_SIZE];
    enum severity severity;
    bool over, test;
    unsigned n_items;
    struct notice_item items[NOTICE_ITEMS_MAX];
    uint32_t n_more;                /* events that are not among them */
    uint32_t held, moving, unheld, disabled; /* VIPs for the receiver, now */
    uint32_t missed;                /* VIPs of an outage that it tells, which is over */
    struct buffer text;        /* for a person */
};

/* The message that is under way for the receiver, in memory that the caller frees; NULL: no memory. */
struct notice *notice_make(const struct api_view *view, const struct receiver *receiver);

/* ------------------------------------------------------------------ notice_write.c */

/* As it goes out. The mail has lines that end with CR LF; `from` is its sender. */
void notice_mail(const struct notice *notice, struct buffer *to);
/* An object that Slack and Mattermost take, and whoever takes what Alertmanager sends; `alerts`: the list that Alertmanager takes at /api/v2/alerts. */
void notice_json(const struct notice *notice, bool alerts, struct buffer *to);

#endif
