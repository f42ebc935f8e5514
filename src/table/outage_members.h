#ifndef VIPD_TABLE_OUTAGE_MEMBERS_H
#define VIPD_TABLE_OUTAGE_MEMBERS_H

/* The members of an outage are the VIPs that had it. An outage is one event of the history, however many
 * members it has. A single member is the entry's subject. The names of several are in the ring
 * table->history_names. Formats before 11 store only their number, so such an outage has no members. */

#include "table/table.h"

/* A position in the members of an outage. It begins with only `entry` set. */
struct outage_members
{
    const struct history *entry;
    uint32_t offset;      /* the number of the entry's bytes that have been read */
    char name[NAME_SIZE]; /* the member that was read last */
};

/* Appends a member to the newest entry of the history. `previous` is the member before it, or "". */
void outage_members_append(struct table *table, const char *previous, const char *name);

/* Reads the next member into members->name. Returns false if there is none. */
bool outage_members_read_next(const struct table *table, struct outage_members *members);

/* Returns whether the entry is an outage of the VIP that had this name at the time. */
bool outage_has_member(const struct table *table, const struct history *entry, const char *name);

/* Returns whether the stored members of an outage can be read to their end. */
bool outage_members_are_valid(const struct table *table, const struct history *entry);

#endif
