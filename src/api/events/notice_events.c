/* Classifies the events of the history, and decides which of them a receiver of notifications gets. */

#include <string.h>

#include "api/api.h"
#include "api/events/event.h"
#include "api/events/notice_events.h"
#include "api/request/call.h"
#include "table/history.h"

/* A set of event kinds can contain only the first KIND_SET_SIZE kinds. The compiler rejects a larger shift.
 */
#define KIND_SET_SIZE 64
#define KIND_BIT(kind) (1ull << (kind))

/* A running node would not have paged for a shorter loss of the quorum either. */
#define UNREPORTED_OUTAGE_MIN_MS 10000

/*
 * Searches the history backwards from the entry before `number`, for an entry about `node` whose kind is in
 * the bit set `kinds`. Returns the entry and stores its number in `*ret_number`, or returns NULL.
 */
static const struct history *find_previous_node_event(const struct table *table, uint64_t number, int node,
                                                      uint64_t kinds, uint64_t *ret_number)
{
    FOR_ENTRIES_BEFORE(entry, table, number, API_HISTORY_SEARCH_ENTRIES_MAX) {
        if (entry->to == node && entry->kind < KIND_SET_SIZE && has_bit(kinds, (int)entry->kind)) {
            *ret_number = entry_number;
            return entry;
        }
    }
    return NULL;
}

/*
 * Returns whether `node` was shutting down or being removed before the history entry `number`. The leader
 * fences such a node as it does a failed one, but that must not raise an alarm.
 */
static bool was_node_leaving(const struct table *table, uint64_t number, int node)
{
    uint64_t kinds = KIND_BIT(HISTORY_LEAVE) | KIND_BIT(HISTORY_RETURN) | KIND_BIT(HISTORY_ADMIT) |
                     KIND_BIT(HISTORY_NODE_REMOVE);
    const struct history *last = find_previous_node_event(table, number, node, kinds, &number);

    return last != NULL && (last->kind == HISTORY_LEAVE || last->kind == HISTORY_NODE_REMOVE);
}

bool notice_was_last_fence_planned(const struct table *table, int node)
{
    uint64_t number;

    if (find_previous_node_event(table, table->n_history, node, KIND_BIT(HISTORY_FENCE), &number) == NULL) {
        return false;
    }
    return was_node_leaving(table, number, node);
}

/* Lowers the severity of a HISTORY_FENCE or HISTORY_ADMIT event to info if no failure caused the event. */
static void lower_severity_of_planned_node_event(const struct table *table, struct notice_event *event)
{
    int8_t node = event->entry->to;
    uint64_t fence_number = event->number;

    if (event->entry->kind == HISTORY_ADMIT) {
        const struct history *previous = find_previous_node_event(
            table, event->number, node, KIND_BIT(HISTORY_FENCE) | KIND_BIT(HISTORY_NODE_ADD), &fence_number);

        if (previous == NULL || previous->kind != HISTORY_FENCE) {
            /* The node is admitted for the first time, so this event is not a recovery from a failure. */
            event->severity = SEVERITY_INFO;
            event->over = false;
            return;
        }
    }
    if (was_node_leaving(table, fence_number, node)) {
        event->severity = SEVERITY_INFO;
    }
}

bool notice_classify_event(const struct table *table, uint64_t number, struct notice_event *ret)
{
    const struct history *entry = history_get_entry(table, number);
    const struct event_kind *kind = &EVENT_KINDS[entry->kind];

    if ((kind->flags & EVENT_NOTIFIED) == 0) {
        return false;
    }
    *ret = (struct notice_event){.number = number,
                                 .entry = entry,
                                 .severity = kind->severity,
                                 .over = (kind->flags & EVENT_ENDS_PROBLEM) != 0};
    if (entry->kind == HISTORY_FENCE || entry->kind == HISTORY_ADMIT) {
        lower_severity_of_planned_node_event(table, ret);
    }
    bool is_switchover = entry->cause.kind == CONDITION_ROLE_GIVEN_UP;
    if (entry->kind == HISTORY_MOVE && !is_switchover &&
        (entry->reason == REASON_CRASH || entry->reason == REASON_HEALTH)) {
        ret->severity = SEVERITY_WARNING;
    }
    if (entry->is_ordinary) {
        ret->severity = SEVERITY_INFO;
    }
    return true;
}

/* Returns whether `alert` has paged for the outage that the history entry `outage` records. */
static bool is_alert_of_outage(const struct alert *alert, const struct history *outage)
{
    const int64_t start_ms = outage->at_ms - outage->took_ms;

    if (alert->severity != SEVERITY_CRITICAL || alert->since_ms > outage->at_ms) {
        return false;
    }
    if (outage->subject[0] == '\0' || alert->subject_kind != ALERT_SUBJECT_VIP) {
        return alert->since_ms >= start_ms; /* An older alert is about a VIP that was down already. */
    }
    return streq(alert->subject, outage->subject) && (alert->ended_ms == 0 || alert->ended_ms >= start_ms);
}

static bool has_alert_announced_outage(const struct table *table, int receiver, const struct history *outage)
{
    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (alert->announced[receiver] != 0 && is_alert_of_outage(alert, outage)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the receiver would otherwise never learn of the outage. After a power cut, no node has
 * paged, and the receiver may get no warnings. A person who has taken over knows of the outage. */
static bool would_miss_outage(const struct table *table, const struct receiver *receiver,
                              const struct history *outage)
{
    if (receiver->severity != SEVERITY_CRITICAL) {
        return false;
    }
    int64_t start_ms = outage->at_ms - outage->took_ms;

    return outage->no_majority && outage->took_ms >= UNREPORTED_OUTAGE_MIN_MS &&
           receiver->sent_ms < start_ms && !outage->includes_takeover;
}

/* Returns the severity of the event that records a past outage. The outage is over, so nobody needs to be
 * woken. */
static enum severity get_severity_of_past_outage(const struct table *table, const struct receiver *receiver,
                                                 const struct history *outage)
{
    const int slot = table_receiver_by_name(table, receiver->name);

    if (slot == SLOT_NONE || !would_miss_outage(table, receiver, outage)) {
        return SEVERITY_WARNING;
    }
    return has_alert_announced_outage(table, slot, outage) ? SEVERITY_WARNING : SEVERITY_CRITICAL;
}

/* Adapts an event to the table's alerts. Returns false if an alert reports the same. */
static bool adapt_event_to_alerts(const struct table *table, const struct receiver *receiver,
                                  struct notice_event *event)
{
    bool is_about_problem =
        (EVENT_KINDS[event->entry->kind].flags & (EVENT_BEGINS_PROBLEM | EVENT_ENDS_PROBLEM)) != 0;

    if (event->entry->kind == HISTORY_OUTAGE) {
        event->severity = get_severity_of_past_outage(table, receiver, event->entry);
    }
    return !is_about_problem || event->severity == SEVERITY_INFO;
}

void notice_start_event_iterator(struct notice_walk *walk, const struct table *table,
                                 const struct receiver *receiver, uint64_t from, uint64_t end)
{
    *walk = (struct notice_walk){.at = {.table = table, .entry = from}, .receiver = receiver, .end = end};
}

bool notice_get_next_event(struct notice_walk *walk, struct notice_event *ret)
{
    struct history_event event;

    while (walk->at.entry < walk->end && history_read_next_event(&walk->at, &event)) {
        if (notice_classify_event(walk->at.table, event.entry, ret)) {
            walk->event = *ret->entry;
            walk->event.from = event.from;
            walk->event.to = event.to;
            memcpy(walk->event.subject, event.subject, sizeof walk->event.subject);
            ret->entry = &walk->event;
            if (adapt_event_to_alerts(walk->at.table, walk->receiver, ret)) {
                return true;
            }
        }
    }
    return false;
}

uint64_t notice_get_first_unsent_entry(const struct table *table, const struct receiver *receiver)
{
    struct history_iterator oldest;

    /*
     * An old entry about many VIPs can still be in the history after the VIPs' names have been overwritten.
     * history_seek_event() skips such incomplete entries.
     */
    history_seek_event(&oldest, table, 0);
    return MAX(receiver->told, oldest.entry);
}

bool notice_filter_matches_node(const struct table *table, const struct receiver *receiver, int node)
{
    if (receiver->nodes[0] == '\0') {
        return true;
    }
    return node >= 0 && receiver_filter_matches(receiver->nodes, table->nodes[node].name);
}

static const char *get_vip_group_name(const struct table *table, int vip)
{
    if (vip == SLOT_NONE || table->vips[vip].group == SLOT_NONE) {
        return "";
    }
    return table->groups[table->vips[vip].group].name;
}

bool notice_filter_matches_service(const struct table *table, const struct receiver *receiver,
                                   const char *name)
{
    int slot = table_service_by_name(table, name);

    if (slot == SLOT_NONE) {
        return receiver->vips[0] == '\0' && receiver->groups[0] == '\0' && receiver->nodes[0] == '\0';
    }
    FOR_FIRST(vip, table->services[slot].vips, table->services[slot].n_vips) {
        if (notice_filter_matches_vip(table, receiver, *vip)) {
            return true;
        }
    }
    return false;
}

bool notice_filter_matches_role_check(const struct table *table, const struct receiver *receiver,
                                      const char *name)
{
    int check = table_check_by_name(table, name);

    if (check == SLOT_NONE) {
        return false;
    }
    FOR_VIPS(slot, vip, table) {
        if (has_bit(table_checks_of(table, vip), check) && notice_filter_matches_vip(table, receiver, slot)) {
            return true;
        }
    }
    return false;
}

bool notice_filter_matches_event(const struct table *table, const struct receiver *receiver,
                                 const struct notice_event *event)
{
    const struct history *entry = event->entry;
    bool is_about_vip = (EVENT_KINDS[entry->kind].flags & EVENT_OF_VIP) != 0;

    if (entry->kind == HISTORY_NOTIFY_TEST) {
        return streq(entry->subject, receiver->name);
    }
    if (entry->kind == HISTORY_NOTIFY_LOST && streq(entry->subject, receiver->name)) {
        /* No filter hides the event that a notification to this receiver could not be delivered. */
        return true;
    }
    if (history_is_outage_of_held_vips(entry) || entry->is_ordinary) {
        return false; /* Its alert or its move says the same. */
    }
    if (event->severity < receiver->severity) {
        return false;
    }
    if ((EVENT_KINDS[entry->kind].flags & EVENT_OF_SERVICE) != 0) {
        return notice_filter_matches_service(table, receiver, entry->subject);
    }
    if (entry->kind >= HISTORY_ROLE_MISSING && entry->kind <= HISTORY_ROLE_SPLIT_END &&
        notice_filter_matches_role_check(table, receiver, entry->subject)) {
        return true;
    }
    if (!is_about_vip && (receiver->vips[0] != '\0' || receiver->groups[0] != '\0')) {
        return false;
    }
    if (receiver->vips[0] != '\0' && !receiver_filter_matches(receiver->vips, entry->subject)) {
        return false;
    }
    if (receiver->groups[0] != '\0') {
        const char *group = get_vip_group_name(table, table_vip_by_name(table, entry->subject));
        if (!receiver_filter_matches(receiver->groups, group)) {
            return false;
        }
    }
    return notice_filter_matches_node(table, receiver, entry->to) ||
           notice_filter_matches_node(table, receiver, entry->from);
}

bool notice_filter_matches_vip(const struct table *table, const struct receiver *receiver, int slot)
{
    const struct vip *vip = &table->vips[slot];

    if (!vip_is_there(vip)) {
        return false;
    }
    if (receiver->vips[0] != '\0' && !receiver_filter_matches(receiver->vips, vip->name)) {
        return false;
    }
    if (receiver->groups[0] != '\0' &&
        !receiver_filter_matches(receiver->groups, get_vip_group_name(table, slot))) {
        return false;
    }
    return notice_filter_matches_node(table, receiver, vip->owner) ||
           notice_filter_matches_node(table, receiver, vip->prev);
}

/* Returns whether the VIP has never had an owner, and a node lacks only the first verdict of a check. */
static bool awaits_first_verdict(const struct table *table, const struct vip *vip)
{
    if (vip->owner != SLOT_NONE || vip->reason != REASON_NEW) {
        return false;
    }
    /* The first failure of a role check is not an event, so nothing would raise the alarm later. */
    uint64_t required = table_checks_of(table, vip) & table->required & ~table->roles;
    for (int node = 0; node < NODES_MAX; node++) {
        uint64_t undecided = 0;

        FOR_BITS(check, required) {
            if (!has_bit(table->checks[check].passing | table->checks[check].failing, node)) {
                undecided |= 1ull << check;
            }
        }
        if (undecided != 0 && table_may_own_despite(table, node, vip, undecided)) {
            return true;
        }
    }
    return false;
}

enum vip_state notice_get_vip_state(const struct api_view *view, int slot)
{
    char why[API_EXPLANATION_SIZE];
    enum vip_state state = api_get_vip_state(view, slot, why);

    if (state == VIP_UNHELD && awaits_first_verdict(view->table, &view->table->vips[slot])) {
        return VIP_MOVING;
    }
    return state;
}

/*
 * Returns whether `entry` records an undelivered notification, and must not by itself trigger a notification
 * to `receiver`. The event is then included in the receiver's next notification.
 *
 * Such an event triggers a notification only to other receivers whose last delivery worked. Otherwise two
 * unreachable receivers would be notified of each other's failed deliveries forever.
 */
static bool is_deferred_delivery_failure_event(const struct receiver *receiver, const struct history *entry)
{
    return entry->kind == HISTORY_NOTIFY_LOST &&
           (streq(entry->subject, receiver->name) || receiver->lost_ms > receiver->sent_ms);
}

/* Returns whether the event may go into a message that resolves alerts, because it needs no attention. */
static bool is_aftermath(const struct notice_event *event)
{
    enum history_kind kind = event->entry->kind;

    if (event->severity == SEVERITY_INFO) {
        return kind != HISTORY_NOTIFY_TEST;
    }
    if (kind == HISTORY_OUTAGE) {
        return event->severity != SEVERITY_CRITICAL;
    }
    return event->over || kind == HISTORY_MOVE || kind == HISTORY_UNIT_RUNS;
}

void notice_check_if_message_is_due(const struct table *table, const struct receiver *receiver, uint64_t end,
                                    struct notice_due *ret)
{
    struct notice_event event;
    struct notice_walk walk;

    /* The page for a past outage is followed by its resolution. */
    *ret = (struct notice_due){.any = receiver->unheld > 0};
    notice_start_event_iterator(&walk, table, receiver, notice_get_first_unsent_entry(table, receiver), end);
    while (notice_get_next_event(&walk, &event)) {
        if (!notice_filter_matches_event(table, receiver, &event) ||
            is_deferred_delivery_failure_event(receiver, event.entry)) {
            continue;
        }
        ret->any = true;
        ret->needs_attention |= !is_aftermath(&event);
    }
}

bool notice_has_test_event(const struct table *table, const struct receiver *receiver, uint64_t from,
                           uint64_t end)
{
    if (end <= from) {
        return false;
    }

    FOR_ENTRIES_BEFORE(entry, table, end, end - from) {
        if (entry->kind == HISTORY_NOTIFY_TEST && streq(entry->subject, receiver->name)) {
            return true;
        }
    }
    return false;
}
