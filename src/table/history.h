#ifndef VIPD_TABLE_HISTORY_H
#define VIPD_TABLE_HISTORY_H

/* This module reads and packs the events of the replicated history.
 *
 * The history is a ring of entries, and an entry normally holds one event. If one command affects more than
 * HISTORY_UNPACKED_EVENTS_MAX VIPs, the further events are packed into the last entry and take only a few
 * bytes each. So the failure of a node with thousands of VIPs does not displace the earlier history. Packed
 * events still have their own numbers, and the iterator returns them one by one. */

#include "table/table.h"

/* The first HISTORY_UNPACKED_EVENTS_MAX VIPs that one command affects each get their own history entry. */
#define HISTORY_UNPACKED_EVENTS_MAX 16

struct history_event
{
    uint64_t number;
    uint64_t entry;  /* the number of the entry that holds the event, as counted by table->n_history */
    bool first;      /* This is the first event of its entry. */
    int8_t from, to; /* indexes in the node table, or SLOT_NONE */
    char subject[NAME_SIZE];
};

/* An iterator over the history. Its position is between two events. */
struct history_iterator
{
    const struct table *table;
    uint64_t entry;        /* the number of the entry that holds the next event */
    uint32_t nth;          /* the index of the next event within its entry */
    uint64_t names_offset; /* the offset in table->history_names of the next packed event */
};

/* Returns the history entry with the given number, as counted by table->n_history. */
static inline const struct history *history_get_entry(const struct table *table, uint64_t entry)
{
    return &table->history[entry % HISTORY_MAX];
}

/* Returns the number of the oldest entry that is still in the ring. */
static inline uint64_t history_get_oldest_entry_number(const struct table *table)
{
    return table->n_history > HISTORY_MAX ? table->n_history - HISTORY_MAX : 0;
}

/* Loops over at most `within` history entries before number `end`, the newest first. The macro declares the
 * pointer `entry`, and a variable with the suffix _number that holds the entry's number. */
#define FOR_ENTRIES_BEFORE(entry, table, end, within)                                                        \
    for (uint64_t entry##_number = (end), entry##_once = 1; entry##_once; entry##_once = 0)                  \
        for (const struct history *entry; entry##_number > history_get_oldest_entry_number(table) &&         \
                                          (end)-entry##_number < (within) &&                                 \
                                          (entry = history_get_entry(table, --entry##_number), true);)

/* Returns the number of the oldest event that is still stored. */
uint64_t history_get_oldest_event_number(const struct table *table);

/* Returns the number that the next new event will get. */
uint64_t history_get_next_event_number(const struct table *table);

/* Positions the iterator before the event `number`, or at the nearer end of the history if that event is not
 * stored. */
void history_seek_event(struct history_iterator *walk, const struct table *table, uint64_t number);

/* Reads the event after the iterator and moves past it. Returns false at the end of the history. */
bool history_read_next_event(struct history_iterator *walk, struct history_event *ret);

/* Reads the event before the iterator and moves back past it. Returns false at the start of the history. */
bool history_read_previous_event(struct history_iterator *walk, struct history_event *ret);

/* Returns false if the entry certainly has no event about `name`. This test is much faster than reading the
 * entry's events. */
bool history_entry_may_mention_name(const struct table *table, uint64_t entry, const char *name);

/*
 * Appends an event in compact form to the newest entry, if the same command has already added at least
 * HISTORY_UNPACKED_EVENTS_MAX events that differ from it only in their VIP and nodes. Returns false if the
 * event needs an entry of its own.
 */
bool history_try_pack_event(struct table *table, const struct history *event, const char *subject);

/* Validates the packed events of a history that was decoded from a snapshot, and sets the `number` of each
 * entry. Returns whether the history is valid. */
bool history_validate_and_renumber(struct table *table);

#endif
