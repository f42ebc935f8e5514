#include "table/history.h"

#define NODE_BIAS 2 /* a node's slot, or none, as a byte that is not zero */

/* Of more than one event: node before, node after, name, zero. */
static uint8_t byte_at(const struct table *table, uint64_t at)
{
    return (uint8_t)table->history_names[at % HISTORY_NAMES_BYTES];
}

static const struct history *entry_at(const struct table *table, uint64_t entry)
{
    return &table->history[entry % HISTORY_MAX];
}

/* The oldest entry of which all names are there. They are written in the order of the entries. */
static uint64_t oldest_entry(const struct table *table)
{
    uint64_t low = table->n_history > HISTORY_MAX ? table->n_history - HISTORY_MAX : 0, high = table->n_history;
    uint64_t names = table->n_history_names > HISTORY_NAMES_BYTES ? table->n_history_names - HISTORY_NAMES_BYTES : 0;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (entry_at(table, middle)->names_at < names) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t history_end(const struct table *table)
{
    return table->n_events;
}

uint64_t history_oldest(const struct table *table)
{
    uint64_t entry = oldest_entry(table);

    return entry == table->n_history ? history_end(table) : entry_at(table, entry)->number;
}

/* Reads the names behind `at`; returns where the next ones are. */
static uint64_t read_names(const struct table *table, uint64_t at, struct history_event *ret)
{
    size_t n = 0;

    ret->from = (int8_t)(byte_at(table, at) - NODE_BIAS);
    ret->to = (int8_t)(byte_at(table, at + 1) - NODE_BIAS);
    for (at += 2; byte_at(table, at) != 0 && n < NAME_MAX_LEN; at++) {
        ret->subject[n++] = (char)byte_at(table, at);
    }
    ret->subject[n] = '\0';
    return at + 1;
}

static void read_event(const struct history_walk *walk, struct history_event *ret, uint64_t *ret_next)
{
    const struct history *entry = entry_at(walk->table, walk->entry);

    ret->number = entry->number + walk->nth;
    ret->entry = walk->entry;
    ret->first = walk->nth == 0;
    if (ret->first) {
        ret->from = entry->from;
        ret->to = entry->to;
        memcpy(ret->subject, entry->subject, sizeof ret->subject);
        *ret_next = entry->names_at;
    } else {
        *ret_next = read_names(walk->table, walk->at, ret);
    }
}

bool history_next(struct history_walk *walk, struct history_event *ret)
{
    if (walk->entry >= walk->table->n_history) {
        return false;
    }
    read_event(walk, ret, &walk->at);
    if (++walk->nth > entry_at(walk->table, walk->entry)->n_names) {
        walk->entry++;
        walk->nth = 0;
    }
    return true;
}

bool history_previous(struct history_walk *walk, struct history_event *ret)
{
    uint64_t next;

    if (walk->nth == 0) {
        if (walk->entry <= oldest_entry(walk->table)) {
            return false;
        }
        const struct history *entry = entry_at(walk->table, --walk->entry);
        walk->nth = 1 + entry->n_names;
        walk->at = entry->names_at + entry->names_len;
    }
    if (--walk->nth > 0) {
        walk->at -= 2; /* from the zero of these names back to the one before them */
        while (walk->at > entry_at(walk->table, walk->entry)->names_at && byte_at(walk->table, walk->at - 1) != 0) {
            walk->at--;
        }
    }
    read_event(walk, ret, &next);
    return true;
}

bool history_may_name(const struct table *table, uint64_t entry, const char *name)
{
    const struct history *at = entry_at(table, entry);
    uint64_t begin = at->names_at % HISTORY_NAMES_BYTES;

    return streq(at->subject, name) || begin + at->names_len > HISTORY_NAMES_BYTES || /* the ring's end is in between */
           memmem(table->history_names + begin, at->names_len, name, strlen(name) + 1) != NULL;
}

void history_go(struct history_walk *walk, const struct table *table, uint64_t number)
{
    uint64_t low = oldest_entry(table), high = table->n_history;
    struct history_event passed;

    while (low < high) { /* the first entry that begins behind the number */
        uint64_t middle = low + (high - low) / 2;

        if (entry_at(table, middle)->number <= number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *walk = (struct history_walk){.table = table, .entry = low};
    if (low > oldest_entry(table) && number < history_end(table)) {
        walk->entry--;
        while (entry_at(table, walk->entry)->number + walk->nth < number) {
            (void)history_next(walk, &passed);
        }
    }
}

/* ------------------------------------------------------------------ many at once */

static bool is_of_many(enum history_kind kind)
{
    return kind == HISTORY_MOVE || kind == HISTORY_VIP_ADD || kind == HISTORY_VIP_SET || kind == HISTORY_VIP_DELETE;
}

static bool is_alike(const struct history *a, const struct history *b)
{
    return a->index == b->index && a->kind == b->kind && a->reason == b->reason && a->set == b->set && a->enabled == b->enabled;
}

static void put_byte(struct table *table, int byte)
{
    table->history_names[table->n_history_names++ % HISTORY_NAMES_BYTES] = (char)byte;
}

bool history_join(struct table *table, const struct history *event, const char *subject)
{
    size_t len = strlen(subject);
    struct history *last = &table->history[(table->n_history - 1) % HISTORY_MAX];

    if (table->format < 2 || table->n_history < HISTORY_EACH || !is_of_many(event->kind) || !is_alike(last, event) ||
        last->names_len + len + 3 > HISTORY_NAMES_BYTES / 2 ||
        (last->n_names == 0 && !is_alike(entry_at(table, table->n_history - HISTORY_EACH), event))) {
        return false;
    }
    put_byte(table, event->from + NODE_BIAS);
    put_byte(table, event->to + NODE_BIAS);
    for (size_t i = 0; i <= len; i++) {
        put_byte(table, subject[i]);
    }
    last->n_names++;
    last->names_len += (uint32_t)len + 3;
    table->n_events++;
    return true;
}

static bool is_node(uint8_t byte)
{
    return byte >= NODE_BIAS + SLOT_NONE && byte < NODE_BIAS + NODES_MAX;
}

static bool names_hold(const struct table *table, const struct history *entry)
{
    uint64_t at = entry->names_at, end = at + entry->names_len;
    struct history_event event;

    for (uint32_t i = 0; i < entry->n_names; i++) {
        if (end - at < 4 || !is_node(byte_at(table, at)) || !is_node(byte_at(table, at + 1))) {
            return false;
        }
        at = read_names(table, at, &event);
        if (at > end || byte_at(table, at - 1) != 0) {
            return false;
        }
    }
    return at == end;
}

bool history_judge(struct table *table)
{
    uint64_t n = MIN(table->n_history, HISTORY_MAX);
    uint64_t names = table->n_history_names, number = table->n_events;

    for (uint64_t i = 0; i < n; i++) {
        struct history *entry = &table->history[(table->n_history - 1 - i) % HISTORY_MAX];

        if (entry->names_at > names || names - entry->names_at < entry->names_len || number < 1 + (uint64_t)entry->n_names) {
            return false;
        }
        if (table->n_history_names - entry->names_at <= HISTORY_NAMES_BYTES && !names_hold(table, entry)) {
            return false;
        }
        names = entry->names_at;
        number -= 1 + (uint64_t)entry->n_names;
        entry->number = number;
    }
    return true;
}
