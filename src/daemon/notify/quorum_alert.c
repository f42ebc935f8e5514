#include "daemon/notify/quorum_alert.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "api/notify/notices.h"
#include "base/backoff.h"
#include "base/periods.h"
#include "daemon/cluster/forward.h"
#include "daemon/notify/notification_program.h"
#include "daemon/notify/quorum_decision.h"

#define POLL_INTERVAL_MS 250u
#define ALERT_DELAY_MS 10000u /* An election or an arbiter's takeover is over by then. */
#define SURVEY_DELAY_MS 4000u /* The replies of earlier surveys have expired when the alert is due. */
/* A quorum that is shorter leaves its leader no time to page, so the next loss continues the earlier one. */
#define BRIEF_QUORUM_MS 8000u
#define SURVEY_MS 3000u /* Even a continued loss lasts this long before its message, for a new survey. */
#define TURN_MS 4000u   /* how long a node waits for the report of another sender */
#define REPORT_INTERVAL_MS 1000u
#define UPDATE_INTERVAL_MS 10000u /* VIPs that fail in this time after a page share one update. */
#define REPORT_ARENA_BYTES 8192
#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u
/* A member that has connected again may restore the quorum within this time. */
#define RETURN_WAIT_MS 3000u
#define PAUSE_MS 1000u            /* A poll that is this late shows that the daemon has not been running. */
#define RETURN_INTERVAL_MS 15000u /* A member that comes and goes cannot delay the message for good. */

/* The value has the set of receivers that were warned in its low bits, and above them those that were paged.
 */
#define STORE_KEY "quorum-alerts"

/* What one receiver has been sent. */
struct alert_delivery
{
    uint64_t created_index; /* identifies the receiver in this slot */
    char name[NAME_SIZE];
    /* These messages may have arrived, and have not been resolved. */
    bool has_warned;
    bool has_paged;
    enum severity delivered;       /* that of the last message about this loss, or SEVERITY_INFO */
    uint32_t n_doubted;            /* the value of `doubted.n_ever` at the last critical message */
    uint32_t n_doubted_in_message; /* the same for `message` */
    uint32_t n_recoveries;         /* the resolutions that were sent without a quorum */
    uint32_t n_pages;              /* the critical messages about this loss */
    struct quorum_message message; /* the one that `child` is delivering */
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
    struct storage *storage;
    struct view_source *view;
    struct member_survey *survey;
    const char *notify_path;
    uint64_t next_poll_ms;
    uint64_t lost_ms; /* since when this node has had neither a quorum nor a leader, or 0 */
    int64_t lost_wall_ms;
    struct period last_loss; /* the previous one, by the clock of `lost_ms` */
    uint32_t n_connected;    /* members */
    uint64_t returned_ms;    /* when a return or a pause last postponed the message, or 0 */
    bool has_lacked_link;    /* The interface with this node's address was down at the last poll. */
    uint16_t paged;          /* for quorum_alert_take_paged_receivers() */
    uint64_t quorum_ms;      /* since when this node has had a quorum, or 0 */
    bool has_loaded;         /* The store has been read. */
    uint64_t stored;         /* the value of STORE_KEY */
    struct doubted_vips doubted;
    struct alert_delivery deliveries[RECEIVERS_MAX];
    struct alert_report reports[RECEIVERS_MAX];
};

struct quorum_alert *quorum_alert_new(const struct context *context, const struct quorum_alert_deps *deps,
                                      const char *notify_path)
{
    struct quorum_alert *alert = daemon_alloc(sizeof *alert);

    alert->context = context;
    alert->members = deps->members;
    alert->storage = deps->storage;
    alert->view = deps->view;
    alert->survey = deps->survey;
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

static bool awaits_resolution(const struct alert_delivery *delivery)
{
    return delivery->has_warned || delivery->has_paged;
}

/* Reads which receivers an earlier run of the daemon has left without a resolution. */
static void load_open_alerts(struct quorum_alert *alert)
{
    alert->has_loaded = true;
    alert->lost_wall_ms = alert->context->started_ms;
    if (store_get_u64(storage_store(alert->storage), STORE_KEY, &alert->stored) != 0) {
        return; /* The node has never sent such a message. */
    }
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        alert->deliveries[slot].has_warned = has_bit(alert->stored, slot);
        alert->deliveries[slot].has_paged = has_bit(alert->stored, RECEIVERS_MAX + slot);
    }
}

static void store_open_alerts(struct quorum_alert *alert)
{
    uint64_t value = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        value |= (uint64_t)alert->deliveries[slot].has_warned << slot;
        value |= (uint64_t)alert->deliveries[slot].has_paged << (RECEIVERS_MAX + slot);
    }
    /* After an error, the next poll tries again. */
    if (value != alert->stored && store_set_u64(storage_store(alert->storage), STORE_KEY, value) == 0) {
        alert->stored = value;
    }
}

static void note_possible_arrival(struct alert_delivery *delivery)
{
    delivery->has_warned |= delivery->message.severity == SEVERITY_WARNING;
    delivery->has_paged |= delivery->message.severity == SEVERITY_CRITICAL;
}

/* A node that is cut off cannot deliver its message either. It must not page when its network returns. */
static void abandon_announcements(struct quorum_alert *alert)
{
    FOR_ALL(delivery, alert->deliveries) {
        if (delivery->child != NULL && !delivery->message.is_over) {
            child_abandon(delivery->child);
            delivery->child = NULL;
            note_possible_arrival(delivery);
        }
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
    if (delivery->message.is_over) {
        delivery->has_warned = false;
        delivery->has_paged = false;
        delivery->delivered = SEVERITY_INFO;
        delivery->n_pages = 0;
        delivery->n_recoveries = delivery->message.lacks_quorum ? delivery->n_recoveries + 1 : 0;
    } else {
        note_possible_arrival(delivery);
        delivery->delivered = delivery->message.severity;
        delivery->n_doubted = delivery->n_doubted_in_message;
        if (delivery->delivered == SEVERITY_CRITICAL) {
            delivery->n_pages++;
            delivery->next_attempt_ms = daemon_now_ms() + UPDATE_INTERVAL_MS;
        }
    }
    delivery->n_failures = 0;
    log_write(LOG_NOTIFY, "notification=%s", delivery->name);
}

static void send_message(struct quorum_alert *alert, int slot, enum severity severity, bool is_over)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    struct alert_delivery *delivery = &alert->deliveries[slot];
    struct api_view view = view_make(alert->view, true);

    view_use_stored_state(alert->view, &view);
    if (view.table->receivers[slot].created != delivery->created_index) {
        return; /* The view does not show the stored state. */
    }
    delivery->message = (struct quorum_message){.since_ms = alert->lost_wall_ms,
                                                .severity = severity,
                                                .doubted_vips = alert->doubted.current,
                                                .n_updates = is_over ? 0 : delivery->n_pages,
                                                .n_recoveries = delivery->n_recoveries,
                                                .is_over = is_over,
                                                .lacks_quorum = alert->lost_ms != 0,
                                                .has_warned = delivery->has_warned && delivery->has_paged};
    delivery->n_doubted_in_message = alert->doubted.n_ever;
    AUTO_FREE struct notice *notice =
        notice_compose_quorum_message(&view, &view.table->receivers[slot], &delivery->message);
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

    return id != alert->context->self && peers_is_connected(peers, id);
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

    if ((!awaits_resolution(delivery) && !is_first_attempt) || daemon_now_ms() < delivery->next_report_ms) {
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
    if (daemon_now_ms() >= alert->reports[receiver].expires_ms) {
        alert->paged |= (uint16_t)(1u << receiver);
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

/* Returns the state for the receiver in `slot`, or NULL if no message can be sent to it now. */
static struct alert_delivery *find_idle_delivery(struct quorum_alert *alert, const struct table *table,
                                                 int slot)
{
    const struct receiver *receiver = &table->receivers[slot];
    struct alert_delivery *delivery = &alert->deliveries[slot];

    if (delivery->child != NULL) {
        return NULL;
    }
    bool is_replaced = delivery->created_index != 0 && delivery->created_index != receiver->created;
    if (is_replaced || receiver->name[0] == '\0') {
        *delivery = (struct alert_delivery){0};
    }
    delivery->created_index = receiver->created;
    TEXT_COPY(delivery->name, receiver->name);
    return receiver->name[0] != '\0' ? delivery : NULL;
}

static uint16_t find_paged_receivers(const struct quorum_alert *alert)
{
    uint16_t receivers = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        if (alert->deliveries[slot].has_paged) {
            receivers |= (uint16_t)(1u << slot);
        }
    }
    return receivers;
}

uint16_t quorum_alert_take_paged_receivers(struct quorum_alert *alert)
{
    uint16_t paged = alert->paged;

    alert->paged = 0;
    return paged;
}

/* A page lasts until the leader has had the time to page for the VIPs that are still down. */
static void send_next_resolution(struct quorum_alert *alert, uint64_t now_ms)
{
    if (alert->quorum_ms == 0) {
        alert->quorum_ms = now_ms;
        alert->paged |= find_paged_receivers(alert);
    }
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        struct alert_delivery *delivery = find_idle_delivery(alert, alert->context->table, slot);

        if (delivery == NULL) {
            continue;
        }
        if (delivery->has_paged && now_ms < alert->quorum_ms + BRIEF_QUORUM_MS) {
            report_delivery(alert, alert->context->table, slot);
            continue;
        }
        if (!delivery->message.is_over || !awaits_resolution(delivery)) {
            /* The failures of an announcement delay neither its resolution nor the next announcement. */
            delivery->n_failures = 0;
            delivery->next_attempt_ms = 0;
        }
        if (awaits_resolution(delivery) && daemon_now_ms() >= delivery->next_attempt_ms) {
            send_message(alert, slot, delivery->has_paged ? SEVERITY_CRITICAL : SEVERITY_WARNING, true);
            return;
        }
    }
}

static void update_doubted_vips(struct quorum_alert *alert, uint64_t now_ms)
{
    const struct answered_owners answered = {
        .of_exclusive = member_survey_find_members(alert->survey, MEMBER_EXCLUSIVE_VIPS_ANSWER),
        .of_stateless = member_survey_find_members(alert->survey, MEMBER_STATELESS_VIPS_ANSWER),
    };
    struct api_view view = view_make(alert->view, true);
    uint64_t vips[VIPS_MAX / 64];

    view_use_stored_state(alert->view, &view);
    (void)notice_find_vips_in_doubt(&view, &answered, vips);
    doubted_vips_update(&alert->doubted, vips, now_ms);
}

static enum quorum_action decide_message(const struct quorum_alert *alert, const struct table *table,
                                         int slot, uint64_t now_ms)
{
    const struct alert_delivery *delivery = &alert->deliveries[slot];
    const struct quorum_receiver receiver = {
        .min_severity = table->receivers[slot].severity,
        .has_paged = delivery->has_paged,
        .delivered = delivery->delivered,
        .n_doubted = delivery->n_doubted,
    };

    return quorum_decide(&alert->doubted, &receiver, now_ms);
}

static void send_next_announcement(struct quorum_alert *alert, const struct table *table, uint64_t now_ms)
{
    bool has_updated_doubts = false;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        const struct alert_delivery *delivery = find_idle_delivery(alert, table, slot);

        if (delivery == NULL || now_ms < delivery->next_attempt_ms) {
            continue;
        }
        if (!is_sender(alert, table, slot) || !selects_any_vip(table, &table->receivers[slot])) {
            continue;
        }
        if (!has_updated_doubts) {
            update_doubted_vips(alert, now_ms);
            has_updated_doubts = true;
        }
        enum quorum_action action = decide_message(alert, table, slot, now_ms);
        if (action != QUORUM_SEND_NOTHING) {
            send_message(alert, slot, action == QUORUM_SEND_WARNING ? SEVERITY_WARNING : SEVERITY_CRITICAL,
                         action == QUORUM_SEND_RESOLUTION);
            return;
        }
    }
}

static bool is_cluster_link_up(const struct context *context)
{
    const char *dev = context_find_interface_with_address(context, &context->config->listen.addr);

    return dev[0] == '\0' || netlink_is_up(context->netlink, dev);
}

static uint32_t count_connected_members(const struct quorum_alert *alert, const struct table *table)
{
    uint32_t n_connected = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (is_possible_sender(alert, node->id)) {
            n_connected++;
        }
    }
    return n_connected;
}

/* Returns whether a member has just connected again, or the link to the members is up again, so that the
 * quorum may be about to return. */
static bool awaits_returning_member(struct quorum_alert *alert, const struct table *table, uint64_t now_ms)
{
    uint32_t n_connected = count_connected_members(alert, table);
    bool may_wait = alert->returned_ms == 0 || now_ms >= alert->returned_ms + RETURN_INTERVAL_MS;
    bool has_link = is_cluster_link_up(alert->context);
    bool has_link_returned = has_link && alert->has_lacked_link;

    alert->has_lacked_link = !has_link;
    if ((n_connected > alert->n_connected || has_link_returned) && may_wait) {
        alert->returned_ms = now_ms;
        abandon_announcements(alert);
    }
    alert->n_connected = n_connected;
    return alert->returned_ms != 0 && now_ms < alert->returned_ms + RETURN_WAIT_MS;
}

static void announce_loss(struct quorum_alert *alert, uint64_t now_ms)
{
    const struct table *table = view_get_stored_table(alert->view);

    if (!awaits_returning_member(alert, table, now_ms)) {
        send_next_announcement(alert, table, now_ms);
    }
    for (int receiver = 0; receiver < RECEIVERS_MAX; receiver++) {
        report_delivery(alert, table, receiver);
    }
}

void quorum_alert_resolve_before_leaving(struct quorum_alert *alert)
{
    if (!alert->has_loaded) {
        load_open_alerts(alert);
    }
    abandon_announcements(alert);
    store_open_alerts(alert);
    if (alert->stored == 0) {
        return;
    }
    struct api_view view = view_make(alert->view, true);
    view_use_stored_state(alert->view, &view);
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        struct alert_delivery *delivery = &alert->deliveries[slot];
        const struct quorum_message message = {.since_ms = alert->lost_wall_ms,
                                               .severity =
                                                   delivery->has_paged ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                                               .is_over = true,
                                               .has_warned = delivery->has_warned && delivery->has_paged,
                                               .has_left = true};

        if (!awaits_resolution(delivery) || view.table->receivers[slot].name[0] == '\0') {
            continue;
        }
        AUTO_FREE struct notice *notice =
            notice_compose_quorum_message(&view, &view.table->receivers[slot], &message);
        if (notice != NULL) {
            notification_program_send_once(
                alert->context,
                &(struct notification_job){.notice = notice, .notify_path = alert->notify_path});
        }
        delivery->has_warned = false;
        delivery->has_paged = false;
    }
    store_open_alerts(alert);
}

static void end_loss(struct quorum_alert *alert, uint64_t now_ms)
{
    if (alert->lost_ms != 0) {
        alert->last_loss = (struct period){(int64_t)alert->lost_ms, (int64_t)now_ms};
    }
    alert->lost_ms = 0;
}

/* Returns how much of the previous loss counts towards the delay of the next message. */
static uint64_t get_carried_ms(const struct quorum_alert *alert, uint64_t now_ms)
{
    if (now_ms >= (uint64_t)alert->last_loss.until_ms + BRIEF_QUORUM_MS) {
        return 0;
    }
    return MIN((uint64_t)(alert->last_loss.until_ms - alert->last_loss.from_ms), ALERT_DELAY_MS - SURVEY_MS);
}

static void begin_loss(struct quorum_alert *alert, uint64_t now_ms)
{
    alert->lost_ms = now_ms - get_carried_ms(alert, now_ms);
    alert->quorum_ms = 0;
    alert->n_connected = UINT32_MAX;
    alert->has_lacked_link = false;

    /* An open page about the previous loss covers this one. */
    bool is_page_open = find_paged_receivers(alert) != 0;
    doubted_vips_begin_loss(&alert->doubted, is_page_open);
    if (!is_page_open) {
        alert->lost_wall_ms = daemon_wall_ms();
    }
}

/* Returns whether no interface with an address has a carrier. A message would then wait for the cable. */
static bool is_host_unplugged(const struct context *context)
{
    const struct mirror *mirror = netlink_mirror(context->netlink);

    if (is_cluster_link_up(context)) {
        return false;
    }
    FOR_ADDRESSES(address, mirror) {
        const struct mirror_link *link = mirror_link(mirror, address->ifindex);

        if (address->global_scope && !address->marked && link != NULL && link->up) {
            return false;
        }
    }
    return true;
}

void quorum_alert_poll(struct quorum_alert *alert)
{
    const struct context *context = alert->context;
    uint64_t now_ms = daemon_now_ms();

    if (context->core == NULL || context->netlink == NULL) {
        return; /* A node that has not joined yet has no quorum to lose. */
    }
    if (context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(context)) {
        member_survey_want_vips(alert->survey, false);
        return;
    }
    if (now_ms < alert->next_poll_ms) {
        return;
    }
    if (alert->next_poll_ms != 0 && now_ms >= alert->next_poll_ms + PAUSE_MS) {
        /* The daemon has yet to take its VIPs again, and to ask for the others. */
        alert->returned_ms = now_ms;
    }
    alert->next_poll_ms = now_ms + POLL_INTERVAL_MS;
    if (!alert->has_loaded) {
        load_open_alerts(alert);
    }
    view_poll_leader(alert->view);
    if (core_has_quorum(context->core, daemon_now())) {
        end_loss(alert, now_ms);
        abandon_announcements(alert);
        send_next_resolution(alert, now_ms);
    } else if (core_leader(context->core) != 0) {
        end_loss(alert, now_ms); /* The leader reports what is wrong with this node. */
    } else if (alert->lost_ms == 0) {
        begin_loss(alert, now_ms);
    } else if (is_host_unplugged(context)) {
        /* The node learns nothing of the VIPs now, so it asks for them again before it sends anything. */
        alert->lost_ms = now_ms;
        abandon_announcements(alert);
    } else if (now_ms >= alert->lost_ms + ALERT_DELAY_MS) {
        announce_loss(alert, now_ms);
    }
    bool is_survey_due = alert->lost_ms != 0 && now_ms >= alert->lost_ms + SURVEY_DELAY_MS;
    member_survey_want_vips(alert->survey,
                            is_survey_due && table_has_receivers(view_get_stored_table(alert->view)));
    store_open_alerts(alert);
}
