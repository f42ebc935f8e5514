/* This file applies the commands that add, change and delete receivers of notifications, and those with
 * which the leader records the progress of deliveries. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/format.h"
#include "table/lookup.h"

bool apply_validate_receiver(const struct apply *apply, const void *spec)
{
    const struct receiver *receiver = spec;
    const char *err = receiver_validate(receiver);

    if (!check_name(apply, "notification", receiver->name)) {
        return false;
    }
    if (err != NULL) {
        return refuse(apply, OUTCOME_INVALID, "notification %s %s", receiver->name, err);
    }
    return true;
}

/* Creates or reconfigures the receiver in `slot`, and keeps its delivery state. A new receiver is not
 * notified of earlier events. A notification that is being sent still goes to the old target. */
bool apply_store_receiver(const struct apply *apply, int slot, const void *spec)
{
    const struct receiver *wanted = spec;
    struct receiver *stored = &apply->table->receivers[slot];
    struct receiver receiver = *wanted;
    bool is_new = stored->name[0] == '\0';

    if (!is_new && streq(stored->name, wanted->name) && receiver_equal(stored, wanted)) {
        return false;
    }
    apply_add_simple_history_event(apply, is_new ? HISTORY_NOTIFY_ADD : HISTORY_NOTIFY_SET, wanted->name);
    receiver.created = is_new ? apply->index : stored->created;
    receiver.changed = apply->index;
    receiver.told = is_new ? apply->table->n_history : stored->told;
    receiver.end = stored->end;
    receiver.sender = stored->sender;
    receiver.unheld = stored->unheld;
    receiver.begun_ms = stored->begun_ms;
    receiver.sent = stored->sent;
    receiver.lost = stored->lost;
    receiver.sent_ms = stored->sent_ms;
    receiver.lost_ms = stored->lost_ms;
    memcpy(receiver.why, stored->why, sizeof receiver.why);
    *stored = receiver;
    return true;
}

void apply_remove_receiver(const struct apply *apply, int slot)
{
    apply_add_simple_history_event(apply, HISTORY_NOTIFY_DELETE, apply->table->receivers[slot].name);
    alerts_forget_receiver(&apply->table->alerts, slot);
    memset(&apply->table->receivers[slot], 0, sizeof apply->table->receivers[slot]);
}

/* Adds a test event for one receiver to the history. The event is then delivered like any other. */
void apply_notify_test(const struct apply *apply)
{
    int slot = table_receiver_by_name(apply->table, apply->command->notify.name);

    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no notification %s", apply->command->notify.name);
        return;
    }
    apply_add_simple_history_event(apply, HISTORY_NOTIFY_TEST, apply->table->receivers[slot].name);
    apply_mark_table_changed(apply);
}

static int get_slot(const struct apply *apply, const struct receiver *receiver)
{
    return (int)(receiver - apply->table->receivers);
}

/* Assigns alerts to the message that begins. Returns whether it has any. */
static bool assign_alerts(const struct apply *apply, const struct receiver *receiver,
                          const struct delivery_item *item)
{
    struct alerts *alerts = &apply->table->alerts;

    if (receiver_awaits_lone_resolution(apply->table, receiver)) {
        return false;
    }
    if (item->resolves) {
        return alerts_begin_resolution(alerts, get_slot(apply, receiver));
    }
    if (alerts_begin_announcement(alerts, get_slot(apply, receiver), item->number)) {
        return true;
    }
    /* Missed alerts get a message of their own, because the receiver may reject them again. */
    return item->end == receiver->told && alerts_begin_resend(alerts, get_slot(apply, receiver));
}

static void begin_delivery(const struct apply *apply, struct receiver *receiver,
                           const struct delivery_item *item)
{
    bool has_new_events = item->end > receiver->told;
    /* Without new events, a message may report alerts, or that VIPs are held again after an outage. */
    bool reports_recovery = apply->table->format >= UNHELD_COUNT_FORMAT && receiver->unheld > 0;

    if (receiver->end != 0 || item->end > apply->table->n_history) {
        return;
    }
    if (item->end < receiver->told || item->end == 0) {
        return;
    }
    bool has_alerts = assign_alerts(apply, receiver, item);
    if (!has_new_events && !reports_recovery && !has_alerts) {
        return;
    }
    receiver->end = item->end;
    receiver->begun_ms = apply->command->at_ms;
    receiver->sender = apply->command->delivery.sender;
}

static void skip_filtered_events(const struct apply *apply, struct receiver *receiver,
                                 const struct delivery_item *item)
{
    if (receiver->end != 0 || item->end <= receiver->told || item->end > apply->table->n_history) {
        return;
    }
    receiver->told = item->end;
    receiver->unheld = item->unheld;
}

/* Ends the notification that is being sent. Returns false if `item` is not about that notification. */
static bool finish_delivery(const struct apply *apply, struct receiver *receiver,
                            const struct delivery_item *item)
{
    if (receiver->end == 0 || item->end != receiver->end) {
        return false;
    }
    receiver->told = receiver->end;
    receiver->unheld = item->unheld;
    receiver->end = 0;
    alerts_finish_message(&apply->table->alerts, get_slot(apply, receiver),
                          receiver_get_message_number(receiver),
                          item->what == DELIVERY_LOST && apply->table->format >= MISSED_ALERTS_FORMAT);
    return true;
}

static void update_delivery_state(const struct apply *apply, struct receiver *receiver,
                                  const struct delivery_item *item)
{
    /* Several messages in a row can have the same `end`, if they have no events. */
    if (apply->command->format >= ALERTS_FORMAT && item->number != receiver_get_message_number(receiver)) {
        return;
    }
    switch (item->what) {
    case DELIVERY_NONE:
        break;
    case DELIVERY_BEGINS:
        begin_delivery(apply, receiver, item);
        break;
    case DELIVERY_SKIPS:
        skip_filtered_events(apply, receiver, item);
        break;
    case DELIVERY_DONE:
        if (finish_delivery(apply, receiver, item)) {
            receiver->sent++;
            receiver->sent_ms = apply->command->at_ms;
        }
        break;
    case DELIVERY_LOST:
        if (finish_delivery(apply, receiver, item)) {
            receiver->lost++;
            receiver->lost_ms = apply->command->at_ms;
            memcpy(receiver->why, item->why, sizeof receiver->why);
            apply_add_simple_history_event(apply, HISTORY_NOTIFY_LOST, receiver->name);
        }
        break;
    }
}

/*
 * Records the leader's progress in delivering notifications. An item of the command that does not match its
 * receiver's current state was computed from an older table, and is ignored.
 */
void apply_delivery_progress(const struct apply *apply)
{
    FOR_FIRST(alert, apply->command->delivery.alerts, apply->command->delivery.n_alerts) {
        alerts_update(&apply->table->alerts, alert);
        apply->table->alerts.changed = apply->index;
    }
    FOR_BITS(slot, apply->command->delivery.paged) {
        if (slot < RECEIVERS_MAX && apply->table->receivers[slot].name[0] != '\0') {
            apply->table->receivers[slot].sent_ms = apply->command->at_ms;
        }
    }
    FOR_FIRST(item, apply->command->delivery.items, apply->command->delivery.n_items) {
        int slot = table_receiver_by_name(apply->table, item->name);

        if (slot != SLOT_NONE && apply->table->receivers[slot].created == item->created) {
            update_delivery_state(apply, &apply->table->receivers[slot], item);
        }
    }
}
