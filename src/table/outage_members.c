/* Stores and reads the members of an outage. See outage_members.h.
 *
 * Thousands of VIPs have similar names, so the names are front-coded. Each consists of one byte with the
 * length of the prefix that it shares with the name before it, and the rest of the name with its NUL. */

#include "table/outage_members.h"

#include <string.h>

static void append_byte(struct table *table, struct history *entry, char byte)
{
    table->history_names[table->n_history_names % HISTORY_NAMES_BYTES] = byte;
    table->n_history_names++;
    entry->names_len++;
}

void outage_members_append(struct table *table, const char *previous, const char *name)
{
    struct history *entry = &table->history[(table->n_history - 1) % HISTORY_MAX];
    size_t shared = 0;

    /* This leaves out all further members, so `previous` is always the last one that was stored. */
    if (entry->names_len + 1 + NAME_SIZE > HISTORY_NAMES_BYTES) {
        return;
    }
    while (name[shared] != '\0' && name[shared] == previous[shared]) {
        shared++;
    }
    append_byte(table, entry, (char)shared);
    for (size_t i = shared; name[i] != '\0'; i++) {
        append_byte(table, entry, name[i]);
    }
    append_byte(table, entry, '\0');
}

static char read_byte(const struct table *table, struct outage_members *members)
{
    uint64_t position = (members->entry->names_at + members->offset) % HISTORY_NAMES_BYTES;

    members->offset++;
    return table->history_names[position];
}

bool outage_members_read_next(const struct table *table, struct outage_members *members)
{
    const struct history *entry = members->entry;

    if (entry->names_len == 0) {
        bool is_first = members->name[0] == '\0';

        TEXT_COPY(members->name, entry->subject);
        return is_first && entry->subject[0] != '\0';
    }
    bool is_overwritten = table->n_history_names - entry->names_at > HISTORY_NAMES_BYTES;
    if (is_overwritten || members->offset >= entry->names_len) {
        return false;
    }
    size_t len = (uint8_t)read_byte(table, members);
    if (len > strlen(members->name)) {
        return false;
    }
    for (; len < NAME_SIZE && members->offset < entry->names_len; len++) {
        members->name[len] = read_byte(table, members);
        if (members->name[len] == '\0') {
            return true;
        }
    }
    members->name[0] = '\0';
    return false;
}

bool outage_has_member(const struct table *table, const struct history *entry, const char *name)
{
    struct outage_members members = {.entry = entry};

    while (entry->kind == HISTORY_OUTAGE && outage_members_read_next(table, &members)) {
        if (streq(members.name, name)) {
            return true;
        }
    }
    return false;
}

bool outage_members_are_valid(const struct table *table, const struct history *entry)
{
    struct outage_members members = {.entry = entry};
    uint32_t end = 0;

    while (outage_members_read_next(table, &members)) {
        end = members.offset;
    }
    return entry->n_names == 0 && end == entry->names_len;
}
