/* Composes a notification for a person who may be woken by it: what happened, the current state of the
 * cluster, and what to do. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/move_cause.h"
#include "api/notify/alert_rules.h"
#include "api/notify/notice_alerts.h"
#include "api/notify/notices.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/status/doctor.h"
#include "api/status/summary.h"
#include "api/request/link_holder.h"
#include "api/vip/served.h"
#include "base/buffer.h"
#include "base/utf8.h"
#include "wire/value.h"

#define ITEM_VIP_NAMES_MAX 8 /* the most VIPs that one line of a notification names */
#define LISTED_OWNERS_MAX 20 /* If more VIPs than this are held, a notification omits their owners. */
#define NOTICE_BODY_SIZE 16384
#define NAMED_DOUBTS_MAX 16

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

/*
 * Returns whether the history entry `entry` and the notification line `item` both describe VIP moves, with
 * the same old owner, new owner and reason.
 */
static bool can_merge_move_into_item(const struct notice_item *item, const struct history *entry)
{
    return entry->kind == HISTORY_MOVE && item->entry->kind == HISTORY_MOVE &&
           item->entry->reason == entry->reason && item->entry->from == entry->from &&
           item->entry->to == entry->to;
}

static void add_event_to_notice(struct notice *notice, const struct notice_event *event)
{
    const struct table *table = notice->view->table;
    struct notice_item *item = notice->items;

    while (item < notice->items + notice->n_items && !can_merge_move_into_item(item, event->entry)) {
        item++;
    }
    if (item == notice->items + NOTICE_ITEMS_MAX) {
        notice->n_more++;
        return;
    }
    if (item == notice->items + notice->n_items) {
        *item = (struct notice_item){
            .entry = &item->event, .event = *event->entry, .severity = event->severity, .over = event->over};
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
    if (item->n == 1) {
        buffer_print(&text, "VIP %s moved from %s to %s: %s", names, from, to, why.message);
        return;
    }

    buffer_print(&text, "%u VIPs moved from %s to %s (%.100s): %.900s", item->n, from, to, why.message,
                 names);
    if (item->n > ITEM_VIP_NAMES_MAX) {
        buffer_print(&text, " and %u more", item->n - ITEM_VIP_NAMES_MAX);
    }
}

static void count_vips_by_state(struct notice *notice)
{
    const struct api_view *view = notice->view;
    uint32_t counts[VIP_STATES_N] = {0};

    for (int slot = 0; slot < view->table->vips_end; slot++) {
        if (!notice_filter_matches_vip(view->table, notice->receiver, slot)) {
            continue;
        }
        counts[notice_get_vip_state(view, slot)]++;
    }
    notice->held = counts[VIP_HELD];
    notice->moving = counts[VIP_MOVING] + counts[VIP_ATTACHING];
    notice->unheld = counts[VIP_UNHELD];
    notice->disabled = counts[VIP_DISABLED];
}

static const struct notice_item *find_outage_item(const struct notice *notice)
{
    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == HISTORY_OUTAGE) {
            return item;
        }
    }
    return NULL;
}

/* Writes a line like "Current owners: web on b, db on c", unless too many VIPs are held. */
static void write_vip_owners(const struct notice *notice, struct buffer *text)
{
    const struct table *table = notice->view->table;
    bool is_first = true;
    char why[API_EXPLANATION_SIZE];

    if (notice->held == 0 || notice->held > LISTED_OWNERS_MAX) {
        return;
    }
    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];

        if (notice_filter_matches_vip(table, notice->receiver, slot) &&
            api_get_vip_state(notice->view, slot, why) == VIP_HELD) {
            buffer_print(text, "%s%s on %s", is_first ? "  Current owners: " : ", ", vip->name,
                         api_get_node_name(table, vip->owner));
            is_first = false;
        }
    }
    if (!is_first) {
        buffer_append(text, "\n");
    }
}

static void write_indented_line_if_not_empty(const char *line, struct buffer *text)
{
    if (line != NULL) {
        buffer_print(text, "    %s\n", line);
    }
}

/* Writes one of the cluster's problems: its cause, the command to run, and its effect. */
static void write_problem(const struct listed_finding *problem, struct buffer *text)
{
    const struct finding *details = &problem->details;

    buffer_print(text, "  ! %s\n", problem->message);
    write_indented_line_if_not_empty(details->command, text);
    write_indented_line_if_not_empty(details->effect, text);
    if (details->command == NULL || details->advice == NULL || !streq(details->advice, details->command)) {
        write_indented_line_if_not_empty(details->advice, text);
    }
}

/* Writes the cluster's current problems, with the same wording as `vipctl status`. */
static void write_current_problems(const struct notice *notice, struct buffer *text)
{
    struct value_arena arena;
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);

    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    const struct listed_finding *problem = api_list_problems(&call, notice->receiver);
    if (problem == NULL) {
        buffer_append(text, "  No problems\n");
    }
    bool has_vip_filter = notice->receiver->vips[0] != '\0' || notice->receiver->groups[0] != '\0' ||
                          notice->receiver->nodes[0] != '\0';
    if (notice->is_about_quorum && !has_vip_filter) {
        const struct summary summary = api_summarise_problems(&call, problem);

        if (summary.text != NULL) {
            buffer_print(text, "  %s\n", summary.text);
        }
    }
    for (; problem != NULL; problem = problem->next) {
        if (!problem->is_duplicate) {
            write_problem(problem, text);
        }
    }
    value_arena_close(&arena);
}

static void write_current_cluster_state(struct notice *notice, struct buffer *text)
{
    buffer_print(text, "\nNow\n");
    if (notice->unheld == 0 && notice->moving == 0 && notice->held > 0) {
        if (notice->held == 1) {
            buffer_append(text, "  The VIP is held\n");
        } else {
            buffer_print(text, "  All %u VIPs are held\n", notice->held);
        }
    } else if (notice->held + notice->moving + notice->unheld > 0) {
        buffer_print(text, "  %u VIP%s held, %u moving, %u not held\n", notice->held, plural(notice->held),
                     notice->moving, notice->unheld);
    }
    write_vip_owners(notice, text);
    write_current_problems(notice, text);
}

static bool has_open_page(const struct notice *notice)
{
    const struct table *table = notice->view->table;

    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (alert->severity == SEVERITY_CRITICAL && alert->ended_ms == 0) {
            return true;
        }
    }
    return false;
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
        buffer_append(text, has_open_page(notice) ? "  The reported outage is over\n"
                                                  : "  Every VIP is held again\n");
    }
}

/* Returns the name of the node whose failure the item reports, or NULL. */
static const char *get_failed_node(const struct notice_item *item)
{
    if (item->alert == NULL) {
        bool is_failure = item->entry->kind == HISTORY_FENCE && item->severity >= SEVERITY_WARNING;
        return is_failure ? item->entry->subject : NULL;
    }
    bool has_failed = streq(item->alert->name, ALERT_NAME_NODE_DOWN) &&
                      problem_cause_from_string(item->alert->cause) != PROBLEM_NODE_STOPPED;
    return has_failed && !item->over ? item->alert->node : NULL;
}

/* Appends `prefix` and "node a failed", "nodes a and b failed" or "3 nodes failed" to `title`. Returns false,
 * and appends nothing, if the notification reports no failed node. */
static bool write_failed_nodes(const struct notice *notice, const char *prefix, struct buffer *title)
{
    const char *names[2] = {"", ""};
    unsigned n_failed = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (get_failed_node(item) != NULL) {
            if (n_failed < LENGTH(names)) {
                names[n_failed] = get_failed_node(item);
            }
            n_failed++;
        }
    }
    if (n_failed == 1) {
        buffer_print(title, "%snode %s failed", prefix, names[0]);
    } else if (n_failed == 2) {
        buffer_print(title, "%snodes %s and %s failed", prefix, names[0], names[1]);
    } else if (n_failed > 2) {
        buffer_print(title, "%s%u nodes failed", prefix, n_failed);
    }
    return n_failed > 0;
}

static uint32_t count_moved_vips(const struct notice *notice)
{
    uint32_t n_moved = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == HISTORY_MOVE) {
            n_moved += item->n;
        }
    }
    return n_moved;
}

/* Appends the most severe item to `title`, and counts the others. The ends of problems are left out. */
static void write_worst_item(const struct notice *notice, struct buffer *title)
{
    const struct notice_item *worst = notice->items;
    unsigned n_items = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->over && item->severity >= SEVERITY_WARNING) {
            continue;
        }
        if (n_items == 0 || item->severity > worst->severity) {
            worst = item;
        }
        n_items++;
    }
    buffer_print(title, "%.150s", worst->text);
    if (n_items > 1) {
        buffer_print(title, ", and %u more", n_items - 1);
    }
}

/* Returns how many VIPs the message announces as held by no node. */
static uint32_t count_announced_down_vips(const struct notice *notice)
{
    uint32_t n_vips = 0;

    if (notice->resolves) {
        return 0;
    }
    for (unsigned i = 0; i < notice->n_alerts; i++) {
        const struct alert *alert = notice->alerts[i];

        if (!streq(alert->name, ALERT_NAME_VIP_DOWN)) {
            continue;
        }
        if (alert->subject_kind == ALERT_SUBJECT_NONE) {
            return notice->unheld + notice->moving; /* This alert stands for many VIPs. */
        }
        n_vips++;
    }
    return n_vips;
}

static void write_title_of_resolution(const struct notice *notice, struct buffer *title)
{
    const struct alert *remaining = notice_find_remaining_alert(notice);

    buffer_print(title, "%s%.100s", remaining == NULL ? "resolved: " : "", notice->items[0].text);
    if (notice->n_alerts > 1) {
        buffer_print(title, ", and %u more", notice->n_alerts - 1);
    }
    if (remaining != NULL) {
        buffer_print(title, "; still open: %s", remaining->summary);
    }
}

/* Appends what has failed, and what has become of the VIPs. Returns false if no node has failed. */
static bool write_failover(const struct notice *notice, struct buffer *title)
{
    uint32_t n_moved = count_moved_vips(notice);

    if (!write_failed_nodes(notice, "", title)) {
        return false;
    }
    if (n_moved > 0) {
        buffer_print(title, "; %u VIP%s moved, %s", n_moved, plural(n_moved),
                     notice->moving + notice->unheld == 0 ? "all are held" : "not all are held yet");
    }
    return true;
}

static void write_title_of_events(struct notice *notice, struct buffer *title)
{
    const struct notice_item *outage = find_outage_item(notice);

    if (outage != NULL) {
        buffer_print(title, "%s", outage->text);
    } else if (notice->over && notice->n_items == 0 && (notice->unheld > 0 || has_open_page(notice))) {
        buffer_append(title, "resolved: the reported outage is over"); /* Other VIPs have their own alerts. */
    } else if (notice->over) {
        buffer_print(title, "resolved: %s",
                     notice->n_items > 0 ? notice->items[notice->n_items - 1].text
                                         : "every VIP is held again");
    } else if (!write_failover(notice, title) && notice->n_items > 0) {
        write_worst_item(notice, title);
    }
}

static void write_notice_title(struct notice *notice)
{
    struct buffer title = {.bytes = notice->title, .size = sizeof notice->title};
    uint32_t n_down = count_announced_down_vips(notice);
    bool has_page = notice->n_alerts > 0 && notice->alerts[0]->severity == SEVERITY_CRITICAL;

    buffer_print(&title, "[%s] ", notice->view->table->cluster);
    if (notice->test) {
        buffer_print(&title, "test of notification %s", notice->receiver->name);
        if (n_down == 0 && notice->n_alerts == 0) {
            return;
        }
        buffer_append(&title, "; "); /* No other message reports these problems before their end. */
    }
    if (notice->resolves) {
        write_title_of_resolution(notice, &title);
    } else if (n_down > 0) {
        buffer_print(&title, "DOWN: %u VIP%s not held by any node", n_down, n_down == 1 ? " is" : "s are");
        write_failed_nodes(notice, "; ", &title);
    } else if (has_page) {
        write_worst_item(notice, &title);
    } else {
        write_title_of_events(notice, &title);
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

static struct notice *allocate_notice(const struct api_view *view, const struct receiver *receiver)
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
    struct notice *notice = allocate_notice(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_add_lost_alerts(notice, alerts, n_alerts);
    count_vips_by_state(notice);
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

/* A member that holds a VIP reports its faults itself, or its leader does. */
static bool is_held_by_other_member(const struct api_view *view, int slot,
                                    const struct answered_owners *answered)
{
    const struct vip *vip = &view->table->vips[slot];
    uint64_t owners = vip->settings.stateless ? answered->of_stateless : answered->of_exclusive;

    return api_get_link_holder(view, slot) == SLOT_NONE && vip->owner != SLOT_NONE &&
           has_bit(owners, vip->owner);
}

bool notice_find_vips_in_doubt(const struct api_view *view, const struct answered_owners *answered,
                               uint64_t ret[VIPS_MAX / 64])
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    struct served_scan scan;
    bool has_any = false;

    memset(ret, 0, VIPS_MAX / 8);
    api_begin_served_scan(&call, &scan);
    FOR_VIPS(slot, vip, view->table) {
        if (!vip->settings.enabled || is_held_by_other_member(view, slot, answered)) {
            continue;
        }
        if (api_judge_served(&call, &scan, slot).state != SERVED_YES) {
            bitset_assign(ret, slot, true);
            has_any = true;
        }
    }
    return has_any;
}

static void name_doubted_vips(struct notice *notice, const uint64_t *doubted)
{
    const struct table *table = notice->view->table;
    struct buffer names = buffer_from_array(notice->doubted_vips, sizeof notice->doubted_vips);
    unsigned n_vips = 0;

    FOR_VIPS(slot, vip, table) {
        if (!bitset_test(doubted, slot) || !notice_filter_matches_vip(table, notice->receiver, slot)) {
            continue;
        }
        if (n_vips < NAMED_DOUBTS_MAX) {
            buffer_append(buffer_append_separator(&names, ", "), vip->name);
        }
        n_vips++;
    }
    if (n_vips > NAMED_DOUBTS_MAX) {
        buffer_print(&names, ", and %u more", n_vips - NAMED_DOUBTS_MAX);
    }
    if (n_vips > 0) {
        buffer_print(&notice->text, "  %s may be down: %s\n", n_vips == 1 ? "This VIP" : "These VIPs",
                     notice->doubted_vips);
    }
}

struct notice *notice_compose_quorum_message(const struct api_view *view, const struct receiver *receiver,
                                             const struct quorum_message *message)
{
    const char *cluster = view->table->cluster;
    const char *node = view->daemon->node;
    struct notice *notice = allocate_notice(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    count_vips_by_state(notice);
    notice->is_about_quorum = true;
    notice->quorum_lost_ms = message->since_ms;
    notice->severity = message->severity;
    notice->over = message->is_over;
    notice->has_warned = message->has_warned;
    TEXT_PRINT(notice->incident, "%.40s-%.40s-quorum-%ju", cluster, receiver->name, view->daemon->id);
    TEXT_PRINT(notice->id, "%.110s-%jd-%d%s", notice->incident, message->since_ms, message->is_over,
               message->severity == SEVERITY_WARNING ? "-warning" : "");
    if (message->n_updates > 0) {
        size_t len = strlen(notice->id);

        snprintf(notice->id + len, sizeof notice->id - len, "-%u", message->n_updates);
    }
    if (message->n_recoveries > 0) {
        size_t len = strlen(notice->id);

        snprintf(notice->id + len, sizeof notice->id - len, "-again-%u", message->n_recoveries);
    }
    buffer_print(&notice->text, "What happened\n  %s  node %s lost its quorum\n\nNow\n",
                 CLOCK_TEXT(message->since_ms, "%T"), node);
    if (message->has_left) {
        TEXT_PRINT(notice->title, "[%s] resolved: node %s has left the cluster", cluster, node);
        buffer_append(&notice->text, "  The cluster has gone on without this node\n");
    } else if (message->is_over && message->lacks_quorum) {
        TEXT_PRINT(notice->title, "[%s] resolved: all VIPs are served again, but node %s still has no quorum",
                   cluster, node);
        write_current_problems(notice, &notice->text);
    } else if (message->is_over) {
        TEXT_PRINT(notice->title, "[%s] resolved: node %s has a quorum again", cluster, node);
        buffer_append(&notice->text, "  The node has a quorum\n");
    } else if (message->severity == SEVERITY_WARNING) {
        TEXT_PRINT(notice->title, "[%s] node %s has no quorum, but all VIPs are served", cluster, node);
        write_current_problems(notice, &notice->text);
    } else {
        TEXT_PRINT(notice->title, "[%s] node %s has no quorum: VIPs may be down", cluster, node);
        name_doubted_vips(notice, message->doubted_vips);
        write_current_problems(notice, &notice->text);
    }
    buffer_print(&notice->text, "\nFor details, run vipctl status on %s\n", node);
    return notice;
}

struct notice *notice_compose_repetition(const struct api_view *view, const struct receiver *receiver)
{
    struct notice *notice = allocate_notice(view, receiver);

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
        count_vips_by_state(notice);
        write_current_cluster_state(notice, &notice->text);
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
    notice_check_if_message_is_due(view, &table->receivers[slot], table->n_history, &due);
    return (struct delivery_item){
        .what = due.any || backlog.has_new || backlog.has_ended ? DELIVERY_BEGINS : DELIVERY_SKIPS,
        .end = table->n_history,
        .resolves = backlog.has_ended && !backlog.has_new && !due.needs_attention,
    };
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
    struct notice *notice = allocate_notice(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_collect_alerts(notice);
    collect_notice_items(notice);
    describe_notice_items(notice);
    count_vips_by_state(notice);
    set_notice_severity_and_flags(notice);
    write_incident_of_past_outage(notice);
    write_event_list(notice, &notice->text);
    write_current_cluster_state(notice, &notice->text);
    buffer_print(
        &notice->text,
        "\nFor details, run vipctl status on any node, for example on %s\nCluster %s, %s; sent by %s to %s\n",
        view->daemon->node, view->table->cluster, CLOCK_TEXT(view->wall_ms, "%F %T %Z"), view->daemon->node,
        receiver->name);
    write_notice_title(notice);
    utf8_replace_controls(notice->title, ' '); /* The title may have been truncated within a character. */
    return notice;
}
