/* Tracks which receiver has been sent which alert. See alert.h. */

#include "table/notify/alert.h"

#include <string.h>

#include "base/base.h"

const struct alert *alerts_find(const struct alerts *alerts, uint64_t key)
{
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (alert->key == key) {
            return alert;
        }
    }
    return NULL;
}

static void remove_alert(struct alerts *alerts, uint32_t position)
{
    struct alert *alert = &alerts->items[position];

    alerts->n--;
    memmove(alert, alert + 1, (alerts->n - position) * sizeof *alert);
    memset(&alerts->items[alerts->n], 0, sizeof *alert);
}

bool alert_is_announced(const struct alert *alert)
{
    FOR_ALL(number, alert->announced) {
        if (*number != 0) {
            return true;
        }
    }
    return false;
}

static void remove_resolved_alerts(struct alerts *alerts)
{
    for (uint32_t i = alerts->n; i > 0; i--) {
        if (alerts->items[i - 1].ended_ms != 0 && !alert_is_announced(&alerts->items[i - 1])) {
            remove_alert(alerts, i - 1);
        }
    }
}

/* Unreachable receivers may fill the table with ended alerts. A new alert matters more than those. */
static void make_room(struct alerts *alerts)
{
    for (uint32_t i = 0; i < alerts->n && alerts->n == ALERTS_MAX; i++) {
        if (alerts->items[i].ended_ms != 0) {
            remove_alert(alerts, i);
        }
    }
}

static void add_alert(struct alerts *alerts, const struct alert *observed)
{
    make_room(alerts);
    if (alerts->n == ALERTS_MAX) {
        return;
    }
    struct alert *alert = &alerts->items[alerts->n];

    alerts->n++;
    *alert = *observed;
    alert->resolving = 0;
    alert->missed = 0;
    alert->resending = 0;
    memset(alert->announced, 0, sizeof alert->announced);
}

static bool have_same_labels(const struct alert *a, const struct alert *b)
{
    return streq(a->name, b->name) && streq(a->cause, b->cause) && a->severity == b->severity &&
           a->subject_kind == b->subject_kind && streq(a->subject, b->subject) && streq(a->node, b->node) &&
           streq(a->backend, b->backend);
}

/* An object that replaces another one of its name has a new key. Receivers know only the labels, so the
 * resolution of the old object's alert would end the new one. The new alert therefore continues the old one.
 */
static void inherit_ended_alert(struct alerts *alerts, const struct alert *observed)
{
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (alert->ended_ms != 0 && have_same_labels(alert, observed)) {
            alert->key = observed->key;
            alert->observer_id = observed->observer_id;
            return;
        }
    }
}

void alerts_update(struct alerts *alerts, const struct alert *observed)
{
    if (observed->ended_ms == 0 && alerts_find(alerts, observed->key) == NULL) {
        inherit_ended_alert(alerts, observed);
    }
    const struct alert *found = alerts_find(alerts, observed->key);

    if (found == NULL) {
        if (observed->ended_ms == 0) {
            add_alert(alerts, observed);
        }
        return;
    }
    /* An alert that returns before all receivers know of its end keeps its labels, which they have got. */
    struct alert *alert = &alerts->items[found - alerts->items];
    if (observed->ended_ms != 0) {
        alert->missed = 0; /* Its end is news for every receiver. */
    }
    alert->ended_ms = observed->ended_ms;
    alert->receivers |= observed->receivers;
    remove_resolved_alerts(alerts);
}

static bool is_new_for(const struct alert *alert, int slot)
{
    return alert->ended_ms == 0 && has_bit(alert->receivers, slot) && alert->announced[slot] == 0;
}

static bool has_ended_for(const struct alert *alert, int slot)
{
    return alert->ended_ms != 0 && alert->announced[slot] != 0 &&
           !has_bit(alert->resolving | alert->missed, slot);
}

static bool has_been_missed_by(const struct alert *alert, int slot)
{
    return has_bit(alert->missed, slot);
}

static void assign_receiver(uint16_t *set, int slot, bool is_member)
{
    *set = (uint16_t)((*set & ~(1u << slot)) | (unsigned)is_member << slot);
}

struct alert_backlog alerts_get_backlog(const struct alerts *alerts, int slot)
{
    struct alert_backlog backlog = {0};

    FOR_FIRST(alert, alerts->items, alerts->n) {
        backlog.has_new |= is_new_for(alert, slot);
        backlog.has_new_critical |= is_new_for(alert, slot) && alert->severity == SEVERITY_CRITICAL;
        backlog.has_ended |= has_ended_for(alert, slot);
        backlog.has_missed |= has_been_missed_by(alert, slot);
    }
    return backlog;
}

bool alerts_share_incident(const struct alert *a, const struct alert *b, int slot)
{
    return a->announced[slot] == b->announced[slot] && a->severity == b->severity;
}

bool alerts_begin_announcement(struct alerts *alerts, int slot, uint64_t number)
{
    bool has_any = false;

    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (is_new_for(alert, slot)) {
            alert->announced[slot] = number;
            has_any = true;
        }
    }
    return has_any;
}

bool alerts_begin_resolution(struct alerts *alerts, int slot)
{
    const struct alert *worst = NULL;

    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (has_ended_for(alert, slot) && (worst == NULL || alert->severity > worst->severity)) {
            worst = alert;
        }
    }
    if (worst == NULL) {
        return false;
    }
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (has_ended_for(alert, slot) && alerts_share_incident(alert, worst, slot)) {
            assign_receiver(&alert->resolving, slot, true);
        }
    }
    return true;
}

/* An open alert is more urgent than a resolution. */
static bool is_more_urgent(const struct alert *a, const struct alert *b)
{
    if ((a->ended_ms == 0) != (b->ended_ms == 0)) {
        return a->ended_ms == 0;
    }
    return a->severity > b->severity;
}

bool alerts_begin_resend(struct alerts *alerts, int slot)
{
    const struct alert *first = nullptr;

    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (has_been_missed_by(alert, slot) && (first == nullptr || is_more_urgent(alert, first))) {
            first = alert;
        }
    }
    if (first == nullptr) {
        return false;
    }
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (has_been_missed_by(alert, slot) && alerts_share_incident(alert, first, slot) &&
            !is_more_urgent(first, alert)) {
            assign_receiver(alert->ended_ms == 0 ? &alert->resending : &alert->resolving, slot, true);
        }
    }
    return true;
}

bool alert_is_in_message(const struct alert *alert, int slot, uint64_t number)
{
    return has_bit(alert->resolving | alert->resending, slot) || alert->announced[slot] == number;
}

static void finish_message(struct alert *alert, int slot, bool is_missed)
{
    if (has_bit(alert->resolving, slot) && !is_missed) {
        alert->announced[slot] = 0;
    }
    assign_receiver(&alert->resolving, slot, false);
    assign_receiver(&alert->resending, slot, false);
    assign_receiver(&alert->missed, slot, is_missed);
}

void alerts_finish_message(struct alerts *alerts, int slot, uint64_t number, bool is_missed)
{
    FOR_FIRST(alert, alerts->items, alerts->n) {
        if (alert_is_in_message(alert, slot, number)) {
            /* If the alert has ended since its announcement, its resolution is due anyway. */
            bool is_outdated = alert->ended_ms != 0 && !has_bit(alert->resolving, slot);

            finish_message(alert, slot, is_missed && !is_outdated);
        }
    }
    remove_resolved_alerts(alerts);
}

void alerts_forget_receiver(struct alerts *alerts, int slot)
{
    FOR_FIRST(alert, alerts->items, alerts->n) {
        finish_message(alert, slot, false);
        alert->announced[slot] = 0;
        assign_receiver(&alert->receivers, slot, false);
    }
    remove_resolved_alerts(alerts);
}
