#ifndef VIPD_TABLE_HISTORY_H
#define VIPD_TABLE_HISTORY_H

/* Events, as the replicated history has them. What one command does to many VIPs takes one entry for all that are beyond the first
 * HISTORY_EACH of them, and a few bytes each; so a node that fails with thousands leaves room for what was before. Events are numbered one
 * by one nevertheless, and are read one by one here. */

#include "table/table.h"

#define HISTORY_EACH 16 /* VIPs of one command that have an entry each */

struct history_event
{
    uint64_t number;
    uint64_t entry; /* that it is in, as table->n_history counts them */
    bool first;     /* of its entry */
    int8_t from, to;
    char subject[NAME_SIZE];
};

/* A place between two events. */
struct history_walk
{
    const struct table *table;
    uint64_t entry;
    uint32_t nth; /* so many events of the entry are before it */
    uint64_t at;  /* ... and from here on are the names of the others */
};

/* The entry of that number, as table->n_history counts them; the number of the oldest one that the ring has. */
static inline const struct history *history_entry(const struct table *table, uint64_t entry)
{
    return &table->history[entry % HISTORY_MAX];
}

static inline uint64_t history_first_entry(const struct table *table)
{
    return table->n_history > HISTORY_MAX ? table->n_history - HISTORY_MAX : 0;
}

/* Declares `entry`, which is each of at most `within` entries before number `end`, the newest first; ENTRY_number is its number. */
#define FOR_ENTRIES_BEFORE(entry, table, end, within)                                                                                      \
    for (uint64_t entry##_number = (end), entry##_once = 1; entry##_once; entry##_once = 0)                                                \
        for (const struct history *entry; entry##_number > history_first_entry(table) && (end) - entry##_number < (within) &&              \
                                          (entry = history_entry(table, --entry##_number), true);)

/* The number of the oldest event that is still there; that of the next one that comes. */
uint64_t history_oldest(const struct table *table);
uint64_t history_end(const struct table *table);
/* Before the event of that number, or the nearest place that there is. */
void history_go(struct history_walk *walk, const struct table *table, uint64_t number);
/* The event behind it or before it, which it passes; false: there is none. */
bool history_next(struct history_walk *walk, struct history_event *ret);
bool history_previous(struct history_walk *walk, struct history_event *ret);
/* Whether the entry may have an event about `name`: many names are searched much faster than events are read. */
bool history_may_name(const struct table *table, uint64_t entry, const char *name);

/* Adds an event to the last entry, if that is of the same command and kind and there are many; false: it needs an entry of its own. */
bool history_join(struct table *table, const struct history *event, const char *subject);
/* Whether the names of entries that came from elsewhere are where they say. Gives the entries their numbers. */
bool history_judge(struct table *table);

#endif
