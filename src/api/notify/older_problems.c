/* Finds the problems that a receiver has been notified of, and that have not ended, in a cluster whose data
 * format cannot store alerts. */

#include <string.h>

#include "api/events/event.h"
#include "api/notify/notices.h"
#include "table/service_text.h"

static bool is_vip_problem_possible(const struct table *table, const struct history *entry)
{
    int slot = table_vip_by_name(table, entry->subject);

    if (slot == SLOT_NONE || !vip_is_there(&table->vips[slot]) || !table->vips[slot].settings.enabled) {
        return false;
    }
    return (EVENT_KINDS[entry->kind].flags & EVENT_ON_NODE) == 0 || table->vips[slot].owner == entry->to;
}

static bool is_service_problem_possible(const struct table *table, const struct notice_item *item)
{
    int slot = table_service_by_name(table, item->event.subject);
    struct endpoint at;

    if (slot == SLOT_NONE) {
        return false;
    }
    if (!service_parse_endpoint(item->backend, &at)) {
        return true; /* The problem is not about one backend. */
    }
    const struct service *service = &table->services[slot];
    int backend = service_find_backend(service, &at);
    return backend >= 0 && service->backends[backend].added <= item->event.index;
}

/* Returns false if a problem has ended without an event, for example because its node was removed. */
static bool is_problem_possible(const struct table *table, const struct notice_item *item)
{
    const struct history *entry = &item->event;
    unsigned flags = EVENT_KINDS[entry->kind].flags;

    if (entry->to >= 0 && (!table->nodes[entry->to].used || table->nodes[entry->to].added > entry->index)) {
        return false;
    }
    if ((flags & EVENT_OF_VIP) != 0) {
        return is_vip_problem_possible(table, entry);
    }
    if ((flags & EVENT_OF_SERVICE) != 0) {
        return is_service_problem_possible(table, item);
    }
    if (entry->kind == HISTORY_CHECK_FAILS) {
        int slot = table_check_by_name(table, entry->subject);

        return slot != SLOT_NONE && entry->to >= 0 && has_bit(table->checks[slot].failing, entry->to);
    }
    return true;
}

/* Returns the alerts' label for the kind of object that an event deletes, or NULL if it deletes none. */
static const char *get_deleted_label(enum history_kind kind)
{
    static const char *const LABELS[HISTORY_KINDS_N] = {
        [HISTORY_VIP_DELETE] = "vip",
        [HISTORY_CHECK_DELETE] = "check",
        [HISTORY_SERVICE_DELETE] = "service",
    };

    return LABELS[kind];
}

/* Returns whether the event `later` ends the problem `open`, begins it anew, or deletes its object. */
static bool is_superseded(const struct notice_item *open, const struct notice_item *later)
{
    const struct event_kind *kind = &EVENT_KINDS[open->event.kind];
    const char *deleted = get_deleted_label(later->event.kind);

    if (!streq(open->event.subject, later->event.subject)) {
        return false;
    }
    if (deleted != NULL) {
        return kind->label != NULL && streq(kind->label, deleted);
    }
    /* A VIP's problem may end on another node than the one where it began. */
    if (open->event.to != later->event.to && (kind->flags & EVENT_OF_VIP) == 0) {
        return false;
    }
    return streq(kind->alert, EVENT_KINDS[later->event.kind].alert) && streq(open->backend, later->backend);
}

static void remove_superseded_items(struct notice *notice, const struct notice_item *later)
{
    for (unsigned i = notice->n_items; i > 0; i--) {
        if (is_superseded(&notice->items[i - 1], later)) {
            notice->n_items--;
            notice->items[i - 1] = notice->items[notice->n_items];
        }
    }
}

/* Applies the events of the history entry `number`, which begin or end a problem, to the notice's items. */
static void replay_problem_entry(struct notice *notice, uint64_t number)
{
    const struct table *table = notice->view->table;
    struct notice_event event;
    struct notice_walk walk;

    notice_start_event_iterator(&walk, table, notice->receiver, number, number + 1);
    while (notice_get_next_event(&walk, &event) && event.number == number) {
        struct notice_item item = {.event = *event.entry, .backend = "", .severity = event.severity, .n = 1};
        bool begins = (EVENT_KINDS[event.entry->kind].flags & EVENT_BEGINS_PROBLEM) != 0;

        if (history_has_backend(event.entry->kind)) {
            item.backend = table_history_was(table, number % HISTORY_MAX);
        }
        remove_superseded_items(notice, &item);
        if (begins && notice->n_items < NOTICE_ITEMS_MAX && is_problem_possible(table, &item) &&
            notice_filter_matches_event(table, notice->receiver, &event)) {
            notice->items[notice->n_items++] = item;
        }
    }
}

void notice_collect_open_problems(struct notice *notice)
{
    const struct table *table = notice->view->table;
    struct history_iterator oldest;

    history_seek_event(&oldest, table, 0);
    for (uint64_t number = oldest.entry; number < notice->receiver->told; number++) {
        const struct history *entry = history_get_entry(table, number);
        const struct event_kind *kind = &EVENT_KINDS[entry->kind];

        if (get_deleted_label(entry->kind) != NULL) {
            remove_superseded_items(notice, &(struct notice_item){.event = *entry, .backend = ""});
        } else if (kind->alert != NULL && (kind->flags & (EVENT_BEGINS_PROBLEM | EVENT_ENDS_PROBLEM)) != 0) {
            replay_problem_entry(notice, number);
        }
    }
    FOR_FIRST(item, notice->items, notice->n_items) {
        item->entry = &item->event;
    }
}
