#include "daemon/notify/notifications.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "api/notify/alert_watch.h"
#include "base/backoff.h"
#include "daemon/cluster/forward.h"
#include "daemon/notify/notification_program.h"
#include "daemon/notify/notification_relay.h"
#include "daemon/notify/owed_resolutions.h"
#include "daemon/notify/quorum_alert.h"
#include "daemon/programs/hooks.h"

#define POLL_INTERVAL_MS 100u
#define PROPOSE_INTERVAL_MS 1000
#define REPORT_ARENA_BYTES 4096
/* The leader looks for problems at this interval, which grows by SCAN_INTERVAL_PER_VIP_US for each VIP. */
#define SCAN_GAP_MAX_MS 5000u
#define SCAN_INTERVAL_MS 500u
#define SCAN_INTERVAL_PER_VIP_US 100u
#define AWAITED_SCANS_MAX 2 /* The changes of one scan are in the table by the next. */
/*
 * The time limit for analysing which further node failures the cluster survives. If the analysis takes
 * longer, the message leaves it out.
 */
#define SURVEY_BUDGET_MS 2u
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
#define BURST_MESSAGES 6
#define BURST_WINDOW_MS 600000u
#define BURST_GATHER_MS 60000u

#define REPEAT_ALERTS_MS 30000u
#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u
#define REJECTED_ATTEMPTS_MAX 8 /* attempts to deliver a message that the receiver rejects */
#define GIVE_UP_AFTER_MS 86400000

/* The leader's state for one receiver. */
struct receiver_state
{
    struct notifications *notifications;
    uint64_t created_index; /* identifies the receiver in this slot; 0 if there is none */

    /*
     * The change of the receiver's delivery state that still has to be committed to the table. Its `what` is
     * DELIVERY_NONE if there is none.
     */
    struct delivery_item update;
    uint64_t proposed_ms;

    /* The gathering of the next message. */
    uint8_t n_awaited_scans; /* A new receiver's first message waits for the alerts that concern it. */
    uint64_t n_events_seen;  /* how many events of the table's history have been examined */
    uint64_t alerts_seen;    /* the log index of the last change of the alerts that has been examined */
    uint64_t page_due_ms;    /* when a new critical alert is sent, or 0 if there is none */
    uint64_t first_event_ms; /* 0 while nothing is being gathered */
    uint64_t last_event_ms;
    uint64_t next_recovery_poll_ms;
    uint64_t message_ms[BURST_MESSAGES]; /* a ring with the times at which the last messages began */
    unsigned n_messages;

    uint64_t next_repetition_ms; /* when an Alertmanager gets the firing alerts again */

    /* The delivery of the current message. */
    struct child *child;
    bool is_test;
    bool is_relay_due;         /* Other nodes get the message before this node tries again. */
    uint64_t foreign_since_ms; /* when this node first saw that a former leader had begun the message */
    bool is_sender_idle;       /* That former leader has reported that it is not delivering the message. */
    uint32_t n_failures;
    uint64_t first_failure_ms;
    uint64_t next_attempt_ms;
    uint64_t pending_addresses;
    uint64_t n_events_hurried; /* Test events up to this position have already caused an early attempt. */
    char error[RECEIVER_WHY_SIZE];
};

struct notifications
{
    const struct context *context;
    struct raft_node *raft;
    const struct members *members;
    struct view_source *view;
    struct quorum_alert *quorum_alert;
    struct owed_resolutions *owed_resolutions;
    struct notification_relay *relay;
    uint64_t next_poll_ms;
    /*
     * The receiver at which the next poll continues. One poll composes at most one message, because a
     * message about thousands of VIPs takes time.
     */
    int next_receiver;
    bool is_vip_moving;
    uint64_t is_vip_moving_until_ms; /* `is_vip_moving` is cached until this time. */
    struct alert_watch *watch;       /* NULL until this node leads a cluster that has receivers */
    uint64_t next_scan_ms;
    char notify_path[PATH_MAX];
    struct receiver_state receivers[RECEIVERS_MAX];
};

static int get_slot(const struct receiver_state *state)
{
    return (int)(state - state->notifications->receivers);
}

static const struct receiver *get_receiver(const struct receiver_state *state)
{
    return &state->notifications->context->table->receivers[get_slot(state)];
}

/*
 * Records `what` as the new delivery state of the receiver's current message, to be committed to the table.
 * The message's count of VIPs that are down is kept.
 */
static void set_pending_delivery_update(struct receiver_state *state, enum delivery what)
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

/* ---------------------------------------------------------------- Alerts */

static void count_awaited_scan(struct notifications *notifications, bool has_changes)
{
    FOR_ALL(state, notifications->receivers) {
        state->n_awaited_scans = has_changes && state->n_awaited_scans > 0 ? state->n_awaited_scans - 1 : 0;
    }
}

static void stop_watching_alerts(struct notifications *notifications)
{
    count_awaited_scan(notifications, false);
    if (notifications->watch != NULL) {
        alert_watch_reset(notifications->watch);
    }
}

/* Proposes the alerts that have begun or ended. Returns whether it has scanned the cluster for them. */
static bool poll_alerts(struct notifications *notifications, uint64_t now_ms)
{
    const struct context *context = notifications->context;
    const struct table *table = context->table;

    if (!core_has_quorum(context->core, daemon_now()) ||
        (!table_has_receivers(table) && table->alerts.n == 0)) {
        stop_watching_alerts(notifications);
        return false;
    }
    if (now_ms < notifications->next_scan_ms) {
        return false;
    }
    /* A leader that has stood still knows as little as a new one. */
    if (notifications->watch != NULL && now_ms >= notifications->next_scan_ms + SCAN_GAP_MAX_MS) {
        alert_watch_reset(notifications->watch);
    }
    notifications->next_scan_ms =
        now_ms + SCAN_INTERVAL_MS + (uint64_t)table->vips_end * SCAN_INTERVAL_PER_VIP_US / 1000;
    if (notifications->watch == NULL) {
        notifications->watch = daemon_alloc(sizeof *notifications->watch);
    }
    struct alert_watch *watch = notifications->watch;
    struct api_view view = view_make_with_diagnostics(notifications->view, false);

    alert_watch_scan(watch, &view);
    count_awaited_scan(notifications, watch->n_changes > 0);

    uint16_t paged = quorum_alert_take_paged_receivers(notifications->quorum_alert);
    if (watch->n_changes > 0 || paged != 0) {
        const struct command command = {
            .type = COMMAND_DELIVERY,
            .at_ms = daemon_wall_ms(),
            .delivery = {.sender = context->self,
                         .n_alerts = watch->n_changes,
                         .alerts = watch->changes,
                         .paged = paged},
        };
        (void)raft_node_propose(notifications->raft, &command); /* The next scan finds what is missing. */
    }
    return true;
}

static struct alert_backlog get_backlog(const struct receiver_state *state)
{
    return alerts_get_backlog(&state->notifications->context->table->alerts, get_slot(state));
}

/* ---------------------------------------------------------------- The gathering of events */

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

/* Checks the table's history for new events. Returns whether the gathered events should be sent now. */
static bool gather_events(struct receiver_state *state, uint64_t now_ms)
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

/*
 * Ends the gathering, and prepares the table update that begins a message about the gathered events. If none
 * of them concerns the receiver, the update marks them as skipped.
 */
static void finish_gathering_events(struct receiver_state *state, uint64_t now_ms)
{
    struct api_view view = view_make(state->notifications->view, false);
    const struct delivery_item plan = notice_plan_message(&view, get_slot(state));

    set_pending_delivery_update(state, plan.what);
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

/* ---------------------------------------------------------------- Attempts at delivery */

/* Schedules the next attempt, or gives the message up. */
static void record_failed_attempt(struct receiver_state *state, bool is_rejected, const char *error)
{
    const struct backoff backoff = {.first_ms = RETRY_FIRST_MS, .max_delay_ms = RETRY_MAX_MS};
    uint64_t now_ms = daemon_now_ms();

    if (state->n_failures == 0) {
        state->first_failure_ms = now_ms;
    }
    state->n_failures++;
    state->next_attempt_ms = now_ms + backoff_delay_ms(backoff, state->n_failures);
    TEXT_COPY(state->error, error[0] != '\0' ? error : "no reason was given");

    bool gives_up = (is_rejected && state->n_failures >= REJECTED_ATTEMPTS_MAX) ||
                    now_ms - state->first_failure_ms > GIVE_UP_AFTER_MS;
    log_write(gives_up ? LOG_NOTIFY_LOST : LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"",
              get_receiver(state)->name, state->n_failures, state->error);
    if (gives_up) {
        set_pending_delivery_update(state, DELIVERY_LOST);
        TEXT_COPY(state->update.why, state->error);
    }
}

static void record_delivery(struct receiver_state *state, const char *output)
{
    const char *name = get_receiver(state)->name;

    set_pending_delivery_update(state, DELIVERY_DONE);
    state->pending_addresses = 0;
    state->n_failures = 0;
    if (output[0] != '\0') {
        log_write(LOG_NOTIFY, "notification=%s but=\"%s\"", name, output);
    } else {
        log_write(LOG_NOTIFY, "notification=%s", name);
    }
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct receiver_state *state = ud;
    const struct receiver *receiver = get_receiver(state);
    const char *output = result->output;
    int status = result->end == CHILD_EXITED ? result->code : -1;
    char error[RECEIVER_WHY_SIZE];

    state->child = NULL;
    if (receiver->name[0] == '\0' || receiver->created != state->created_index || receiver->end == 0) {
        return; /* The receiver has been deleted, or its message is no longer pending. */
    }
    if (result->passed) {
        record_delivery(state, output);
        return;
    }
    if (status == NOTIFY_EXIT_PARTIAL && receiver->way == RECEIVER_MAIL) {
        state->pending_addresses = notification_program_parse_pending(state->pending_addresses, &output);
    }
    if (result->end == CHILD_TIMED_OUT) {
        TEXT_PRINT(error, "timed out after %u s", NOTIFICATION_TIMEOUT_MS / 1000);
    } else {
        TEXT_PRINT(error, "%.150s", output[0] != '\0' ? output : result->why);
    }
    record_failed_attempt(state, receiver->way == RECEIVER_EXEC || status == NOTIFY_EXIT_REJECTED, error);

    /* `vipctl notify test` must get the time to report that this node has failed. */
    bool is_user_waiting = state->is_test && state->n_failures == 1;
    state->is_relay_due =
        !is_user_waiting && (receiver->way == RECEIVER_EXEC || status == NOTIFY_EXIT_UNREACHABLE);
}

static void on_message_relayed(void *ud, int slot, bool is_partial, const char *output)
{
    struct notifications *notifications = ud;
    struct receiver_state *state = &notifications->receivers[slot];

    if (is_partial) {
        state->pending_addresses = notification_program_parse_pending(state->pending_addresses, &output);
        return;
    }
    record_delivery(state, output);
}

static void attempt_delivery(struct receiver_state *state)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    struct notifications *notifications = state->notifications;
    struct api_view view = view_make(notifications->view, false);
    bool is_relayed = state->is_relay_due;

    state->is_relay_due = false;
    (void)view_advance_failure_analysis(notifications->view, &view,
                                        SURVEY_BUDGET_MS); /* An incomplete analysis is left out. */
    AUTO_FREE struct notice *notice = notice_compose_message(&view, get_receiver(state));
    state->update = (struct delivery_item){.what = DELIVERY_NONE};
    if (!notice) {
        record_failed_attempt(state, false, strerror(ENOMEM));
        return;
    }
    state->update.unheld = notice->missed;
    state->is_test = notice->test;
    const struct notification_job job = {.notice = notice,
                                         .notify_path = notifications->notify_path,
                                         .pending_addresses = state->pending_addresses};
    if (is_relayed) {
        notification_relay_begin_round(notifications->relay, get_slot(state), &job);
        return;
    }
    int err = notification_program_start(notifications->context, &job, &OPS, state, &state->child);
    if (err != 0) {
        record_failed_attempt(state, false, err == -EINVAL ? HOOKS_NO_PROGRAM : strerror(-err));
    }
}

static void on_repetition_ended(void *ud, const struct child_result *result)
{
    struct receiver_state *state = ud;

    state->child = NULL; /* A failure needs no retry, because the next repetition follows. */
}

/* Sends the firing alerts to an Alertmanager again, which forgets them when it restarts. Returns whether a
 * repetition was due. */
static bool repeat_firing_alerts(struct receiver_state *state, uint64_t now_ms)
{
    static const struct child_ops OPS = {.ended = on_repetition_ended};
    struct notifications *notifications = state->notifications;

    if (now_ms < state->next_repetition_ms ||
        !notification_program_is_for_alertmanager(get_receiver(state))) {
        return false;
    }
    state->next_repetition_ms = now_ms + REPEAT_ALERTS_MS;

    struct api_view view = view_make(notifications->view, false);
    AUTO_FREE struct notice *notice = notice_compose_repetition(&view, get_receiver(state));
    if (notice != NULL) {
        const struct notification_job job = {.notice = notice, .notify_path = notifications->notify_path};

        if (notification_program_start(notifications->context, &job, &OPS, state, &state->child) != 0) {
            state->next_repetition_ms = now_ms + RETRY_FIRST_MS;
        }
    }
    return true;
}

/*
 * Returns whether to wait before sending a message that a former leader has begun. That node may have
 * delivered the message already, and gets some time to report that.
 */
static bool must_await_former_leader(struct receiver_state *state, uint64_t now_ms)
{
    const struct context *context = state->notifications->context;
    uint64_t sender = get_receiver(state)->sender;
    const struct node *node = context_find_node(context, sender);

    if (sender == context->self || state->is_sender_idle) {
        return false;
    }
    if (state->foreign_since_ms == 0) {
        state->foreign_since_ms = now_ms;
    }
    return node && node->status == NODE_ADMITTED &&
           now_ms < state->foreign_since_ms + NOTIFICATION_TIMEOUT_MS;
}

/*
 * Gathers events for one receiver, or attempts a delivery to it. Returns whether it has done expensive work,
 * which is to end a gathering or to compose a message.
 */
static bool poll_receiver(struct receiver_state *state, uint64_t now_ms)
{
    const struct table *table = state->notifications->context->table;
    const struct receiver *receiver = get_receiver(state);
    uint64_t created_index = receiver->name[0] != '\0' ? receiver->created : 0;

    if (state->created_index != created_index) {
        child_abandon(state->child);
        *state = (struct receiver_state){.notifications = state->notifications,
                                         .created_index = created_index,
                                         .n_awaited_scans = AWAITED_SCANS_MAX,
                                         .n_events_seen = receiver->told};
        state->notifications->next_scan_ms = 0;
    }
    if (created_index == 0 || state->update.what != DELIVERY_NONE || state->child) {
        return false;
    }
    if (receiver->end == 0) {
        state->foreign_since_ms = 0;
        state->is_sender_idle = false;
        if (state->n_awaited_scans > 0) {
            return false;
        }
        if (!gather_events(state, now_ms)) {
            return repeat_firing_alerts(state, now_ms);
        }
        finish_gathering_events(state, now_ms);
        return true;
    }
    if (notice_has_test_event(table, receiver, MAX(state->n_events_seen, state->n_events_hurried),
                              table->n_history)) {
        /*
         * A new test request triggers an immediate retry: the user may have repaired the receiver, and is
         * waiting. The test itself gets its own message later.
         */
        state->next_attempt_ms = now_ms;
        state->n_events_hurried = table->n_history;
        state->is_relay_due = false;
        notification_relay_end_round(state->notifications->relay, get_slot(state));
    }
    if (state->page_due_ms == 0 && get_backlog(state).has_new_critical) {
        /* A page waits behind this message, so the message does not wait for its next retry. */
        state->page_due_ms = now_ms;
        state->next_attempt_ms = now_ms;
    }
    if (notification_relay_poll_round(state->notifications->relay, get_slot(state))) {
        return false;
    }
    if ((now_ms < state->next_attempt_ms && !state->is_relay_due) ||
        must_await_former_leader(state, now_ms)) {
        return false;
    }
    attempt_delivery(state);
    return true;
}

/* ---------------------------------------------- Recording the state of deliveries in the replicated table */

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

/* Proposes the updates of all receivers as one command. */
static void propose_delivery_updates(struct notifications *notifications, uint64_t now_ms)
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

/* Tells the current leader what has become of the messages that this node began as the leader. */
static void report_deliveries_to_leader(struct notifications *notifications, uint64_t now_ms)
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
    set_pending_delivery_update(state, DELIVERY_DONE);
    state->update.unheld = (uint32_t)MIN(value_get_uint(request->args, "unheld", 0), VIPS_MAX);
}

void notifications_poll(struct notifications *notifications)
{
    const struct context *context = notifications->context;
    uint64_t now_ms = daemon_now_ms();

    quorum_alert_poll(notifications->quorum_alert);
    owed_resolutions_poll(notifications->owed_resolutions);
    if (now_ms < notifications->next_poll_ms || context->table->cluster_id == 0) {
        return;
    }
    if (context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(context)) {
        return;
    }
    if (!core_is_leader(context->core)) {
        notifications->next_poll_ms = now_ms + POLL_INTERVAL_MS;
        notifications->next_receiver = 0;
        stop_watching_alerts(notifications);
        report_deliveries_to_leader(notifications, now_ms);
        return;
    }
    if (poll_alerts(notifications, now_ms)) {
        return;
    }
    while (notifications->next_receiver < RECEIVERS_MAX) {
        struct receiver_state *state = &notifications->receivers[notifications->next_receiver++];
        if (poll_receiver(state, now_ms)) {
            return;
        }
    }
    notifications->next_receiver = 0;
    notifications->next_poll_ms = now_ms + POLL_INTERVAL_MS;
    propose_delivery_updates(notifications, now_ms);
}

/*
 * Fills in the failed attempts, the last error and the time of the next attempt for one receiver. Returns
 * false if this node is not the leader, and so knows nothing about deliveries.
 */
static bool get_delivery_state(const void *ud, int slot, struct api_delivery_state *ret)
{
    const struct notifications *notifications = ud;
    const struct receiver_state *state = &notifications->receivers[slot];
    uint64_t now_ms = daemon_now_ms();

    if (!core_is_leader(notifications->context->core)) {
        return false;
    }
    bool is_same_receiver = state->created_index != 0 && state->created_index == get_receiver(state)->created;
    uint64_t delay_ms = MAX(state->next_attempt_ms, now_ms) - now_ms;
    *ret = (struct api_delivery_state){.tries = is_same_receiver ? state->n_failures : 0,
                                       .why = state->error,
                                       .next_ms = daemon_wall_ms() + (int64_t)delay_ms};
    return true;
}

struct api_notices notifications_get_api_callbacks(const struct notifications *notifications)
{
    return (struct api_notices){.ud = notifications, .state = get_delivery_state};
}

/* ---------------------------------------------------------------- Start and stop */

struct notifications *notifications_new(const struct context *context, struct raft_node *raft,
                                        const struct members *members, struct storage *storage,
                                        struct view_source *view, struct holder_survey *survey)
{
    const struct quorum_alert_deps deps = {
        .members = members, .storage = storage, .view = view, .survey = survey};
    struct notifications *notifications = daemon_alloc(sizeof *notifications);

    notifications->context = context;
    notifications->raft = raft;
    notifications->members = members;
    notifications->view = view;
    FOR_ALL(state, notifications->receivers) {
        state->notifications = notifications;
    }
    notification_program_find(notifications->notify_path);
    notifications->quorum_alert = quorum_alert_new(context, &deps, notifications->notify_path);
    notifications->owed_resolutions =
        owed_resolutions_new(context, storage, view, notifications->notify_path);
    notifications->relay = notification_relay_new(context, members, notifications->notify_path,
                                                  on_message_relayed, notifications);
    return notifications;
}

void notifications_free(struct notifications *notifications)
{
    quorum_alert_free(notifications->quorum_alert);
    owed_resolutions_free(notifications->owed_resolutions);
    notification_relay_free(notifications->relay);
    free(notifications->watch);
    free(notifications);
}

void notifications_resolve_before_leaving(struct notifications *notifications)
{
    quorum_alert_resolve_before_leaving(notifications->quorum_alert);
    owed_resolutions_send_all(notifications->owed_resolutions);
}

void notifications_close(struct notifications *notifications)
{
    notification_relay_close(notifications->relay);
    quorum_alert_close(notifications->quorum_alert);
    owed_resolutions_close(notifications->owed_resolutions);
    FOR_ALL(state, notifications->receivers) {
        child_abandon(state->child);
        state->child = NULL;
    }
}
