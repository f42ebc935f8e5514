/* Sends one resolution for each lost incident. See owed_resolutions.h. */

#include "daemon/notify/owed_resolutions.h"

#include <stdlib.h>

/* Returns a number that is the same for the alerts of one incident, and never 0. */
static uint64_t get_incident_number(const struct alert *alert, int slot)
{
    return alert->announced[slot] * SEVERITIES_N + alert->severity;
}

/* Returns whether the resolution of the lost incident would also end one of the table's alerts. Both sides
 * may have announced the same problem, or may have given the same number to their messages. */
static bool would_end_open_alert(const struct lost_alerts *lost, const struct alert *incident,
                                 const struct alerts *open, int slot)
{
    FOR_FIRST(alert, open->items, open->n) {
        if (alerts_share_incident(alert, incident, slot)) {
            return true;
        }
    }
    FOR_FIRST(alert, lost->items, lost->n) {
        if (alerts_share_incident(alert, incident, slot) && alerts_find(open, alert->key) != nullptr) {
            return true;
        }
    }
    return false;
}

/* Forgets what `message` has resolved, what the cluster resolves itself, and what was sent to a receiver
 * that no longer exists. Returns whether there was anything. */
static bool forget_settled_alerts(struct lost_alerts *lost, const struct table *table,
                                  const struct alerts *open, int slot, const struct queued_message *message)
{
    bool is_deleted =
        table->receivers[slot].name[0] == '\0' || table->receivers[slot].created != lost->receivers[slot];
    bool has_changed = false;

    FOR_FIRST(alert, lost->items, lost->n) {
        const struct alert *known = alerts_find(open, alert->key);
        bool is_known = known != nullptr && alerts_share_incident(known, alert, slot);
        bool is_resolved = message->is_delivered && message->number == get_incident_number(alert, slot);

        if (alert->announced[slot] != 0 && (is_known || is_resolved || is_deleted)) {
            alert->announced[slot] = 0;
            has_changed = true;
        }
    }
    return has_changed;
}

/* Returns the number of an incident that may be resolved now, or 0. */
static uint64_t find_next_incident(const struct lost_alerts *lost, const struct alerts *open, int slot)
{
    FOR_FIRST(alert, lost->items, lost->n) {
        if (alert->announced[slot] != 0 && !would_end_open_alert(lost, alert, open, slot)) {
            return get_incident_number(alert, slot);
        }
    }
    return 0;
}

/* Returns the message, which the caller frees, or nullptr if memory ran out. */
static struct notice *compose_resolution(const struct api_view *view, const struct lost_alerts *lost,
                                         uint64_t incident, int slot)
{
    const struct alert *alerts[ALERTS_MAX];
    unsigned n_alerts = 0;

    FOR_FIRST(alert, lost->items, lost->n) {
        if (get_incident_number(alert, slot) == incident) {
            alerts[n_alerts] = alert;
            n_alerts++;
        }
    }
    return notice_compose_lost_resolution(view, &view->table->receivers[slot], alerts, n_alerts);
}

bool owed_resolutions_poll(struct lost_alerts *lost, const struct api_view *view, const struct alerts *open,
                           struct send_queue *queue)
{
    bool has_changed = false;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        struct queued_message *message = send_queue_get(queue, slot, SOURCE_LOST_ALERTS);

        has_changed |= forget_settled_alerts(lost, view->table, open, slot, message);
        send_queue_put(message, find_next_incident(lost, open, slot), false);
        if (send_queue_is_due(message)) {
            AUTO_FREE struct notice *notice = compose_resolution(view, lost, message->number, slot);

            send_queue_attempt(message, notice);
        }
    }
    return has_changed;
}
