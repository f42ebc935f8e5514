/* Selects and describes the alerts of a message. See notice_alerts.h. */

#include "api/notify/notice_alerts.h"

#include <assert.h>

#include "api/events/event.h"
#include "api/notify/alert_list.h"
#include "api/notify/alert_rules.h"
#include "ownership/standing/standing.h"
#include "table/outage_members.h"

#define ALERT_ITEMS_MAX (NOTICE_ITEMS_MAX / 2) /* The other lines are left to events. */
#define RETURN_PERIOD_MS 120000                /* This allows for several repetitions. */
#define SERVED_MIN_MS 2000 /* The times of an alert and of its event may differ by less. */

/* Returns SLOT_NONE for a receiver that is not in the table. */
static int get_receiver_slot(const struct notice *notice)
{
    return table_receiver_by_name(notice->view->table, notice->receiver->name);
}

static bool is_about_removed_node(const struct table *table, const struct alert *alert)
{
    return alert->observer_id != 0 && table_node_by_id(table, alert->observer_id) == SLOT_NONE;
}

/* The removal ends the node's alerts, although nothing has been repaired. */
static void describe_end_by_removal(const struct alert *alert, struct buffer *out)
{
    if (streq(alert->name, ALERT_NAME_NODE_DOWN)) {
        buffer_print(out, "node %s was removed from the cluster", alert->node);
    } else {
        buffer_print(out, "node %s was removed, so this no longer applies: %s", alert->node, alert->summary);
    }
}

/* Returns whether the VIP was served for a part of the alert's time. An outage that follows another one
 * closely keeps its alert. */
static bool was_outage_intermittent(const struct table *table, const struct alert *alert)
{
    int64_t down_ms = 0;

    FOR_ENTRIES_BEFORE(entry, table, table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        if (entry->kind == HISTORY_OUTAGE && entry->at_ms > alert->since_ms &&
            (alert->subject_kind != ALERT_SUBJECT_VIP || outage_has_member(table, entry, alert->subject))) {
            down_ms += MAX(
                MIN(entry->at_ms, alert->ended_ms) - MAX(entry->at_ms - entry->took_ms, alert->since_ms), 0);
        }
    }
    return down_ms != 0 && down_ms < alert->ended_ms - alert->since_ms - SERVED_MIN_MS;
}

void notice_describe_alert(const struct table *table, const struct alert *alert, bool is_over,
                           struct buffer *out)
{
    const struct alert_rule *rule = alert_rules_get(problem_cause_from_string(alert->cause));
    bool is_outage = rule->source == ALERT_SOURCE_OUTAGE;

    if (!is_over) {
        buffer_append(out, alert->summary);
    } else if (is_about_removed_node(table, alert)) {
        describe_end_by_removal(alert, out);
    } else if (rule->ends == NULL || (is_outage && alert->subject_kind != ALERT_SUBJECT_VIP)) {
        buffer_print(out, "this is over: %s", alert->summary);
    } else {
        alert_write_text(alert, rule->ends, out);
    }
    if (is_over && is_outage && alert->ended_ms > alert->since_ms) {
        buffer_append(out, was_outage_intermittent(table, alert) ? "; it came and went for " : " after ");
        api_write_outage_length(alert->ended_ms - alert->since_ms, out);
    }
}

static void add_line(struct notice *notice, const struct alert *alert)
{
    if (notice->n_items == ALERT_ITEMS_MAX) {
        notice->n_more++;
        return;
    }
    struct notice_item *item = &notice->items[notice->n_items];
    notice->n_items++;
    *item = (struct notice_item){
        .alert = alert,
        .entry = &item->event,
        .event.at_ms = notice->resolves && alert->ended_ms != 0 ? alert->ended_ms : alert->since_ms,
        .backend = "",
        .severity = alert->severity,
        .over = notice->resolves,
        .n = 1,
    };
    struct buffer text = buffer_from_array(item->text, sizeof item->text);
    notice_describe_alert(notice->view->table, alert, notice->resolves, &text);
}

static void collect_alerts_of_severity(struct notice *notice, int slot, enum severity severity)
{
    const struct alerts *alerts = &notice->view->table->alerts;

    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (alert->severity == severity &&
            alert_is_in_message(alert, slot, receiver_get_message_number(notice->receiver))) {
            notice->resolves = has_bit(alert->resolving, slot);
            notice->alerts[notice->n_alerts] = alert;
            notice->n_alerts++;
            add_line(notice, alert);
        }
    }
}

static void write_incident(struct notice *notice, int slot)
{
    const struct table *table = notice->view->table;
    const struct alert *first = notice->alerts[0];
    TEXT_PRINT(notice->incident, "%.40s-%08jx-%ju-%ju-%s", table->cluster, table->cluster_id & 0xffffffff,
               notice->receiver->created, first->announced[slot], severity_text(first->severity));
}

void notice_collect_alerts(struct notice *notice)
{
    int slot = get_receiver_slot(notice);

    if (slot == SLOT_NONE) {
        return;
    }
    collect_alerts_of_severity(notice, slot, SEVERITY_CRITICAL);
    collect_alerts_of_severity(notice, slot, SEVERITY_WARNING);
    if (notice->n_alerts > 0) {
        write_incident(notice, slot);
    }
}

void notice_add_lost_alerts(struct notice *notice, const struct alert *const *alerts, unsigned n_alerts)
{
    assert(n_alerts > 0 && n_alerts <= ALERTS_MAX);
    notice->resolves = true;
    for (unsigned i = 0; i < n_alerts; i++) {
        notice->alerts[i] = alerts[i];
        add_line(notice, alerts[i]);
    }
    notice->n_alerts = n_alerts;
    write_incident(notice, get_receiver_slot(notice));
}

static bool is_announced_as_down(const struct table *table, const struct node *node)
{
    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (streq(alert->name, ALERT_NAME_NODE_DOWN) && alert->observer_id == node->id) {
            return true;
        }
    }
    return false;
}

/* The losing side of a takeover has announced that the other nodes failed, and its table is lost when it
 * returns. This function returns the nodes whose alerts nobody may know of any more. */
static uint64_t find_nodes_with_lost_alerts(const struct api_view *view)
{
    uint64_t nodes = 0;
    bool has_return = false;

    if (view->table->epoch.number == 0) {
        return 0;
    }
    FOR_EACH_NODE(slot, node, view->table) {
        if (node->status == NODE_ADMITTED && !is_announced_as_down(view->table, node)) {
            nodes |= 1ull << slot;
            has_return |= node->since_ms > view->wall_ms - RETURN_PERIOD_MS;
        }
    }
    return has_return ? nodes : 0;
}

static bool has_quorum_returned_lately(const struct api_view *view)
{
    FOR_ENTRIES_BEFORE(entry, view->table, view->table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        bool is_reportable = entry->took_ms >= alert_rules_get(PROBLEM_NO_QUORUM)->delay_s * 1000;

        if (entry->kind == HISTORY_OUTAGE && entry->no_majority && is_reportable) {
            return entry->at_ms > view->wall_ms - RETURN_PERIOD_MS;
        }
    }
    return false;
}

/* Only the node that has reported a lost quorum knows of its alert, and it may never run again. */
static void collect_possible_reporters_of_quorum(struct notice *notice)
{
    const struct api_view *view = notice->view;
    bool has_returned = has_quorum_returned_lately(view);

    FOR_EACH_NODE(slot, node, view->table) {
        if (has_returned || !standing_has_heard_node(view->core, slot)) {
            notice->quorum_nodes[notice->n_quorum_nodes] = node->name;
            notice->n_quorum_nodes++;
        }
    }
    if (!has_returned) {
        return;
    }
    FOR_ENTRIES_BEFORE(entry, view->table, view->table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        bool is_recent_removal =
            entry->kind == HISTORY_NODE_GONE && entry->at_ms > view->wall_ms - RETURN_PERIOD_MS;

        if (is_recent_removal && notice->n_quorum_nodes < countof(notice->quorum_nodes)) {
            notice->quorum_nodes[notice->n_quorum_nodes] = entry->subject;
            notice->n_quorum_nodes++;
        }
    }
}

void notice_collect_open_alerts(struct notice *notice)
{
    const struct alerts *alerts = &notice->view->table->alerts;
    int slot = get_receiver_slot(notice);

    if (slot == SLOT_NONE) {
        return;
    }
    notice->cleared_nodes = find_nodes_with_lost_alerts(notice->view);
    collect_possible_reporters_of_quorum(notice);
    for (enum severity severity = SEVERITY_CRITICAL; severity >= SEVERITY_WARNING; severity--) {
        FOR_FIRST(alert, alerts->items, alerts->n) {
            if (alert->severity == severity && alert->ended_ms == 0 && alert->announced[slot] != 0) {
                notice->alerts[notice->n_alerts] = alert;
                notice->n_alerts++;
            }
        }
    }
}

const struct alert *notice_find_remaining_alert(const struct notice *notice)
{
    const struct alerts *alerts = &notice->view->table->alerts;
    int slot = get_receiver_slot(notice);

    if (!notice->resolves) {
        return NULL;
    }
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (!has_bit(alert->resolving, slot) && alerts_share_incident(alert, notice->alerts[0], slot)) {
            return alert;
        }
    }
    return NULL;
}
