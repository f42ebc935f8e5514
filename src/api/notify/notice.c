/* Composes a notification for a person who may be woken by it: what happened, the current state of the
 * cluster, and what to do. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/move_cause.h"
#include "api/notify/notice_alerts.h"
#include "api/notify/notice_parts.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "base/buffer.h"
#include "base/utf8.h"

#define ITEM_VIP_NAMES_MAX 8 /* the most VIPs that one line of a notification names */
#define NOTICE_BODY_SIZE 16384

/* Appends a VIP to the list in item->text, as "web (10.1.0.50)". A VIP whose name is its address appears
 * once. */
static void append_vip_name(const struct table *table, struct notice_item *item, const char *name)
{
    struct buffer names = {.bytes = item->text, .size = sizeof item->text, .used = strlen(item->text)};
    int slot = table_vip_by_name(table, name);
    const char *address = slot != SLOT_NONE ? ADDR_TEXT(&table->vips[slot].address.addr) : name;

    buffer_print(&names, "%s%s", names.used > 0 ? ", " : "", name);
    if (!streq(address, name)) {
        buffer_print(&names, " (%s)", address);
    }
}

/* Returns whether the line `item` has the moves of the same group as `event`, to the same new owner. */
static bool can_merge_move_into_item(const struct notice_item *item, const struct notice_event *event,
                                     struct event_group group)
{
    return event->entry->kind == HISTORY_MOVE && item->entry->kind == HISTORY_MOVE &&
           event_group_equal(item->group, group) && item->entry->to == event->entry->to;
}

static void add_event_to_notice(struct notice *notice, const struct notice_event *event)
{
    const struct table *table = notice->view->table;
    const struct event_group group = event_group_find(table, event->number, event->entry->from);
    struct notice_item *item = notice->items;

    while (item < notice->items + notice->n_items && !can_merge_move_into_item(item, event, group)) {
        item++;
    }
    if (item == notice->items + NOTICE_ITEMS_MAX) {
        notice->n_more++;
        return;
    }
    if (item == notice->items + notice->n_items) {
        *item = (struct notice_item){
            .entry = &item->event, .event = *event->entry, .severity = event->severity, .over = event->over};
        item->group = group;
        item->backend = history_has_backend(event->entry->kind)
                            ? table_history_was(table, event->number % HISTORY_MAX)
                            : "";
        notice->n_items++;
    }
    item->n++;
    if (event->entry->kind == HISTORY_MOVE && item->n <= ITEM_VIP_NAMES_MAX) {
        append_vip_name(table, item, event->entry->subject);
    }
}

/* Replaces the list of VIP names in item->text by the complete description of the item's moves. */
static void describe_move_item(const struct table *table, struct notice_item *item)
{
    const struct history *entry = item->entry;
    const char *from = api_get_node_name_at_index(table, entry->from, entry->index);
    const char *to = api_get_node_name_at_index(table, entry->to, entry->index);
    char names[sizeof item->text];
    struct move_explanation why = api_explain_move(table, entry);

    memcpy(names, item->text, sizeof names);
    struct buffer text = buffer_from_array(item->text, sizeof item->text);
    char change[2 * NAME_SIZE + sizeof "moved from  to "];
    if (entry->to == SLOT_NONE) {
        TEXT_PRINT(change, "left %s", from);
    } else if (entry->from == SLOT_NONE) {
        TEXT_PRINT(change, "went to %s", to);
    } else {
        TEXT_PRINT(change, "moved from %s to %s", from, to);
    }
    if (item->n == 1) {
        buffer_print(&text, "VIP %s %s: %s", names, change, why.message);
        return;
    }

    buffer_print(&text, "%u VIPs %s (%.100s): %.900s", item->n, change, why.message, names);
    if (item->n > ITEM_VIP_NAMES_MAX) {
        buffer_print(&text, " and %u more", item->n - ITEM_VIP_NAMES_MAX);
    }
}

static void write_event_list(const struct notice *notice, struct buffer *text)
{
    buffer_print(text, "What happened\n");
    FOR_FIRST(item, notice->items, notice->n_items) {
        buffer_print(text, "  %s  %s\n", CLOCK_TEXT(item->entry->at_ms, "%T"), item->text);
    }
    if (notice->n_more > 0) {
        buffer_print(text, "  ... and %u more: vipctl history\n", notice->n_more);
    }
    if (notice->receiver->told < notice_get_first_unsent_entry(notice->view->table, notice->receiver)) {
        buffer_print(text, "  ... and earlier events that are no longer in the history\n");
    }
    if (notice->n_items > 0) {
        return;
    }
    if (notice->unheld > 0) {
        buffer_append(text, "  Some VIPs are not held by any node\n");
    } else {
        buffer_append(text, notice_has_open_page(notice) ? "  The reported outage is over\n"
                                                         : "  Every VIP is held again\n");
    }
}

bool notice_item_is_ended_by(const struct notice_item *item, const struct notice_item *end)
{
    const char *alert = EVENT_KINDS[item->entry->kind].alert;
    const char *ended_alert = EVENT_KINDS[end->entry->kind].alert;

    if (!end->over || end->entry->to != item->entry->to) {
        return false;
    }
    if (item->entry->to != SLOT_NONE) {
        return true;
    }
    return alert != NULL && ended_alert != NULL && streq(alert, ended_alert) &&
           streq(item->entry->subject, end->entry->subject) && streq(item->backend, end->backend);
}

/*
 * Returns whether the notification's item at `index`, or a later item about the same node, reports the end
 * of a problem.
 */
static bool is_item_problem_resolved(const struct notice *notice, unsigned index)
{
    for (unsigned i = index; i < notice->n_items; i++) {
        if (notice_item_is_ended_by(&notice->items[index], &notice->items[i])) {
            return true;
        }
    }
    return false;
}

/*
 * Sets the notification's members `severity`, `test`, `missed` and `over` from its items. A notification
 * counts as resolved (`over`) if every problem that it warns of has ended.
 */
static void set_notice_severity_and_flags(struct notice *notice)
{
    bool has_recovery = false;
    bool all_resolved = true;

    notice->severity = notice->receiver->unheld > 0 ? SEVERITY_CRITICAL : SEVERITY_INFO;
    for (unsigned i = 0; i < notice->n_items; i++) {
        const struct notice_item *item = &notice->items[i];

        notice->severity = MAX(item->severity, notice->severity);
        if (item->severity == SEVERITY_CRITICAL) {
            notice->missed = MAX(item->entry->missed, notice->missed);
        }
        if (item->entry->kind == HISTORY_NOTIFY_TEST) {
            notice->test = true;
        }
        if (item->severity < SEVERITY_WARNING) {
            continue;
        }
        if (item->over) {
            has_recovery = true;
        }
        if (!is_item_problem_resolved(notice, i)) {
            all_resolved = false;
        }
    }
    if (notice->n_alerts > 0) {
        notice->missed = 0; /* The message is the incident of its alerts, and is resolved with them. */
    }
    if (notice->n_alerts > 0) {
        notice->over = notice->resolves && notice_find_remaining_alert(notice) == NULL;
        return;
    }
    notice->over = all_resolved && (has_recovery || notice->n_items == 0);
}

static void collect_notice_items(struct notice *notice)
{
    const struct table *table = notice->view->table;
    struct notice_event event;
    struct notice_walk walk;

    notice_start_event_iterator(&walk, table, notice->receiver,
                                notice_get_first_unsent_entry(table, notice->receiver),
                                notice->receiver->end);
    while (notice_get_next_event(&walk, &event)) {
        if (notice_filter_matches_event(table, notice->receiver, &event)) {
            add_event_to_notice(notice, &event);
        }
    }
}

static void describe_notice_items(struct notice *notice)
{
    const struct table *table = notice->view->table;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->alert != NULL) {
            continue;
        }
        if (item->entry->kind == HISTORY_MOVE) {
            describe_move_item(table, item);
        } else {
            api_describe_event(table, item->entry, item->backend, item->severity == SEVERITY_INFO,
                               item->text);
        }
        /*
         * The text may include a document's name, which can contain any bytes. The subject of a mail must
         * stay on one line, so control characters are replaced.
         */
        utf8_replace_controls(item->text, ' ');
    }
}

struct notice *notice_allocate(const struct api_view *view, const struct receiver *receiver)
{
    struct notice *notice = calloc(1, sizeof *notice + NOTICE_BODY_SIZE);

    if (notice == NULL) {
        return NULL;
    }
    notice->view = view;
    notice->receiver = receiver;
    notice->text = (struct buffer){.bytes = (char *)(notice + 1), .size = NOTICE_BODY_SIZE};
    TEXT_PRINT(notice->id, "%s-%08jx-%s-%ju-%ju", view->table->cluster, view->table->cluster_id & 0xffffffff,
               receiver->name, receiver->told, receiver->end);
    if (receiver->told == receiver->end) {
        size_t len = strlen(notice->id); /* Several messages in a row may have no events. */

        snprintf(notice->id + len, sizeof notice->id - len, "-%ju", receiver_get_message_number(receiver));
    }
    return notice;
}

struct notice *notice_compose_lost_resolution(const struct api_view *view, const struct receiver *receiver,
                                              const struct alert *const *alerts, unsigned n_alerts)
{
    struct notice *notice = notice_allocate(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_add_lost_alerts(notice, alerts, n_alerts);
    notice_count_vips_by_state(notice);
    notice->severity = alerts[0]->severity;
    notice->over = true;
    TEXT_PRINT(notice->id, "%.130s-lost-%ju", notice->incident, view->daemon->id);
    TEXT_PRINT(notice->title, "[%.60s] resolved: %.180s", view->table->cluster, notice->items[0].text);
    buffer_print(&notice->text, "Another node has taken over from %s, whose alerts no longer apply:\n",
                 view->daemon->node);
    FOR_FIRST(item, notice->items, notice->n_items) {
        buffer_print(&notice->text, "  %s\n", item->alert->summary);
    }
    return notice;
}

struct notice *notice_compose_repetition(const struct api_view *view, const struct receiver *receiver)
{
    struct notice *notice = notice_allocate(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_collect_open_alerts(notice);
    if (notice->n_items == 0 && notice->n_alerts == 0 && notice->cleared_nodes == 0 &&
        notice->n_quorum_nodes == 0) {
        free(notice);
        return NULL;
    }
    if (notice->n_alerts > 0 && notice->alerts[0]->severity == SEVERITY_CRITICAL) {
        notice_count_vips_by_state(notice);
        notice_write_cluster_state(notice, &notice->text);
    }
    return notice;
}

struct delivery_item notice_plan_message(const struct api_view *view, int slot)
{
    const struct table *table = view->table;
    const struct alert_backlog backlog = alerts_get_backlog(&table->alerts, slot);
    struct notice_due due;

    if (receiver_awaits_lone_resolution(table, &table->receivers[slot])) {
        return (struct delivery_item){.what = DELIVERY_BEGINS, .end = table->receivers[slot].told};
    }
    notice_check_if_message_is_due(table, &table->receivers[slot], table->n_history, &due);
    bool has_news = due.any || backlog.has_new || backlog.has_ended;
    bool is_resend = backlog.has_missed && table->receivers[slot].told == table->n_history;
    return (struct delivery_item){
        .what = has_news || is_resend ? DELIVERY_BEGINS : DELIVERY_SKIPS,
        .end = table->n_history,
        .resolves = backlog.has_ended && !backlog.has_new && !due.needs_attention,
    };
}

static bool is_resend_pending(const struct table *table, int slot)
{
    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (has_bit(alert->resending | (alert->missed & alert->resolving), slot)) {
            return true;
        }
    }
    return false;
}

bool notice_gives_way(const struct table *table, int slot, bool is_hopeless, uint64_t *n_events_seen)
{
    bool is_resend = is_resend_pending(table, slot);

    if (!is_hopeless && !is_resend) {
        return false;
    }
    const struct alert_backlog backlog = alerts_get_backlog(&table->alerts, slot);
    struct receiver afterwards = table->receivers[slot];
    struct notice_due due;

    afterwards.told = MAX(afterwards.end, *n_events_seen);
    afterwards.unheld = 0;
    notice_check_if_message_is_due(table, &afterwards, table->n_history, &due);
    if (!due.any) {
        *n_events_seen = table->n_history;
    }
    return due.any || backlog.has_new || backlog.has_ended || (backlog.has_missed && !is_resend);
}

/* A past outage has no alert, but its page and the next message, which resolves it, are an incident too. */
static void write_incident_of_past_outage(struct notice *notice)
{
    const struct table *table = notice->view->table;
    bool is_page = notice->missed > 0;
    bool is_resolution = notice->over && notice->receiver->unheld > 0;

    if (notice->n_alerts > 0 || !(is_page || is_resolution)) {
        return;
    }
    uint64_t page_number = receiver_get_message_number(notice->receiver) - (is_page ? 0 : 1);
    TEXT_PRINT(notice->incident, "%.40s-%08jx-%ju-%ju-outage", table->cluster, table->cluster_id & 0xffffffff,
               notice->receiver->created, page_number);
}

struct notice *notice_compose_message(const struct api_view *view, const struct receiver *receiver)
{
    struct notice *notice = notice_allocate(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_collect_alerts(notice);
    collect_notice_items(notice);
    describe_notice_items(notice);
    notice_count_vips_by_state(notice);
    set_notice_severity_and_flags(notice);
    write_incident_of_past_outage(notice);
    write_event_list(notice, &notice->text);
    notice_write_cluster_state(notice, &notice->text);
    buffer_print(
        &notice->text,
        "\nFor details, run vipctl status on any node, for example on %s\nCluster %s, %s; sent by %s to %s\n",
        view->daemon->node, view->table->cluster, CLOCK_TEXT(view->wall_ms, "%F %T %Z"), view->daemon->node,
        receiver->name);
    notice_write_title(notice);
    utf8_replace_controls(notice->title, ' '); /* The title may have been truncated within a character. */
    return notice;
}
