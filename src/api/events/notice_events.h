#ifndef VIPD_API_EVENTS_NOTICE_EVENTS_H
#define VIPD_API_EVENTS_NOTICE_EVENTS_H

/* Gives the events of the history their severities, and selects those that a receiver of notifications
 * gets. */

#include "api/api.h"
#include "table/history.h"

/* An event of the history, classified for notifications. */
struct notice_event
{
    uint64_t number; /* the number of the event's entry in the history */
    const struct history *entry;
    enum severity severity;
    bool over; /* true if the event ends a problem that an earlier event of the same severity began */
};

/* Classifies the history entry `number` into `*ret`. Returns false, and leaves `*ret` unchanged, if
 * notifications never report this kind of event. */
bool notice_classify_event(const struct table *table, uint64_t number, struct notice_event *ret);

/*
 * An iterator over the events that notifications report. If one history entry stands for several events, the
 * iterator returns each of them.
 */
struct notice_walk
{
    struct history_iterator at;
    const struct receiver *receiver; /* An event's severity may depend on what this receiver has been sent. */
    uint64_t end;                    /* the number of the first history entry after the range */
    struct history event;            /* the current event, expanded to an entry of its own */
};

/* Starts `walk` over the history entries from number `from` up to, but not including, `end`. */
void notice_start_event_iterator(struct notice_walk *walk, const struct table *table,
                                 const struct receiver *receiver, uint64_t from, uint64_t end);

/* Stores the next event of `walk` in `*ret`, whose `entry` is valid until the next call. Returns false at the
 * end of the range. */
bool notice_get_next_event(struct notice_walk *walk, struct notice_event *ret);

/*
 * Returns the number of the oldest history entry that was not sent to `receiver`. Entries whose VIP names
 * have already been overwritten are skipped.
 */
uint64_t notice_get_first_unsent_entry(const struct table *table, const struct receiver *receiver);

/* Returns whether `event` passes the receiver's filters for severity, VIPs, groups and nodes. */
bool notice_filter_matches_event(const struct table *table, const struct receiver *receiver,
                                 const struct notice_event *event);

/* Returns whether the VIP in `slot` exists and passes the receiver's filters for VIPs, groups and nodes. */
bool notice_filter_matches_vip(const struct table *table, const struct receiver *receiver, int slot);

/* Returns whether `node`, which may be SLOT_NONE, passes the receiver's filter for nodes. */
bool notice_filter_matches_node(const struct table *table, const struct receiver *receiver, int node);

/* Returns whether the receiver's filters match one of the VIPs of the service `name`. */
bool notice_filter_matches_service(const struct table *table, const struct receiver *receiver,
                                   const char *name);

/* Returns whether the receiver's filters match one of the VIPs that use the role check `name`. */
bool notice_filter_matches_role_check(const struct table *table, const struct receiver *receiver,
                                      const char *name);

/* Returns the VIP's state for notifications. A new VIP that waits for the first verdict of a check counts as
 * moving, so that it raises no alarm. */
enum vip_state notice_get_vip_state(const struct api_view *view, int slot);

/* Says whether a receiver needs a message for events. Alerts have their own backlog (table/notify/alert.h).
 */
struct notice_due
{
    bool any;             /* true if there is something to send */
    bool needs_attention; /* An event must not be hidden in a message that resolves alerts. */
};

/* Stores in `*ret` whether `receiver` needs a message for the entries from receiver->told up to `end`. */
void notice_check_if_message_is_due(const struct table *table, const struct receiver *receiver, uint64_t end,
                                    struct notice_due *ret);

/*
 * Returns whether the history entries from `from` up to `end` contain a test event ("notify.test") for
 * `receiver`. The daemon sends a test notification without delay.
 */
bool notice_has_test_event(const struct table *table, const struct receiver *receiver, uint64_t from,
                           uint64_t end);

/* Returns whether the node in the slot `node` was last fenced because it shut down or was removed. */
bool notice_was_last_fence_planned(const struct table *table, int node);

#endif
