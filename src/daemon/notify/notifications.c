#include "daemon/notify/notifications.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "daemon/notify/notification_program.h"
#include "daemon/notify/notifications_private.h"
#include "daemon/programs/hooks.h"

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

#define REPEAT_ALERTS_MS 30000u
#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u
#define REJECTED_ATTEMPTS_MAX 8 /* attempts to deliver a message that the receiver rejects */
#define GIVE_UP_AFTER_MS 86400000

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
        delivery_updates_set(state, DELIVERY_LOST);
        TEXT_COPY(state->update.why, state->error);
    }
}

static void record_delivery(struct receiver_state *state, const char *output)
{
    const char *name = get_receiver(state)->name;

    delivery_updates_set(state, DELIVERY_DONE);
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
        if (!message_gathering_poll(state, now_ms)) {
            return repeat_firing_alerts(state, now_ms);
        }
        message_gathering_finish(state, now_ms);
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
        delivery_updates_report_to_leader(notifications, now_ms);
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
    delivery_updates_propose(notifications, now_ms);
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
                                        struct view_source *view, struct member_survey *survey)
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
