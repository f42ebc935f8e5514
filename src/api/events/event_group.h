#ifndef VIPD_API_EVENTS_EVENT_GROUP_H
#define VIPD_API_EVENTS_EVENT_GROUP_H

/* Decides which events of the history are one event for a reader, such as a node's failure and the moves of
 * its VIPs. `vipctl events`, the web page and notifications fold the events of a group, and no others. */

#include "table/table.h"

/* This struct identifies a group. */
struct event_group
{
    uint64_t first_entry; /* the number of the history entry with which the group begins */
    int from;             /* the node that the VIPs have left, or SLOT_NONE */
};

static inline bool event_group_equal(struct event_group a, struct event_group b)
{
    return a.first_entry == b.first_entry && a.from == b.from;
}

/* Returns the group of an event in the history entry `number`. `from` is the event's own node `from`. */
struct event_group event_group_find(const struct table *table, uint64_t number, int from);

/* Returns whether a group can have further events of this kind. */
bool event_group_accepts_kind(enum history_kind kind);

#endif
