/* The message of a notification, for somebody who is woken by it: what happened, how it is now, what to do. */

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/notices.h"
#include "api/problems/doctor.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "base/buffer.h"
#include "base/utf8.h"
#include "wire/value.h"

#define NAMES_SHOWN 8   /* VIPs of one item */
#define TEXT_BYTES 16384

/* ------------------------------------------------------------------ items */

/* "web (10.1.0.50)"; one that has no other name than its address is that alone. */
static void add_vip(const struct table *table, struct notice_item *item, const char *name)
{
    struct buffer names = {.bytes = item->text, .size = sizeof item->text, .used = strlen(item->text)};
    int slot = table_vip_by_name(table, name);
    const char *address = slot != SLOT_NONE ? ADDR_TEXT(&table->vips[slot].address.addr) : name;

    buffer_print(&names, !streq(address, name) ? "%s%s (%s)" : "%s%s", names.used > 0 ? ", " : "", name, address);
}

static bool goes_with(const struct notice_item *item, const struct history *entry)
{
    return entry->kind == HISTORY_MOVE && item->entry->kind == HISTORY_MOVE && item->entry->reason == entry->reason &&
           item->entry->from == entry->from && item->entry->to == entry->to;
}

static void add_event(struct notice *notice, const struct notice_event *event)
{
    const struct table *table = notice->view->table;
    struct notice_item *item = notice->items;

    while (item < notice->items + notice->n_items && !goes_with(item, event->entry)) {
        item++;
    }
    if (item == notice->items + NOTICE_ITEMS_MAX) {
        notice->n_more++;
        return;
    }
    if (item == notice->items + notice->n_items) {
        *item = (struct notice_item){.entry = &item->event, .event = *event->entry, .severity = event->severity, .over = event->over};
        notice->n_items++;
    }
    item->n++;
    if (event->entry->kind == HISTORY_MOVE && item->n <= NAMES_SHOWN) {
        add_vip(table, item, event->entry->subject);
    }
}

/* item->text has the names. */
static void say_move(const struct table *table, struct notice_item *item)
{
    const struct history *entry = item->entry;
    const char *from = api_get_node_name_at_index(table, entry->from, entry->index), *to = api_get_node_name_at_index(table, entry->to, entry->index);
    char names[sizeof item->text], why[API_MOVE_REASON_SIZE];
    const char *because = api_describe_move_reason(table, entry->reason, entry->from, entry->subject, entry->index, why);

    memcpy(names, item->text, sizeof names);
    struct buffer text = buffer_of(item->text, sizeof item->text);
    if (item->n == 1) {
        buffer_print(&text, "VIP %s moved from %s to %s: %s", names, from, to, because);
    } else {
        buffer_print(&text, item->n > NAMES_SHOWN ? "%u VIPs moved from %s to %s (%.100s): %.900s and %u more" : "%u VIPs moved from %s to %s (%.100s): %.900s",
                     item->n, from, to, because, names, item->n - NAMES_SHOWN);
    }
}

/* ------------------------------------------------------------------ how it is now */

static void count_vips(struct notice *notice)
{
    const struct api_view *view = notice->view;
    uint32_t counts[VIP_STATES_N] = {0};
    char why[192];

    for (int slot = 0; slot < view->table->vips_end; slot++) {
        if (!notice_filter_matches_vip(view->table, notice->receiver, slot)) {
            continue;
        }
        enum vip_state state = api_get_vip_state(view, slot, why);
        counts[state]++;
    }
    notice->held = counts[VIP_HELD];
    notice->moving = counts[VIP_MOVING] + counts[VIP_ATTACHING];
    notice->unheld = counts[VIP_UNHELD];
    notice->disabled = counts[VIP_DISABLED];
}

static const struct notice_item *item_of(const struct notice *notice, enum history_kind kind, enum severity least)
{
    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == kind && item->severity >= least) {
            return item;
        }
    }
    return NULL;
}

/* "held: web on b, db on c", as long as there are few. */
static void put_places(const struct notice *notice, struct buffer *text)
{
    const struct table *table = notice->view->table;
    unsigned n = 0;
    char why[192];

    for (int slot = 0; slot < table->vips_end && notice->held > 0 && notice->held <= 20; slot++) {
        if (notice_filter_matches_vip(table, notice->receiver, slot) && api_get_vip_state(notice->view, slot, why) == VIP_HELD) {
            buffer_print(text, "%s%s on %s", n++ == 0 ? "  Where they are: " : ", ", table->vips[slot].name, api_get_node_name(table, table->vips[slot].owner));
        }
    }
    buffer_print(text, "%s", n > 0 ? "\n" : "");
}

/* A problem of the cluster's list: cause, effect, what to type. */
static void put_problem(const struct value *row, struct buffer *text)
{
    static const char *const more[] = {"effect", "command", "advice"};
    const char *command = value_get_string(row, "command", "");

    buffer_print(text, "  ! %s\n", value_get_string(row, "text", ""));
    for (size_t i = 0; i < LENGTH(more); i++) {
        const char *line = value_as_string(value_get(row, more[i]), "");
        if (line[0] != '\0' && (i != 2 || !streq(line, command))) {
            buffer_print(text, "    %s\n", line);
        }
    }
}

/* What is wrong, as `vipctl status` says it. */
static void put_problems(const struct notice *notice, struct buffer *text)
{
    struct value_arena arena;
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);

    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    const struct value *row = value_first(api_list_problems(&call, notice->receiver));
    buffer_print(text, "%s", row == NULL ? "  Nothing is wrong\n" : "");
    for (; row != NULL; row = row->next) {
        put_problem(row, text);
    }
    value_arena_close(&arena);
}

static void put_now(struct notice *notice, struct buffer *text)
{
    buffer_print(text, "\nNow\n");
    if (notice->unheld == 0 && notice->moving == 0 && notice->held > 0) {
        buffer_print(text, notice->held == 1 ? "  Its VIP is held\n" : "  All %u VIPs are held\n", notice->held);
    } else if (notice->held + notice->moving + notice->unheld > 0) {
        buffer_print(text, "  %u VIP%s held, %u moving, %u held by nobody\n", notice->held, plural(notice->held), notice->moving, notice->unheld);
    }
    put_places(notice, text);
    put_problems(notice, text);
}

/* ------------------------------------------------------------------ the whole */

static void put_what(const struct notice *notice, struct buffer *text)
{
    buffer_print(text, "What happened\n");
    FOR_FIRST(item, notice->items, notice->n_items) {
        buffer_print(text, "  %s  %s\n", CLOCK_TEXT(item->entry->at_ms, "%T"), item->text);
    }
    if (notice->n_more > 0) {
        buffer_print(text, "  ... and %u more events: vipctl history\n", notice->n_more);
    }
    if (notice->receiver->told < notice_first(notice->view->table, notice->receiver)) {
        buffer_print(text, "  ... and what was before, which the history no longer has\n");
    }
    if (notice->n_items == 0) {
        buffer_print(text, notice->unheld > 0 ? "  VIPs are held by nobody\n" : "  Every VIP is held again\n");
    }
}

/* "node a failed", "nodes a and b failed", "3 nodes failed", behind `before`; false: none did. */
static bool put_failed(const struct notice *notice, const char *before, struct buffer *title)
{
    const char *names[2] = {"", ""};
    unsigned n = 0;

    for (const struct notice_item *item = notice->items; item < notice->items + notice->n_items; item++) {
        if (item->entry->kind == HISTORY_FENCE && item->severity >= SEVERITY_WARNING) {
            names[n++ % 2] = item->entry->subject;
        }
    }
    if (n > 2) {
        buffer_print(title, "%s%u nodes failed", before, n);
    } else if (n > 0) {
        buffer_print(title, n == 1 ? "%snode %s failed" : "%snodes %s and %s failed", before, names[0], names[1]);
    }
    return n > 0;
}

static uint32_t moved(const struct notice *notice)
{
    uint32_t n = 0;

    FOR_FIRST(item, notice->items, notice->n_items) {
        n += item->entry->kind == HISTORY_MOVE ? item->n : 0;
    }
    return n;
}

static void write_title(struct notice *notice)
{
    const struct notice_item *outage = item_of(notice, HISTORY_OUTAGE, SEVERITY_INFO);
    struct buffer title = {.bytes = notice->title, .size = sizeof notice->title};
    uint32_t n = moved(notice);

    buffer_print(&title, "[%s] ", notice->view->table->cluster);
    if (notice->test) {
        buffer_print(&title, "test of notification %s", notice->receiver->name);
        return;
    }
    if (notice->unheld > 0) {
        buffer_print(&title, "DOWN: %u VIP%s held by nobody", notice->unheld, notice->unheld == 1 ? " is" : "s are");
        put_failed(notice, "; ", &title);
    } else if (outage != NULL) {
        buffer_print(&title, "%s", outage->text);
    } else if (notice->over) {
        buffer_print(&title, "resolved: %s", notice->n_items > 0 ? notice->items[notice->n_items - 1].text : "every VIP is held again");
    } else if (put_failed(notice, "", &title)) {
        if (n > 0) {
            buffer_print(&title, "; %u VIP%s moved, %s", n, plural(n), notice->moving == 0 ? "all are held" : "not all are held yet");
        }
    } else if (notice->n_items > 0) {
        const struct notice_item *worst = notice->items;
        for (unsigned i = 1; i < notice->n_items; i++) {
            worst = notice->items[i].severity > worst->severity ? &notice->items[i] : worst;
        }
        buffer_print(&title, "%.150s", worst->text);
        if (notice->n_items > 1) {
            buffer_print(&title, ", and %u more", notice->n_items - 1);
        }
    }
}

/* It is over when all that failed has ended: the last word on each counts, and events come in their order. */
static void judge(struct notice *notice)
{
    bool any = false;

    notice->over = notice->unheld == 0;
    notice->severity = notice->unheld > 0 || notice->receiver->unheld > 0 ? SEVERITY_CRITICAL : SEVERITY_INFO;
    for (unsigned i = 0; i < notice->n_items; i++) {
        const struct notice_item *item = &notice->items[i];
        notice->severity = MAX(item->severity, notice->severity);
        notice->test |= item->entry->kind == HISTORY_NOTIFY_TEST;
        notice->missed = MAX(item->entry->missed, notice->missed);
        if (item->severity >= SEVERITY_WARNING) {
            any = any || item->over;
            bool ended = item->over;
            for (unsigned k = i + 1; k < notice->n_items && !ended; k++) {
                ended = notice->items[k].over && notice->items[k].entry->to == item->entry->to;
            }
            notice->over &= ended;
        }
    }
    notice->over &= any || notice->n_items == 0;
}

static void collect(struct notice *notice)
{
    const struct table *table = notice->view->table;
    struct notice_event event;
    struct notice_walk walk;

    notice_start_walk(&walk, table, notice_first(table, notice->receiver), notice->receiver->end);
    while (notice_get_next_event(&walk, &event)) {
        if (notice_wants(table, notice->receiver, &event)) {
            add_event(notice, &event);
        }
    }
    FOR_FIRST(item, notice->items, notice->n_items) {
        if (item->entry->kind == HISTORY_MOVE) {
            say_move(table, item);
        } else {
            api_describe_event(table, item->entry, "", item->severity == SEVERITY_INFO, item->text);
        }
        utf8_clean(item->text, ' '); /* the name of a document may have anything in it, and a mail's subject is one line */
    }
}

struct notice *notice_make(const struct api_view *view, const struct receiver *receiver)
{
    struct notice *notice = calloc(1, sizeof *notice + TEXT_BYTES);

    if (notice == NULL) {
        return NULL;
    }
    notice->view = view;
    notice->receiver = receiver;
    notice->text = (struct buffer){.bytes = (char *)(notice + 1), .size = TEXT_BYTES};
    TEXT_PRINT(notice->id, "%s-%08jx-%s-%ju-%ju", view->table->cluster, view->table->cluster_id & 0xffffffff,
             receiver->name, receiver->told, receiver->end);
    collect(notice);
    count_vips(notice);
    judge(notice);
    put_what(notice, &notice->text);
    put_now(notice, &notice->text);
    buffer_print(&notice->text, "\nMore: vipctl status, on any node, like %s\nCluster %s, %s; sent by %s to %s\n", view->daemon->node, view->table->cluster,
               CLOCK_TEXT(view->wall_ms, "%F %T %Z"), view->daemon->node, receiver->name);
    write_title(notice);
    utf8_clean(notice->title, ' '); /* it may have been cut within a character */
    return notice;
}
