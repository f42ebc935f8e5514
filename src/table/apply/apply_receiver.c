/* This file applies the commands that add, change and delete receivers of notifications, and those with
 * which the leader records the progress of deliveries. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/detail.h"
#include "table/lookup.h"
#include "table/upgrade.h"

bool apply_validate_receiver(const struct apply *apply, const struct receiver *receiver)
{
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
static void store_receiver(const struct apply *apply, int slot, const struct receiver *wanted)
{
    struct receiver *stored = &apply->table->receivers[slot];
    struct receiver receiver = *wanted;
    bool is_new = stored->name[0] == '\0';

    if (!is_new && streq(stored->name, wanted->name) && receiver_equal(stored, wanted)) {
        return;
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
    apply_mark_new_revision(apply);
}

static void delete_receiver(const struct apply *apply, int slot)
{
    apply_add_simple_history_event(apply, HISTORY_NOTIFY_DELETE, apply->table->receivers[slot].name);
    alerts_forget_receiver(&apply->table->alerts, slot);
    memset(&apply->table->receivers[slot], 0, sizeof apply->table->receivers[slot]);
    apply_mark_new_revision(apply);
}

/* Returns the slot of the receiver that the command names, or SLOT_NONE. Sets the outcome to OUTCOME_STALE
 * if the receiver has changed since the command was proposed (rule L0 in docs/reference/safety.md). */
static int find_receiver_and_check_unchanged(const struct apply *apply)
{
    int slot = table_receiver_by_name(apply->table, apply->command->notify.name);
    uint64_t changed_index = slot == SLOT_NONE ? 0 : apply->table->receivers[slot].changed;

    if (RULE(L0) && changed_index != apply->command->notify.changed) {
        refuse(apply, OUTCOME_STALE, "notification %s was changed in the meantime",
               apply->command->notify.name);
    }
    return slot;
}

void apply_notify_set(const struct apply *apply)
{
    const struct receiver *wanted = &apply->command->notify.spec;
    int slot = find_receiver_and_check_unchanged(apply);

    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (!apply_validate_receiver(apply, wanted)) {
        return;
    }
    int slot_with_name = table_receiver_by_name(apply->table, wanted->name);
    if (slot_with_name != SLOT_NONE && slot_with_name != slot) {
        detail_set_error(apply->outcome, OUTCOME_CONFLICT, ERROR_NAME_IN_USE,
                         "notification %s already exists", wanted->name);
        return;
    }
    if (slot == SLOT_NONE) {
        slot = SLOT_FREE(apply->table->receivers);
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_LIMIT,
               "cannot add notification %s: a cluster can have at most 16 notifications", wanted->name);
        return;
    }
    store_receiver(apply, slot, wanted);
}

void apply_notify_delete(const struct apply *apply)
{
    int slot = find_receiver_and_check_unchanged(apply);

    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no notification %s", apply->command->notify.name);
        return;
    }
    delete_receiver(apply, slot);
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

    if (item->resolves) {
        return alerts_begin_resolution(alerts, get_slot(apply, receiver));
    }
    return alerts_begin_announcement(alerts, get_slot(apply, receiver), item->number);
}

static void begin_delivery(const struct apply *apply, struct receiver *receiver,
                           const struct delivery_item *item)
{
    bool has_new_events = item->end > receiver->told;
    /* Without new events, a message may report alerts, or that VIPs are held again after an outage. */
    bool reports_recovery = apply->table->format >= 3 && receiver->unheld > 0;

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
    alerts_finish_message(&apply->table->alerts, get_slot(apply, receiver));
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
    FOR_FIRST(item, apply->command->delivery.items, apply->command->delivery.n_items) {
        int slot = table_receiver_by_name(apply->table, item->name);

        if (slot != SLOT_NONE && apply->table->receivers[slot].created == item->created) {
            update_delivery_state(apply, &apply->table->receivers[slot], item);
        }
    }
}

/* Validates the receivers that a cluster document adds, changes or deletes. Returns false after setting
 * the outcome. */
bool apply_validate_document_receivers(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    int n_after = 0;

    if (wanted->n_receivers > 0 && format_since(COMMAND_NOTIFY_SET) > apply->table->format) {
        return refuse(apply, OUTCOME_INVALID,
                      "the cluster's data format does not support notifications: upgrade every node first");
    }
    FOR_FIRST(receiver, apply->table->receivers, RECEIVERS_MAX) {
        if (receiver->name[0] != '\0') {
            n_after++;
        }
    }
    for (uint32_t i = 0; i < wanted->n_receivers; i++) {
        const struct receiver_item *item = &wanted->receivers[i];
        int slot = table_receiver_by_name(apply->table, item->spec.name);
        bool is_in_order = i == 0 || strcmp(wanted->receivers[i - 1].spec.name, item->spec.name) < 0;

        if (!is_in_order || (item->gone && slot == SLOT_NONE)) {
            return refuse(apply, OUTCOME_STALE, "the notifications were changed in the meantime");
        }
        if (item->gone) {
            n_after--;
            continue;
        }
        if (!apply_validate_receiver(apply, &item->spec)) {
            return false;
        }
        if (slot == SLOT_NONE) {
            n_after++;
        }
    }
    if (n_after > RECEIVERS_MAX) {
        return refuse(apply, OUTCOME_LIMIT, "a cluster can have at most 16 notifications");
    }
    return true;
}

/* Stores the validated receivers of a cluster document. Deletions come first, to free slots for new
 * receivers. */
void apply_store_document_receivers(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(receiver, wanted->receivers, wanted->n_receivers) {
        if (receiver->gone) {
            delete_receiver(apply, table_receiver_by_name(apply->table, receiver->spec.name));
        }
    }
    FOR_FIRST(item, wanted->receivers, wanted->n_receivers) {
        if (item->gone) {
            continue;
        }
        int slot = table_receiver_by_name(apply->table, item->spec.name);
        if (slot == SLOT_NONE) {
            slot = SLOT_FREE(apply->table->receivers);
        }
        store_receiver(apply, slot, &item->spec);
    }
}
