/* Receivers of notifications come, change and go, and the leader says how far each was told. */

#include "table/apply.h"
#include "table/detail.h"
#include "table/lookup.h"
#include "table/upgrade.h"

bool apply_receiver_may(const struct apply *apply, const struct receiver *receiver)
{
    const char *wrong = receiver_wrong(receiver);

    if (!check_name(apply, "notification", receiver->name)) {
        return false;
    }
    if (wrong != NULL) {
        refuse(apply, OUTCOME_INVALID, "notification %s %s", receiver->name, wrong);
    }
    return wrong == NULL;
}

/* What happened before it was there is not told. A message that is under way stays so: it goes where it was to go. */
static void put(const struct apply *apply, int slot, const struct receiver *wanted)
{
    struct receiver *at = &apply->table->receivers[slot], receiver = *wanted;
    bool is_new = at->name[0] == '\0';

    if (!is_new && streq(at->name, wanted->name) && receiver_equal(at, wanted)) {
        return;
    }
    apply_note(apply, is_new ? HISTORY_NOTIFY_ADD : HISTORY_NOTIFY_SET, wanted->name);
    receiver.created = is_new ? apply->index : at->created;
    receiver.changed = apply->index;
    receiver.told = is_new ? apply->table->n_history : at->told;
    receiver.end = at->end;
    receiver.sender = at->sender;
    receiver.unheld = at->unheld;
    receiver.begun_ms = at->begun_ms;
    receiver.sent = at->sent;
    receiver.lost = at->lost;
    receiver.sent_ms = at->sent_ms;
    receiver.lost_ms = at->lost_ms;
    memcpy(receiver.why, at->why, sizeof receiver.why);
    *at = receiver;
    apply_revised(apply);
}

static void drop(const struct apply *apply, int slot)
{
    apply_note(apply, HISTORY_NOTIFY_DELETE, apply->table->receivers[slot].name);
    memset(&apply->table->receivers[slot], 0, sizeof apply->table->receivers[slot]);
    apply_revised(apply);
}

/* The slot of the one that the command is about; SLOT_NONE: there is none, or, with the outcome set, another one than was decided on. */
static int find(const struct apply *apply)
{
    int slot = table_receiver_by_name(apply->table, apply->command->notify.name);
    uint64_t now = slot == SLOT_NONE ? 0 : apply->table->receivers[slot].changed;

    if (RULE(L0) && now != apply->command->notify.changed) {
        refuse(apply, OUTCOME_STALE, "notification %s was changed meanwhile", apply->command->notify.name);
    }
    return slot;
}

void apply_notify_set(const struct apply *apply)
{
    const struct receiver *wanted = &apply->command->notify.spec;
    int slot = find(apply), holder;

    if (apply->outcome->code != OUTCOME_DONE || !apply_receiver_may(apply, wanted)) {
        return;
    }
    holder = table_receiver_by_name(apply->table, wanted->name);
    if (holder != SLOT_NONE && holder != slot) {
        refuse(apply, OUTCOME_CONFLICT, "there is a notification %s already", wanted->name);
        return;
    }
    slot = slot == SLOT_NONE ? SLOT_FREE(apply->table->receivers) : slot;
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_LIMIT, "no room for notification %s: there are 16 already", wanted->name);
        return;
    }
    put(apply, slot, wanted);
}

void apply_notify_delete(const struct apply *apply)
{
    int slot = find(apply);

    if (apply->outcome->code != OUTCOME_DONE) {
        return;
    }
    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no notification %s", apply->command->notify.name);
        return;
    }
    drop(apply, slot);
}

/* An event of its own, which goes the way of all others. */
void apply_notify_test(const struct apply *apply)
{
    int slot = table_receiver_by_name(apply->table, apply->command->notify.name);

    if (slot == SLOT_NONE) {
        refuse(apply, OUTCOME_NOT_FOUND, "there is no notification %s", apply->command->notify.name);
        return;
    }
    apply_note(apply, HISTORY_NOTIFY_TEST, apply->table->receivers[slot].name);
    apply_changed(apply);
}

/* ------------------------------------------------------------------ messages */

static void follow(const struct apply *apply, struct receiver *receiver, const struct delivery_item *item)
{
    bool idle = receiver->end == 0, ends = item->end == receiver->end;
    /* Without a new event: that VIPs which it was told of are held again. */
    bool again = apply->table->format >= 3 && receiver->unheld > 0 && item->end == receiver->told;

    if (item->what == DELIVERY_BEGINS && idle && (item->end > receiver->told || again) && item->end <= apply->table->n_history) {
        receiver->end = item->end;
        receiver->begun_ms = apply->command->at_ms;
        receiver->sender = apply->command->delivery.sender;
    } else if (item->what == DELIVERY_SKIPS && idle && item->end > receiver->told && item->end <= apply->table->n_history) {
        receiver->told = item->end;
        receiver->unheld = item->unheld;
    } else if ((item->what == DELIVERY_DONE || item->what == DELIVERY_LOST) && !idle && ends) {
        receiver->told = receiver->end;
        receiver->unheld = item->unheld;
        receiver->end = 0;
        if (item->what == DELIVERY_DONE) {
            receiver->sent++;
            receiver->sent_ms = apply->command->at_ms;
            return;
        }
        receiver->lost++;
        receiver->lost_ms = apply->command->at_ms;
        memcpy(receiver->why, item->why, sizeof receiver->why);
        apply_note(apply, HISTORY_NOTIFY_LOST, receiver->name);
    }
}

/* What does not fit to what the table has was decided on an older one, and says nothing. */
void apply_delivery(const struct apply *apply)
{
    FOR_FIRST(item, apply->command->delivery.items, apply->command->delivery.n_items) {
        int slot = table_receiver_by_name(apply->table, item->name);

        if (slot != SLOT_NONE && apply->table->receivers[slot].created == item->created) {
            follow(apply, &apply->table->receivers[slot], item);
        }
    }
}

/* ------------------------------------------------------------------ of a document */

bool apply_receivers_may(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;
    int n = 0;

    if (wanted->n_receivers > 0 && format_since(COMMAND_NOTIFY_SET) > apply->table->format) {
        return refuse(apply, OUTCOME_INVALID, "the cluster uses an older format, without notifications");
    }
    FOR_FIRST(receiver, apply->table->receivers, RECEIVERS_MAX) {
        n += receiver->name[0] != '\0';
    }
    for (uint32_t i = 0; i < wanted->n_receivers; i++) {
        const struct receiver_item *item = &wanted->receivers[i];
        int slot = table_receiver_by_name(apply->table, item->spec.name);

        if ((i > 0 && strcmp(wanted->receivers[i - 1].spec.name, item->spec.name) >= 0) || (item->gone && slot == SLOT_NONE)) {
            return refuse(apply, OUTCOME_STALE, "the notifications were changed meanwhile");
        }
        if (!item->gone && !apply_receiver_may(apply, &item->spec)) {
            return false;
        }
        n += item->gone ? -1 : slot == SLOT_NONE;
    }
    if (n > RECEIVERS_MAX) {
        refuse(apply, OUTCOME_LIMIT, "more than 16 notifications");
    }
    return n <= RECEIVERS_MAX;
}

void apply_receivers_put(const struct apply *apply)
{
    const struct apply_command *wanted = &apply->command->apply;

    FOR_FIRST(receiver, wanted->receivers, wanted->n_receivers) {
        if (receiver->gone) {
            drop(apply, table_receiver_by_name(apply->table, receiver->spec.name));
        }
    }
    for (uint32_t i = 0; i < wanted->n_receivers; i++) {
        int slot = table_receiver_by_name(apply->table, wanted->receivers[i].spec.name);

        if (!wanted->receivers[i].gone) {
            put(apply, slot != SLOT_NONE ? slot : SLOT_FREE(apply->table->receivers), &wanted->receivers[i].spec);
        }
    }
}
