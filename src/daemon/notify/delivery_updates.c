/* Records the state of deliveries in the replicated table. */

#include <stdlib.h>

#include "daemon/cluster/forward.h"
#include "daemon/notify/notifications_private.h"

#define PROPOSE_INTERVAL_MS 1000
#define REPORT_ARENA_BYTES 4096

void delivery_updates_set(struct receiver_state *state, enum delivery what)
{
    const struct receiver *receiver = get_receiver(state);

    state->update = (struct delivery_item){.created = receiver->created,
                                           .what = what,
                                           .end = receiver->end,
                                           .unheld = state->update.unheld,
                                           .number = receiver_get_message_number(receiver)};
    TEXT_COPY(state->update.name, receiver->name);
    state->notifications->next_poll_ms = 0;
}

/* Returns whether state->update need not be proposed any more, because the table has it or it is obsolete. */
static bool is_update_applied_or_obsolete(const struct receiver_state *state)
{
    const struct receiver *receiver = get_receiver(state);
    const struct delivery_item *update = &state->update;

    if (update->number != receiver_get_message_number(receiver)) {
        return true;
    }
    switch (update->what) {
    case DELIVERY_NONE:
        return true;
    case DELIVERY_BEGINS:
        if (update->end == receiver->told) {
            /* The message has no events. It has only alerts, or says that VIPs are back. */
            const struct alert_backlog backlog = get_backlog(state);
            bool has_alerts = update->resolves ? backlog.has_ended : backlog.has_new;

            return receiver->end != 0 || (receiver->unheld == 0 && !has_alerts);
        }
        return receiver->end != 0 || receiver->told >= update->end;
    case DELIVERY_SKIPS:
        return receiver->end != 0 || receiver->told >= update->end;
    case DELIVERY_DONE:
    case DELIVERY_LOST:
        return receiver->end != update->end;
    }
    abort();
}

void delivery_updates_propose(struct notifications *notifications, uint64_t now_ms)
{
    struct command command = {.type = COMMAND_DELIVERY,
                              .at_ms = daemon_wall_ms(),
                              .delivery = {.sender = notifications->context->self}};

    FOR_ALL(state, notifications->receivers) {
        if (state->update.what == DELIVERY_NONE) {
            continue;
        }
        if (is_update_applied_or_obsolete(state)) {
            state->update = (struct delivery_item){.what = DELIVERY_NONE};
            state->proposed_ms = 0;
            notifications->next_poll_ms = 0;
        } else if (state->proposed_ms == 0 || now_ms >= state->proposed_ms + PROPOSE_INTERVAL_MS) {
            state->proposed_ms = now_ms;
            command.delivery.items[command.delivery.n_items++] = state->update;
        }
    }
    if (command.delivery.n_items == 0) {
        return;
    }
    if (raft_node_propose(notifications->raft, &command) == 0) {
        FOR_ALL(state, notifications->receivers) {
            state->proposed_ms = 0;
        }
    }
}

/* Returns whether this node has begun the receiver's pending message, and runs no program for it. */
static bool is_idle_sender(const struct receiver_state *state)
{
    const struct receiver *receiver = get_receiver(state);

    return receiver->end != 0 && receiver->sender == state->notifications->context->self &&
           state->child == NULL;
}

/* The leader takes a report with the key `name` for a delivery. */
static const struct value *make_report(const struct receiver_state *state, struct value_arena *arena)
{
    const struct delivery_item *update = &state->update;
    const struct receiver *receiver = get_receiver(state);

    if (update->what == DELIVERY_DONE) {
        return value_row(arena, "name %s, created %ju, end %ju, unheld %u, number %ju", update->name,
                         update->created, update->end, update->unheld, update->number);
    }
    return value_row(arena, "undelivered %s, created %ju, end %ju", receiver->name, receiver->created,
                     receiver->end);
}

void delivery_updates_report_to_leader(struct notifications *notifications, uint64_t now_ms)
{
    FOR_ALL(state, notifications->receivers) {
        if (state->update.what != DELIVERY_DONE || is_update_applied_or_obsolete(state)) {
            state->update.what = DELIVERY_NONE;
        }
        bool has_news = state->update.what == DELIVERY_DONE || is_idle_sender(state);
        if (!has_news || now_ms < state->proposed_ms + PROPOSE_INTERVAL_MS) {
            continue;
        }
        state->proposed_ms = now_ms;
        AUTO_ARENA(arena, REPORT_ARENA_BYTES);
        const struct value *args = make_report(state, &arena);
        /* The report is repeated until the table has the update. */
        (void)forward_notify_leader(notifications->context, notifications->members, "notify.report", args,
                                    &arena);
    }
}

void notifications_receive_report(struct notifications *notifications, uint64_t from,
                                  const struct control_request *request)
{
    const struct table *table = notifications->context->table;
    const char *undelivered = value_get_string(request->args, "undelivered", "");
    int slot = table_receiver_by_name(table, value_get_string(request->args, "name", undelivered));

    if (quorum_alert_receive_report(notifications->quorum_alert, request->args) ||
        notification_relay_receive_report(notifications->relay, from, request->args)) {
        return;
    }
    if (slot == SLOT_NONE) {
        return;
    }
    const struct receiver *receiver = &table->receivers[slot];
    if (receiver->sender != from || receiver->created != value_get_uint(request->args, "created", 0)) {
        return;
    }
    if (receiver->end == 0 || receiver->end != value_get_uint(request->args, "end", 0)) {
        return;
    }
    uint64_t number = receiver_get_message_number(receiver);
    if (value_get_uint(request->args, "number", number) != number) {
        return;
    }
    struct receiver_state *state = &notifications->receivers[slot];
    if (undelivered[0] != '\0') {
        state->is_sender_idle = true;
        return;
    }
    delivery_updates_set(state, DELIVERY_DONE);
    state->update.unheld = (uint32_t)MIN(value_get_uint(request->args, "unheld", 0), VIPS_MAX);
}
