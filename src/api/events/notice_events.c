/* Which events of the history a receiver of notifications is told of. */

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/notices.h"
#include "api/request/call.h"
#include "table/history.h"

/* The last of these kinds that is about the node, before `number`; NULL: none that is known. */
static const struct history *before(const struct table *table, uint64_t number, int node, uint64_t kinds, uint64_t *ret_number)
{
    FOR_ENTRIES_BEFORE(entry, table, number, API_HISTORY_SEARCH_ENTRIES_MAX) {
        if (entry->to == node && has_bit(kinds, (int)entry->kind)) {
            *ret_number = entry_number;
            return entry;
        }
    }
    return NULL;
}

#define KIND(kind) (1ull << (kind))

/* A node that shut down in order is fenced, too: nobody need wake up for that. */
static bool was_leaving(const struct table *table, uint64_t number, int node)
{
    const struct history *last = before(table, number, node,
                                        KIND(HISTORY_LEAVE) | KIND(HISTORY_RETURN) | KIND(HISTORY_ADMIT) | KIND(HISTORY_NODE_REMOVE), &number);
    return last != NULL && (last->kind == HISTORY_LEAVE || last->kind == HISTORY_NODE_REMOVE);
}

static void judge_node(const struct table *table, struct notice_event *event)
{
    int8_t node = event->entry->to;
    uint64_t fence = event->number;

    if (event->entry->kind == HISTORY_ADMIT &&
        (before(table, event->number, node, KIND(HISTORY_FENCE) | KIND(HISTORY_NODE_ADD), &fence) == NULL ||
         history_entry(table, fence)->kind != HISTORY_FENCE)) {
        event->severity = SEVERITY_INFO; /* a new one */
        event->over = false;
    } else if (was_leaving(table, fence, node)) {
        event->severity = SEVERITY_INFO;
    }
}

bool notice_judge(const struct table *table, uint64_t number, struct notice_event *ret)
{
    const struct history *entry = history_entry(table, number);
    const struct event_kind *kind = &EVENT_KINDS[entry->kind];

    if ((kind->flags & EVENT_NOTIFIED) == 0) {
        return false;
    }
    *ret = (struct notice_event){.number = number, .entry = entry, .severity = kind->severity, .over = (kind->flags & EVENT_ENDS_PROBLEM) != 0};
    if (entry->kind == HISTORY_FENCE || entry->kind == HISTORY_ADMIT) {
        judge_node(table, ret);
    }
    if (entry->kind == HISTORY_MOVE && (entry->reason == REASON_CRASH || entry->reason == REASON_HEALTH)) {
        ret->severity = SEVERITY_WARNING;
    }
    return true;
}

void notice_start_walk(struct notice_walk *walk, const struct table *table, uint64_t from, uint64_t end)
{
    *walk = (struct notice_walk){.at = {.table = table, .entry = from}, .end = end};
}

bool notice_get_next_event(struct notice_walk *walk, struct notice_event *ret)
{
    struct history_event event;

    while (walk->at.entry < walk->end && history_next(&walk->at, &event)) {
        if (notice_judge(walk->at.table, event.entry, ret)) {
            walk->event = *ret->entry;
            walk->event.from = event.from;
            walk->event.to = event.to;
            memcpy(walk->event.subject, event.subject, sizeof walk->event.subject);
            ret->entry = &walk->event;
            return true;
        }
    }
    return false;
}

/* Of entries about many VIPs the names may be gone before they are. */
uint64_t notice_first(const struct table *table, const struct receiver *receiver)
{
    struct history_walk whole;

    history_go(&whole, table, 0);
    return MAX(receiver->told, whole.entry);
}

/* ------------------------------------------------------------------ filters */

static bool has_node(const struct table *table, const struct receiver *receiver, int node)
{
    return receiver->nodes[0] == '\0' || (node >= 0 && receiver_filter_has(receiver->nodes, table->nodes[node].name));
}

static const char *group_of(const struct table *table, int vip)
{
    return vip == SLOT_NONE || table->vips[vip].group == SLOT_NONE ? "" : table->groups[table->vips[vip].group].name;
}

bool notice_wants(const struct table *table, const struct receiver *receiver, const struct notice_event *event)
{
    const struct history *entry = event->entry;
    bool of_vip = (EVENT_KINDS[entry->kind].flags & EVENT_OF_VIP) != 0;

    if (entry->kind == HISTORY_NOTIFY_TEST) {
        return streq(entry->subject, receiver->name);
    }
    if (entry->kind == HISTORY_NOTIFY_LOST && streq(entry->subject, receiver->name)) {
        return true; /* it hears of what it did not hear */
    }
    if (event->severity < receiver->severity || (!of_vip && (receiver->vips[0] != '\0' || receiver->groups[0] != '\0'))) {
        return false;
    }
    return (!of_vip || receiver->vips[0] == '\0' || receiver_filter_has(receiver->vips, entry->subject)) &&
           (!of_vip || receiver->groups[0] == '\0' ||
            receiver_filter_has(receiver->groups, group_of(table, table_vip_by_name(table, entry->subject)))) &&
           (has_node(table, receiver, entry->to) || (entry->from >= 0 && has_node(table, receiver, entry->from)));
}

bool notice_filter_matches_vip(const struct table *table, const struct receiver *receiver, int slot)
{
    const struct vip *vip = &table->vips[slot];

    return vip_is_there(vip) && (receiver->vips[0] == '\0' || receiver_filter_has(receiver->vips, vip->name)) &&
           (receiver->groups[0] == '\0' || receiver_filter_has(receiver->groups, group_of(table, slot))) &&
           (has_node(table, receiver, vip->owner) || (vip->prev >= 0 && has_node(table, receiver, vip->prev)));
}

/* ------------------------------------------------------------------ what is due */

static uint32_t count_unheld(const struct api_view *view, const struct receiver *receiver)
{
    uint32_t n = 0;
    char why[192];

    for (int slot = 0; slot < view->table->vips_end; slot++) {
        n += view->table->vips[slot].used && api_get_vip_state(view, slot, why) == VIP_UNHELD && notice_filter_matches_vip(view->table, receiver, slot);
    }
    return n;
}

/* What was lost is told with the next message, and by itself only to one that can be reached: else those that cannot would give each other
 * something to lose for ever. */
static bool is_idle(const struct receiver *receiver, const struct history *entry)
{
    return entry->kind == HISTORY_NOTIFY_LOST && (streq(entry->subject, receiver->name) || receiver->lost_ms > receiver->sent_ms);
}

/* A VIP that nobody holds is told whatever the event was by which it came to that, and so is that all are held again. */
void notice_due(const struct api_view *view, const struct receiver *receiver, uint64_t end, struct notice_due *ret)
{
    struct notice_event event;
    struct notice_walk walk;

    ret->unheld = count_unheld(view, receiver);
    ret->any = ret->unheld > receiver->unheld || (ret->unheld == 0 && receiver->unheld > 0);
    notice_start_walk(&walk, view->table, notice_first(view->table, receiver), end);
    while (notice_get_next_event(&walk, &event)) {
        bool wanted = notice_wants(view->table, receiver, &event);
        ret->any = ret->any || (wanted && !is_idle(receiver, event.entry));
        /* what nobody could be told of in time is told as if it went on, and then as over */
        ret->unheld = wanted && event.entry->kind == HISTORY_OUTAGE && event.entry->missed > ret->unheld ? event.entry->missed : ret->unheld;
    }
}

bool notice_has_test(const struct table *table, const struct receiver *receiver, uint64_t from, uint64_t end)
{
    FOR_ENTRIES_BEFORE(entry, table, end, end > from ? end - from : 0) {
        if (entry->kind == HISTORY_NOTIFY_TEST && streq(entry->subject, receiver->name)) {
            return true;
        }
    }
    return false;
}
