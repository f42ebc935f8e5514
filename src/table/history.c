/*
 * This file iterates over the replicated history, and stores the events of commands that affect many VIPs in
 * a compact, "packed" form.
 *
 * A packed event is stored in the ring table->history_names. It consists of one byte for the node `from`,
 * one byte for the node `to`, and the VIP's name with its terminating NUL. No other byte is zero, so the
 * ring can also be read backwards.
 */

#include "table/format.h"
#include "table/history.h"
#include "table/outage_members.h"

#include <string.h>

/*
 * NODE_BIAS is added to a node's index in the node table, or to SLOT_NONE, so that the stored byte is never
 * zero.
 */
#define NODE_BIAS 2
#define NODE_BYTES 2 /* the size of the nodes `from` and `to` in a packed event */
/* A packed event needs PACKED_OVERHEAD_BYTES in addition to the characters of its name. */
#define PACKED_OVERHEAD_BYTES (NODE_BYTES + 1)
#define PACKED_MIN_BYTES (PACKED_OVERHEAD_BYTES + 1)

static uint8_t read_packed_events_byte(const struct table *table, uint64_t offset)
{
    return (uint8_t)table->history_names[offset % HISTORY_NAMES_BYTES];
}

/* Returns the number of the oldest entry whose packed events have not been overwritten. A binary search
 * works, because packed events are written in the order of their entries. */
static uint64_t find_oldest_complete_entry(const struct table *table)
{
    uint64_t low = history_get_oldest_entry_number(table);
    uint64_t high = table->n_history;
    uint64_t oldest_offset = 0;

    if (table->n_history_names > HISTORY_NAMES_BYTES) {
        oldest_offset = table->n_history_names - HISTORY_NAMES_BYTES;
    }
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (history_get_entry(table, middle)->names_at < oldest_offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t history_get_next_event_number(const struct table *table)
{
    return table->n_events;
}

uint64_t history_get_oldest_event_number(const struct table *table)
{
    uint64_t entry = find_oldest_complete_entry(table);

    if (entry == table->n_history) {
        return history_get_next_event_number(table);
    }
    return history_get_entry(table, entry)->number;
}

/* Decodes the packed event at `offset` in the ring of names. Returns the offset of the next packed event. */
static uint64_t decode_packed_event(const struct table *table, uint64_t offset, struct history_event *ret)
{
    size_t n = 0;

    ret->from = (int8_t)(read_packed_events_byte(table, offset) - NODE_BIAS);
    ret->to = (int8_t)(read_packed_events_byte(table, offset + 1) - NODE_BIAS);
    for (offset += NODE_BYTES; read_packed_events_byte(table, offset) != 0 && n < NAME_MAX_LEN; offset++) {
        ret->subject[n++] = (char)read_packed_events_byte(table, offset);
    }
    ret->subject[n] = '\0';
    return offset + 1;
}

/* Reads the event after the iterator, without moving. Returns the offset of the following packed event. */
static uint64_t peek_event(const struct history_iterator *walk, struct history_event *ret)
{
    const struct history *entry = history_get_entry(walk->table, walk->entry);

    ret->number = entry->number + walk->nth;
    ret->entry = walk->entry;
    ret->first = walk->nth == 0;
    if (!ret->first) {
        return decode_packed_event(walk->table, walk->names_offset, ret);
    }
    ret->from = entry->from;
    ret->to = entry->to;
    memcpy(ret->subject, entry->subject, sizeof ret->subject);
    return entry->names_at;
}

bool history_read_next_event(struct history_iterator *walk, struct history_event *ret)
{
    if (walk->entry >= walk->table->n_history) {
        return false;
    }
    walk->names_offset = peek_event(walk, ret);
    walk->nth++;
    if (walk->nth > history_get_entry(walk->table, walk->entry)->n_names) {
        walk->entry++;
        walk->nth = 0;
    }
    return true;
}

/* Moves the iterator's offset from the end of a packed event to its beginning. */
static void rewind_packed_event(struct history_iterator *walk)
{
    uint64_t first_offset = history_get_entry(walk->table, walk->entry)->names_at;

    /* Skip this event's terminating NUL, then search backwards for the NUL of the event before it. */
    walk->names_offset -= 2;
    while (walk->names_offset > first_offset &&
           read_packed_events_byte(walk->table, walk->names_offset - 1) != 0) {
        walk->names_offset--;
    }
}

bool history_read_previous_event(struct history_iterator *walk, struct history_event *ret)
{
    if (walk->nth == 0) {
        if (walk->entry <= find_oldest_complete_entry(walk->table)) {
            return false;
        }
        walk->entry--;
        const struct history *entry = history_get_entry(walk->table, walk->entry);
        walk->nth = 1 + entry->n_names;
        walk->names_offset = entry->names_at + entry->names_len;
    }
    walk->nth--;
    if (walk->nth > 0) {
        rewind_packed_event(walk);
    }
    peek_event(walk, ret);
    return true;
}

bool history_entry_may_mention_name(const struct table *table, uint64_t entry, const char *name)
{
    const struct history *stored = history_get_entry(table, entry);
    uint64_t begin = stored->names_at % HISTORY_NAMES_BYTES;

    if (streq(stored->subject, name) || stored->kind == HISTORY_OUTAGE) {
        return true;
    }
    if (begin + stored->names_len > HISTORY_NAMES_BYTES) {
        /* The entry's packed events wrap around the end of the ring, so memmem() cannot search them. */
        return true;
    }
    return memmem(table->history_names + begin, stored->names_len, name, strlen(name) + 1) != NULL;
}

void history_seek_event(struct history_iterator *walk, const struct table *table, uint64_t number)
{
    uint64_t low = find_oldest_complete_entry(table);
    uint64_t high = table->n_history;
    struct history_event skipped;

    /* This binary search finds the first entry whose events all come after `number`. */
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (history_get_entry(table, middle)->number <= number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *walk = (struct history_iterator){.table = table, .entry = low};
    if (low > find_oldest_complete_entry(table) && number < history_get_next_event_number(table)) {
        walk->entry--;
        while (history_get_entry(table, walk->entry)->number + walk->nth < number) {
            history_read_next_event(walk,
                                    &skipped); /* This cannot fail, because `number` is before the end. */
        }
    }
}

static bool is_packable_event_kind(enum history_kind kind)
{
    return kind == HISTORY_MOVE || kind == HISTORY_VIP_ADD || kind == HISTORY_VIP_SET ||
           kind == HISTORY_VIP_DELETE || kind == HISTORY_NOT_SERVING || kind == HISTORY_NOT_SERVING_END;
}

/* Returns whether two events come from the same command and differ at most in their VIP and nodes. */
static bool can_events_share_entry(const struct history *a, const struct history *b)
{
    return a->index == b->index && a->kind == b->kind && a->reason == b->reason && a->set == b->set &&
           a->enabled == b->enabled && a->cause.kind == b->cause.kind && a->cause.check == b->cause.check;
}

static void append_packed_events_byte(struct table *table, int byte)
{
    table->history_names[table->n_history_names % HISTORY_NAMES_BYTES] = (char)byte;
    table->n_history_names++;
}

bool history_try_pack_event(struct table *table, const struct history *event, const char *subject)
{
    size_t len = strlen(subject);
    struct history *last = &table->history[(table->n_history - 1) % HISTORY_MAX];

    if (table->format < COMPACT_HISTORY_FORMAT || table->n_history < HISTORY_UNPACKED_EVENTS_MAX) {
        return false;
    }
    if (!is_packable_event_kind(event->kind) || !can_events_share_entry(last, event)) {
        return false;
    }
    if (last->names_len + len + PACKED_OVERHEAD_BYTES > HISTORY_NAMES_BYTES / 2) {
        return false;
    }
    /* Packing begins only after the command has added HISTORY_UNPACKED_EVENTS_MAX separate entries. */
    if (last->n_names == 0 &&
        !can_events_share_entry(history_get_entry(table, table->n_history - HISTORY_UNPACKED_EVENTS_MAX),
                                event)) {
        return false;
    }
    append_packed_events_byte(table, event->from + NODE_BIAS);
    append_packed_events_byte(table, event->to + NODE_BIAS);
    for (size_t i = 0; i <= len; i++) {
        append_packed_events_byte(table, subject[i]);
    }
    last->n_names++;
    last->names_len += (uint32_t)len + PACKED_OVERHEAD_BYTES;
    table->n_events++;
    return true;
}

static bool is_valid_node_byte(uint8_t byte)
{
    return byte >= NODE_BIAS + SLOT_NONE && byte < NODE_BIAS + NODES_MAX;
}

static bool validate_packed_events(const struct table *table, const struct history *entry)
{
    uint64_t offset = entry->names_at;
    uint64_t end = offset + entry->names_len;
    struct history_event event;

    if (entry->kind == HISTORY_OUTAGE) {
        return outage_members_are_valid(table, entry);
    }
    for (uint32_t i = 0; i < entry->n_names; i++) {
        if (end - offset < PACKED_MIN_BYTES) {
            return false;
        }
        if (!is_valid_node_byte(read_packed_events_byte(table, offset)) ||
            !is_valid_node_byte(read_packed_events_byte(table, offset + 1))) {
            return false;
        }
        offset = decode_packed_event(table, offset, &event);
        if (offset > end) {
            return false;
        }
        if (read_packed_events_byte(table, offset - 1) != 0) {
            return false;
        }
    }
    return offset == end;
}

bool history_validate_and_renumber(struct table *table)
{
    uint64_t n = MIN(table->n_history, HISTORY_MAX);
    uint64_t names_end = table->n_history_names;
    uint64_t number = table->n_events;

    /*
     * The loop counts backwards from the newest entry, because a snapshot stores only the total number of
     * events, and not each entry's number.
     */
    for (uint64_t i = 0; i < n; i++) {
        struct history *entry = &table->history[(table->n_history - 1 - i) % HISTORY_MAX];

        if (entry->names_at > names_end) {
            return false;
        }
        if (names_end - entry->names_at < entry->names_len) {
            return false;
        }
        if (number < 1 + (uint64_t)entry->n_names) {
            return false;
        }
        bool is_overwritten = table->n_history_names - entry->names_at > HISTORY_NAMES_BYTES;
        if (!is_overwritten && !validate_packed_events(table, entry)) {
            return false;
        }
        names_end = entry->names_at;
        number -= 1 + (uint64_t)entry->n_names;
        entry->number = number;
    }
    return true;
}
