/* Decides when the alerts and events for a receiver become a message. */

#include "daemon/notify/notifications_private.h"

#define VIP_STATE_REASON_SIZE 192

/* Events that follow each other closely are gathered into one message. */
#define GATHER_QUIET_MS 1500u /* Gathering ends after this long without an event, if no VIP is moving. */
#define GATHER_MAX_MS 10000u
#define GATHER_PAGE_MS 1000u /* A new critical alert waits only for the alerts of the next scans. */
/* The interval of checks whether VIPs that were reported as down are up again, which may cause no event. */
#define RECOVERY_POLL_MS 2000u

/*
 * After BURST_MESSAGES messages within BURST_WINDOW_MS, events are gathered for BURST_GATHER_MS before each
 * further message. That does not apply to a new critical alert.
 */
#define BURST_WINDOW_MS 600000u
#define BURST_GATHER_MS 60000u

static bool is_message_rate_limited(const struct receiver_state *state, uint64_t now_ms)
{
    uint64_t oldest_ms = state->message_ms[state->n_messages % BURST_MESSAGES];

    return state->n_messages >= BURST_MESSAGES && now_ms - oldest_ms < BURST_WINDOW_MS;
}

/*
 * Returns whether any VIP is moving between nodes, or may soon get an alert. A VIP that no node can hold does
 * not count otherwise. The result is cached for one poll interval, because all VIPs are scanned.
 */
static bool is_any_vip_moving(struct notifications *notifications, uint64_t now_ms)
{
    const struct context *context = notifications->context;
    char reason[VIP_STATE_REASON_SIZE];
    time_ns now = daemon_now();

    if (notifications->watch != NULL && notifications->watch->is_outage_undecided) {
        return true;
    }
    if (now_ms < notifications->is_vip_moving_until_ms) {
        return notifications->is_vip_moving;
    }
    notifications->is_vip_moving = false;
    notifications->is_vip_moving_until_ms = now_ms + POLL_INTERVAL_MS;
    FOR_USED_VIPS(slot, vip, context->table) {
        if (vip_state_moves(core_vip_state(context->core, slot, now, reason))) {
            notifications->is_vip_moving = true;
            break;
        }
    }
    return notifications->is_vip_moving;
}

/* Finds out whether the events up to now call for a message to the receiver. */
static struct notice_due find_due_message(const struct receiver_state *state)
{
    struct api_view view = view_make(state->notifications->view, false);
    struct notice_due due;

    notice_check_if_message_is_due(&view, get_receiver(state), view.table->n_history, &due);
    return due;
}

/*
 * Marks the new events in the table's history as seen, and starts or prolongs the gathering. Returns whether
 * one of them is a request to send a test message to this receiver.
 */
static bool mark_new_events_as_seen(struct receiver_state *state, uint64_t now_ms)
{
    const struct table *table = state->notifications->context->table;
    const struct receiver *receiver = get_receiver(state);

    state->n_events_seen = MAX(state->n_events_seen, receiver->told);
    if (table->n_history <= state->n_events_seen) {
        return false;
    }
    bool has_test = notice_has_test_event(table, receiver, state->n_events_seen, table->n_history);
    state->n_events_seen = table->n_history;
    state->last_event_ms = now_ms;
    if (state->first_event_ms == 0) {
        state->first_event_ms = now_ms;
    }
    return has_test;
}

/* Starts or prolongs the gathering if the receiver's alerts have changed. Returns whether they are due now.
 */
static bool gather_alerts(struct receiver_state *state, uint64_t now_ms)
{
    const struct alerts *alerts = &state->notifications->context->table->alerts;
    const struct alert_backlog backlog = get_backlog(state);
    bool has_changed = state->alerts_seen != alerts->changed;

    state->alerts_seen = alerts->changed;
    if (!backlog.has_new_critical) {
        state->page_due_ms = 0;
    } else if (state->page_due_ms == 0) {
        state->page_due_ms = now_ms + GATHER_PAGE_MS;
    }
    if (!backlog.has_new && !backlog.has_ended) {
        return false;
    }
    if (has_changed) {
        state->last_event_ms = now_ms;
    }
    if (state->first_event_ms == 0) {
        if (!has_changed) {
            return true; /* These alerts were gathered for the last message, which could not take them all. */
        }
        state->first_event_ms = now_ms;
    }
    return state->page_due_ms != 0 && now_ms >= state->page_due_ms;
}

/* Starts to gather a message if VIPs that the last message has reported as down are up again. */
static void poll_for_recovered_vips(struct receiver_state *state, uint64_t now_ms)
{
    if (get_receiver(state)->unheld == 0 || now_ms < state->next_recovery_poll_ms) {
        return;
    }
    state->next_recovery_poll_ms = now_ms + RECOVERY_POLL_MS;
    if (find_due_message(state).any) {
        state->first_event_ms = now_ms;
        state->last_event_ms = now_ms;
    }
}

bool message_gathering_poll(struct receiver_state *state, uint64_t now_ms)
{
    bool are_alerts_due = gather_alerts(state, now_ms);

    if (mark_new_events_as_seen(state, now_ms) || are_alerts_due) {
        return true;
    }
    if (state->first_event_ms == 0) {
        poll_for_recovered_vips(state, now_ms);
    }
    if (state->first_event_ms == 0) {
        return false;
    }
    if (is_message_rate_limited(state, now_ms)) {
        return now_ms >= state->first_event_ms + BURST_GATHER_MS;
    }
    if (now_ms >= state->first_event_ms + GATHER_MAX_MS) {
        return true;
    }
    return now_ms >= state->last_event_ms + GATHER_QUIET_MS &&
           !is_any_vip_moving(state->notifications, now_ms);
}

void message_gathering_finish(struct receiver_state *state, uint64_t now_ms)
{
    struct api_view view = view_make(state->notifications->view, false);
    const struct delivery_item plan = notice_plan_message(&view, get_slot(state));

    delivery_updates_set(state, plan.what);
    state->update.end = plan.end;
    state->update.unheld = 0;
    state->update.resolves = plan.resolves;
    state->n_events_seen = MIN(state->n_events_seen, plan.end); /* Later events are gathered again. */
    state->page_due_ms = 0;
    state->first_event_ms = 0;
    state->last_event_ms = 0;
    state->pending_addresses = 0;
    state->next_attempt_ms = 0;
    state->is_relay_due = false;
    state->n_failures = 0;
    if (plan.what == DELIVERY_BEGINS) {
        state->message_ms[state->n_messages % BURST_MESSAGES] = now_ms;
        state->n_messages++;
    }
}
