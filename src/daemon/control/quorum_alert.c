#include "daemon/control/quorum_alert.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "daemon/cluster/forward.h"
#include "daemon/control/notification_program.h"

#define POLL_INTERVAL_MS 250u
#define ALERT_DELAY_MS 10000u /* An election or an arbiter's takeover is over by then. */
#define TURN_MS 4000u         /* how long a node waits for the report of another sender */
#define REPORT_INTERVAL_MS 1000u
#define REPORT_ARENA_BYTES 8192
#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u

/* What one receiver has been sent. */
struct alert_delivery
{
    uint64_t created_index; /* identifies the receiver in this slot */
    char name[NAME_SIZE];
    bool is_firing; /* The last delivered message reported the loss of the quorum. */
    struct child *child;
    uint32_t n_failures;
    uint64_t next_attempt_ms;
    uint64_t next_report_ms;
};

/* The last report that another node has alerted a receiver. */
struct alert_report
{
    uint64_t created_index;
    uint64_t expires_ms;
};

struct quorum_alert
{
    const struct context *context;
    const struct members *members;
    struct view_source *view;
    const char *notify_path;
    uint64_t next_poll_ms;
    uint64_t lost_ms; /* since when this node has had neither a quorum nor a leader, or 0 */
    int64_t lost_wall_ms;
    struct alert_delivery deliveries[RECEIVERS_MAX];
    struct alert_report reports[RECEIVERS_MAX];
};

struct quorum_alert *quorum_alert_new(const struct context *context, const struct members *members,
                                      struct view_source *view, const char *notify_path)
{
    struct quorum_alert *alert = daemon_alloc(sizeof *alert);

    alert->context = context;
    alert->members = members;
    alert->view = view;
    alert->notify_path = notify_path;
    return alert;
}

void quorum_alert_free(struct quorum_alert *alert)
{
    free(alert);
}

void quorum_alert_close(struct quorum_alert *alert)
{
    FOR_ALL(delivery, alert->deliveries) {
        child_abandon(delivery->child);
        delivery->child = NULL;
    }
}

static void record_failure(struct alert_delivery *delivery, const char *why)
{
    const struct backoff backoff = {.first_ms = RETRY_FIRST_MS, .max_delay_ms = RETRY_MAX_MS};

    delivery->n_failures++;
    delivery->next_attempt_ms = daemon_now_ms() + backoff_delay_ms(backoff, delivery->n_failures);
    log_write(LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"", delivery->name, delivery->n_failures,
              why);
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct alert_delivery *delivery = ud;

    delivery->child = NULL;
    if (!result->passed) {
        record_failure(delivery, result->why);
        return;
    }
    delivery->is_firing = !delivery->is_firing;
    delivery->n_failures = 0;
    log_write(LOG_NOTIFY, "notification=%s", delivery->name);
}

static void send_message(struct quorum_alert *alert, int slot)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    struct alert_delivery *delivery = &alert->deliveries[slot];
    struct api_view view = view_make(alert->view, true);

    view_use_stored_state(alert->view, &view);
    if (view.table->receivers[slot].created != delivery->created_index) {
        return; /* The view does not show the stored state. */
    }
    AUTO_FREE struct notice *notice = notice_compose_quorum_message(&view, &view.table->receivers[slot],
                                                                    alert->lost_wall_ms, delivery->is_firing);
    if (notice == NULL) {
        record_failure(delivery, strerror(ENOMEM));
        return;
    }
    const struct notification_job job = {.notice = notice, .notify_path = alert->notify_path};
    int err = notification_program_start(alert->context, &job, &OPS, delivery, &delivery->child);
    if (err != 0) {
        record_failure(delivery, strerror(-err));
    }
}

static bool is_possible_sender(const struct quorum_alert *alert, uint64_t id)
{
    const struct peers *peers = members_peers(alert->members);

    return id != alert->context->self && peers_is_connected(peers, id) &&
           peers_protocol(peers, id) >= EPOCH_FORMAT;
}

/* Connected nodes take turns in the order of their ids, until one reports that it has alerted the receiver.
 * The first one may have an outdated log without that receiver, or may not reach it. */
static bool is_sender(const struct quorum_alert *alert, const struct table *table, int receiver)
{
    const struct alert_report *report = &alert->reports[receiver];
    uint64_t due_ms = alert->lost_ms + ALERT_DELAY_MS;

    if (report->created_index == table->receivers[receiver].created) {
        due_ms = MAX(due_ms, report->expires_ms);
    }
    FOR_EACH_NODE(slot, node, table) {
        if (node->id < alert->context->self && is_possible_sender(alert, node->id)) {
            due_ms += TURN_MS;
        }
    }
    return daemon_now_ms() >= due_ms;
}

static void report_delivery(struct quorum_alert *alert, const struct table *table, int receiver)
{
    struct alert_delivery *delivery = &alert->deliveries[receiver];
    bool is_first_attempt = delivery->child != NULL && delivery->n_failures == 0;

    if ((!delivery->is_firing && !is_first_attempt) || daemon_now_ms() < delivery->next_report_ms) {
        return;
    }
    delivery->next_report_ms = daemon_now_ms() + REPORT_INTERVAL_MS;

    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args =
        value_row(&arena, "alerted_slot %ju, alerted_index %ju", (uint64_t)receiver, delivery->created_index);
    FOR_EACH_NODE(slot, node, table) {
        if (is_possible_sender(alert, node->id)) {
            /* A lost report is repeated. */
            (void)forward_notify_node(alert->members, node->id, "notify.report", args, &arena);
        }
    }
}

bool quorum_alert_receive_report(struct quorum_alert *alert, const struct value *args)
{
    uint64_t receiver = value_get_uint(args, "alerted_slot", RECEIVERS_MAX);

    if (receiver >= RECEIVERS_MAX) {
        return false;
    }
    alert->reports[receiver] = (struct alert_report){
        .created_index = value_get_uint(args, "alerted_index", 0),
        .expires_ms = daemon_now_ms() + TURN_MS,
    };
    return true;
}

static bool selects_any_vip(const struct table *table, const struct receiver *receiver)
{
    for (int slot = 0; slot < table->vips_end; slot++) {
        if (notice_filter_matches_vip(table, receiver, slot)) {
            return true;
        }
    }
    return false;
}

static void send_next_due_message(struct quorum_alert *alert, const struct table *table, bool is_lost)
{
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct receiver *receiver = &table->receivers[slot];
        struct alert_delivery *delivery = &alert->deliveries[slot];
        if (receiver->name[0] == '\0' || delivery->child != NULL) {
            continue;
        }
        if (delivery->created_index != receiver->created || (!is_lost && !delivery->is_firing)) {
            *delivery = (struct alert_delivery){.created_index = receiver->created};
            TEXT_COPY(delivery->name, receiver->name);
        }
        if (delivery->is_firing == is_lost || daemon_now_ms() < delivery->next_attempt_ms) {
            continue;
        }
        if (!is_lost || (is_sender(alert, table, slot) && selects_any_vip(table, receiver))) {
            send_message(alert, slot);
            return;
        }
    }
}

void quorum_alert_poll(struct quorum_alert *alert)
{
    const struct context *context = alert->context;
    uint64_t now_ms = daemon_now_ms();

    if (now_ms < alert->next_poll_ms || context->core == NULL || context->phase == PHASE_SHUTTING_DOWN ||
        context_is_stopping(context)) {
        return;
    }
    alert->next_poll_ms = now_ms + POLL_INTERVAL_MS;
    view_poll_leader(alert->view);
    if (core_has_quorum(context->core, daemon_now())) {
        alert->lost_ms = 0;
        send_next_due_message(alert, context->table, false);
    } else if (core_leader(context->core) != 0) {
        alert->lost_ms = 0; /* The leader reports what is wrong with this node. */
    } else if (alert->lost_ms == 0) {
        alert->lost_ms = now_ms;
        alert->lost_wall_ms = daemon_wall_ms();
    } else if (now_ms >= alert->lost_ms + ALERT_DELAY_MS) {
        const struct table *table = view_get_stored_table(alert->view);
        send_next_due_message(alert, table, true);
        for (int receiver = 0; receiver < RECEIVERS_MAX; receiver++) {
            report_delivery(alert, table, receiver);
        }
    }
}
