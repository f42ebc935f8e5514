/* Keeps the table's alerts and messages up to date, and polls all sources of messages. */

#include "daemon/notify/notifications.h"

#include <stdlib.h>

#include "api/notify/alert_watch.h"
#include "daemon/cluster/forward.h"
#include "daemon/notify/message_gathering.h"
#include "daemon/notify/notification_program.h"
#include "daemon/notify/owed_resolutions.h"
#include "daemon/notify/quorum_alert.h"

constexpr uint32_t POLL_INTERVAL_MS = 100;
/* The leader looks for problems at this interval, which grows by SCAN_INTERVAL_PER_VIP_US for each VIP. */
constexpr uint32_t SCAN_INTERVAL_MS = 500;
constexpr uint32_t SCAN_INTERVAL_PER_VIP_US = 100;
constexpr uint32_t SCAN_GAP_MAX_MS = 5000; /* A leader that has stood still knows as little as a new one. */
constexpr uint8_t AWAITED_SCANS_MAX = 2;   /* The changes of one scan are in the table by the next. */
constexpr uint32_t ANALYSIS_BUDGET_MS = 2; /* A message leaves out a slower analysis of the redundancy. */
#define REPEAT_ALERTS_MS 30000u

struct receiver_state
{
    uint64_t created;        /* identifies the receiver in this slot; 0 if there is none */
    uint8_t n_awaited_scans; /* A new receiver's first message waits for the alerts that concern it. */
    struct message_gathering gathering;
    uint64_t proposed_index; /* The leader takes the next step when it has applied this entry. */
    uint64_t next_repetition_ms;
    uint64_t n_events_hurried; /* Test events up to this position have already caused an early attempt. */
    uint64_t n_events_seen;    /* The events up to this position are no news that the message holds up. */
};

struct notifications
{
    const struct context *context;
    struct raft_node *raft;
    const struct members *members;
    struct storage *storage;
    struct view_source *view;
    struct member_survey *survey;
    struct send_queue *queue;
    struct quorum_alert *quorum_alert;
    struct lost_alerts *lost;  /* nullptr if no resolution is owed */
    uint32_t loaded_epoch;     /* the table's epoch when `lost` was read, or UINT32_MAX */
    struct alert_watch *watch; /* nullptr unless this node leads a cluster that has receivers */
    uint16_t alerted;          /* The table knows that these receivers have an alert about the quorum. */
    uint64_t next_poll_ms;
    uint64_t next_scan_ms;
    struct receiver_state receivers[RECEIVERS_MAX];
};

/* ---------------------------------------------------------------- The leader's entries in the log */

/* Proposes the alerts that have begun or ended. */
static void scan_alerts(struct notifications *notifications, uint64_t now_ms)
{
    const struct api_view view = view_make_with_diagnostics(notifications->view, false);
    uint16_t alerted = send_queue_find_alerted_receivers(notifications->queue);
    struct command command = {.type = COMMAND_DELIVERY, .at_ms = view.wall_ms};

    if (notifications->watch == nullptr) {
        notifications->watch = daemon_alloc(sizeof *notifications->watch);
        notifications->alerted = 0;
    } else if (now_ms >= notifications->next_scan_ms + SCAN_GAP_MAX_MS) {
        alert_watch_reset(notifications->watch);
    }
    notifications->next_scan_ms =
        now_ms + SCAN_INTERVAL_MS + (uint64_t)view.table->vips_end * SCAN_INTERVAL_PER_VIP_US / 1000;
    alert_watch_scan(notifications->watch, &view);
    command.delivery.n_alerts = notifications->watch->n_changes;
    command.delivery.alerts = notifications->watch->changes;
    command.delivery.paged = alerted & ~notifications->alerted;
    notifications->alerted = alerted;
    if (command.delivery.n_alerts > 0 || command.delivery.paged != 0) {
        (void)raft_node_propose(notifications->raft, &command); /* The next scan finds what is missing. */
    }
    FOR_ALL(state, notifications->receivers) {
        bool is_waiting = command.delivery.n_alerts > 0 && state->n_awaited_scans > 0;
        state->n_awaited_scans = is_waiting ? state->n_awaited_scans - 1 : 0;
    }
}

/* If the step is lost, the table still calls for it at a later poll. */
static void propose_step(struct notifications *notifications, int slot, struct delivery_item step)
{
    const struct receiver *receiver = &notifications->context->table->receivers[slot];
    struct command command = {.type = COMMAND_DELIVERY, .at_ms = daemon_wall_ms()};

    TEXT_COPY(step.name, receiver->name);
    step.created = receiver->created;
    step.number = receiver_get_message_number(receiver);
    command.delivery.items[0] = step;
    command.delivery.n_items = 1;
    command.delivery.sender = notifications->context->self;
    notifications->receivers[slot].proposed_index = raft_node_propose(notifications->raft, &command);
}

/* Begins or ends the receiver's message in the table. Returns whether it has done expensive work. */
static bool advance_message(struct notifications *notifications, int slot, uint64_t now_ms)
{
    const struct table *table = notifications->context->table;
    const struct queued_message *message = send_queue_get(notifications->queue, slot, SOURCE_TABLE);
    struct receiver_state *state = &notifications->receivers[slot];
    struct delivery_item step = {.end = table->receivers[slot].end, .unheld = message->n_missed_vips};

    if (message->is_delivered) {
        step.what = DELIVERY_DONE;
        propose_step(notifications, slot, step);
    } else if (now_ms < message->next_attempt_ms && /* A page or a test first gets it another attempt. */
               notice_gives_way(table, slot, message->is_hopeless, &state->n_events_seen)) {
        step.what = DELIVERY_LOST;
        TEXT_COPY(step.why, message->error);
        propose_step(notifications, slot, step);
        log_write(LOG_NOTIFY_LOST, "notification=%s tries=%u why=\"%s\"", table->receivers[slot].name,
                  message->n_failures, message->error);
    }
    if (message->number != 0 || state->n_awaited_scans > 0 ||
        !message_gathering_poll(&state->gathering, table, slot, notifications->watch->is_outage_undecided,
                                now_ms)) {
        return false;
    }
    const struct api_view view = view_make(notifications->view, false);
    step = notice_plan_message(&view, slot);
    propose_step(notifications, slot, step);
    message_gathering_finish(&state->gathering, step.what == DELIVERY_BEGINS, now_ms);
    return true;
}

/* ---------------------------------------------------------------- The table's messages */

/* A page or a test that waits behind the message does not wait for its next retry. */
static void hurry_message(struct receiver_state *state, const struct table *table, int slot,
                          struct queued_message *message)
{
    uint64_t first_event = MAX(table->receivers[slot].end, state->n_events_hurried);
    bool has_test = notice_has_test_event(table, &table->receivers[slot], first_event, table->n_history);
    bool has_page = alerts_get_backlog(&table->alerts, slot).has_new_critical;

    if (message->n_failures > 0 && (has_test || (has_page && !message->has_been_hurried))) {
        message->has_been_hurried = has_page;
        message->next_attempt_ms = 0;
        message->asked_ms = 0; /* The nodes take turns again, instead of all trying at once. */
    }
    state->n_events_hurried = table->n_history;
}

static void send_message(struct notifications *notifications, int slot)
{
    const struct table *table = notifications->context->table;
    struct queued_message *message = send_queue_get(notifications->queue, slot, SOURCE_TABLE);

    hurry_message(&notifications->receivers[slot], table, slot, message);
    if (send_queue_is_due(message)) {
        const struct api_view view = view_make(notifications->view, false);

        (void)view_advance_failure_analysis(notifications->view, &view, ANALYSIS_BUDGET_MS);
        AUTO_FREE struct notice *notice = notice_compose_message(&view, &table->receivers[slot]);
        send_queue_attempt(message, notice);
    }
}

/* Sends the firing alerts to an Alertmanager again, which forgets them when it restarts. */
static void repeat_firing_alerts(struct notifications *notifications, int slot, uint64_t now_ms)
{
    const struct receiver *receiver = &notifications->context->table->receivers[slot];
    struct queued_message *message = send_queue_get(notifications->queue, slot, SOURCE_REPETITION);
    struct receiver_state *state = &notifications->receivers[slot];

    if (now_ms < state->next_repetition_ms || !notification_program_is_for_alertmanager(receiver)) {
        return;
    }
    send_queue_put(message, state->next_repetition_ms + 1, false);
    if (!send_queue_is_due(message)) {
        return;
    }
    state->next_repetition_ms = now_ms + REPEAT_ALERTS_MS;
    const struct api_view view = view_make(notifications->view, false);
    AUTO_FREE struct notice *notice = notice_compose_repetition(&view, receiver);
    if (notice != nullptr) {
        send_queue_attempt(message, notice);
    }
}

/* Returns whether it has done expensive work. A node whose table may be outdated sends nothing from it. */
static bool poll_receiver(struct notifications *notifications, int slot, bool is_current, uint64_t now_ms)
{
    const struct table *table = notifications->context->table;
    const struct receiver *receiver = &table->receivers[slot];
    struct receiver_state *state = &notifications->receivers[slot];

    if (state->created != receiver->created) {
        *state = (struct receiver_state){.created = receiver->created, .n_awaited_scans = AWAITED_SCANS_MAX};
        notifications->next_scan_ms = MIN(notifications->next_scan_ms, now_ms);
    }
    send_queue_put(send_queue_get(notifications->queue, slot, SOURCE_TABLE),
                   receiver->end != 0 ? receiver_get_message_number(receiver) : 0, true);
    if (receiver->name[0] == '\0' || !is_current) {
        return false;
    }
    send_message(notifications, slot);
    if (notifications->watch == nullptr || table->applied < state->proposed_index) {
        return false;
    }
    if (advance_message(notifications, slot, now_ms)) {
        return true;
    }
    if (receiver->end == 0 && state->n_awaited_scans == 0) {
        repeat_firing_alerts(notifications, slot, now_ms);
    }
    return false;
}

/* ---------------------------------------------------------------- The module */

static void poll_lost_alerts(struct notifications *notifications)
{
    const struct table *table = notifications->context->table;

    /* Alerts are lost only to a takeover, which begins an epoch. */
    if (notifications->loaded_epoch != table->epoch.number) {
        notifications->loaded_epoch = table->epoch.number;
        free(notifications->lost);
        notifications->lost = lost_alerts_load(notifications->storage);
    }
    if (notifications->lost == nullptr || notifications->lost->n == 0) {
        return;
    }
    const struct api_view view = view_make(notifications->view, false);
    if (owed_resolutions_poll(notifications->lost, &view, &table->alerts, notifications->queue)) {
        lost_alerts_store(notifications->storage, notifications->lost);
    }
}

static void stop_leading(struct notifications *notifications)
{
    free(notifications->watch);
    notifications->watch = nullptr;
    FOR_ALL(state, notifications->receivers) {
        state->proposed_index = 0;
    }
}

void notifications_poll(struct notifications *notifications)
{
    const struct context *context = notifications->context;
    uint64_t now_ms = daemon_now_ms();

    if (context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(context)) {
        member_survey_want_vips(notifications->survey, false);
        return;
    }
    if (context->core == nullptr || now_ms < notifications->next_poll_ms) {
        return;
    }
    send_queue_poll(notifications->queue);
    quorum_alert_poll(notifications->quorum_alert, now_ms);

    bool has_quorum = core_has_quorum(context->core, daemon_now());
    bool is_leader = core_is_leader(context->core);
    if (!has_quorum || !is_leader ||
        (!table_has_receivers(context->table) && context->table->alerts.n == 0)) {
        stop_leading(notifications);
    } else if (now_ms >= notifications->next_scan_ms) {
        scan_alerts(notifications, now_ms);
        return;
    }
    bool is_current =
        has_quorum && (is_leader || forward_get_connected_leader(context, notifications->members) != 0);
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        if (poll_receiver(notifications, slot, is_current, now_ms)) {
            return;
        }
    }
    if (is_current) {
        poll_lost_alerts(notifications);
    }
    notifications->next_poll_ms = now_ms + POLL_INTERVAL_MS;
}

/* Returns false if this node is not the leader, whose attempts are the ones that users are shown. */
static bool get_delivery_state(const void *ud, int slot, struct api_delivery_state *ret)
{
    const struct notifications *notifications = ud;
    const struct queued_message *message = send_queue_get(notifications->queue, slot, SOURCE_TABLE);
    uint64_t now_ms = daemon_now_ms();
    uint64_t delay_ms = MAX(message->next_attempt_ms, now_ms) - now_ms;

    *ret = (struct api_delivery_state){
        .tries = message->n_failures, .why = message->error, .next_ms = daemon_wall_ms() + (int64_t)delay_ms};
    return core_is_leader(notifications->context->core);
}

void notifications_receive_report(struct notifications *notifications, uint64_t from,
                                  const struct control_request *request)
{
    send_queue_receive_claim(notifications->queue, from, request->args);
}

struct api_notices notifications_get_api_callbacks(const struct notifications *notifications)
{
    return (struct api_notices){.ud = notifications, .state = get_delivery_state};
}

struct notifications *notifications_new(const struct context *context, struct raft_node *raft,
                                        const struct members *members, struct storage *storage,
                                        struct view_source *view, struct member_survey *survey)
{
    struct notifications *notifications = daemon_alloc(sizeof *notifications);

    *notifications = (struct notifications){
        .context = context, .raft = raft, .members = members, .storage = storage, .view = view};
    notifications->survey = survey;
    notifications->loaded_epoch = UINT32_MAX;
    notifications->queue = send_queue_new(context, members, view);
    notifications->quorum_alert = quorum_alert_new(context, storage, view, survey, notifications->queue);
    return notifications;
}

void notifications_free(struct notifications *notifications)
{
    free(notifications->quorum_alert);
    free(notifications->queue);
    free(notifications->lost);
    free(notifications->watch);
    free(notifications);
}

void notifications_resolve_before_leaving(struct notifications *notifications)
{
    AUTO_FREE struct lost_alerts *lost = lost_alerts_load(notifications->storage);
    AUTO_FREE struct alerts *no_alerts = daemon_alloc(sizeof *no_alerts);

    send_queue_begin_leaving(notifications->queue);
    quorum_alert_resolve_before_leaving(notifications->quorum_alert);
    while (lost != nullptr && lost->n > 0) {
        struct api_view view = view_make(notifications->view, true);

        view_use_stored_state(notifications->view, &view);
        (void)owed_resolutions_poll(lost, &view, no_alerts, notifications->queue); /* It has made progress. */
        lost_alerts_store(notifications->storage, lost);
    }
}

void notifications_close(struct notifications *notifications)
{
    send_queue_close(notifications->queue);
}
