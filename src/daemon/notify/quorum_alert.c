/* Watches this node's quorum, and keeps the receivers' alerts in step with it. See quorum_alert.h. */

#include "daemon/notify/quorum_alert.h"

#include <stdlib.h>

#include "daemon/notify/quorum_decision.h"

constexpr uint32_t POLL_INTERVAL_MS = 250;
#define ALERT_DELAY_MS 10000u                  /* An election or an arbiter's takeover is over by then. */
constexpr uint32_t SURVEY_DELAY_MS = 4000;     /* Earlier surveys have expired when the alert is due. */
constexpr uint32_t SETTLE_MS = 3000;           /* After a change, the quorum or the survey needs this time. */
constexpr uint32_t PAUSE_MS = 1250;            /* The daemon has stood still if polls are this far apart. */
constexpr uint32_t RETURN_INTERVAL_MS = 15000; /* A member that comes and goes cannot delay the alert. */

/* The value's low bits are the receivers that were warned, and the next ones those that were paged. */
#define STORE_KEY "quorum-alerts"

struct receiver_alert
{
    uint64_t created; /* identifies the receiver in this slot; 0 after a restart */
    struct quorum_messages open;
    enum quorum_action action; /* that of the message in the queue */
    uint32_t n_messages;
};

struct quorum_alert
{
    const struct context *context;
    struct storage *storage;
    struct view_source *view;
    struct member_survey *survey;
    struct send_queue *queue;
    uint64_t polled_ms;
    uint64_t last_lost_ms;  /* the last poll at which this node had neither a quorum nor a leader */
    uint64_t lost_total_ms; /* the length of that loss, and of those that only a brief quorum has ended */
    int64_t lost_wall_ms;
    uint64_t settled_ms;  /* No loss is confirmed before this time. */
    uint32_t n_paths;     /* counts the connected members, and the cluster's link if it is up */
    uint64_t returned_ms; /* when a new path last postponed the alert */
    uint64_t stored;      /* the value of STORE_KEY */
    struct quorum_loss loss;
    struct receiver_alert receivers[RECEIVERS_MAX];
};

struct quorum_alert *quorum_alert_new(const struct context *context, struct storage *storage,
                                      struct view_source *view, struct member_survey *survey,
                                      struct send_queue *queue)
{
    struct quorum_alert *alert = daemon_alloc(sizeof *alert);

    *alert = (struct quorum_alert){
        .context = context, .storage = storage, .view = view, .survey = survey, .queue = queue};
    return alert;
}

/* Reads which receivers an earlier run of the daemon has left without a resolution. */
static void load_open_alerts(struct quorum_alert *alert)
{
    if (alert->polled_ms != 0) {
        return; /* The first poll has read them. */
    }
    alert->lost_wall_ms = alert->context->started_ms;
    if (store_get_u64(storage_store(alert->storage), STORE_KEY, &alert->stored) != 0) {
        return; /* The node has never sent such a message. */
    }
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        alert->receivers[slot].open.has_warned = has_bit(alert->stored, slot);
        alert->receivers[slot].open.has_paged = has_bit(alert->stored, RECEIVERS_MAX + slot);
    }
}

static void note_arrival(struct receiver_alert *state, const struct queued_message *message)
{
    if (state->action == QUORUM_SEND_RESOLUTION && message->is_delivered) {
        state->open = (struct quorum_messages){};
    } else if (send_queue_may_have_arrived(message)) {
        state->open.has_warned |= state->action == QUORUM_SEND_WARNING;
        state->open.has_paged |= state->action == QUORUM_SEND_PAGE;
    }
}

/* An attempt that is running counts too, because the daemon may end before it knows the result. */
static void store_open_alerts(struct quorum_alert *alert)
{
    uint64_t value = 0;

    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        struct receiver_alert state = alert->receivers[slot];

        note_arrival(&state, send_queue_get(alert->queue, slot, SOURCE_QUORUM));
        value |= (uint64_t)state.open.has_warned << slot;
        value |= (uint64_t)state.open.has_paged << (RECEIVERS_MAX + slot);
    }
    /* After an error, the next poll tries again. */
    if (value != alert->stored && store_set_u64(storage_store(alert->storage), STORE_KEY, value) == 0) {
        alert->stored = value;
    }
}

static struct api_view make_view(const struct quorum_alert *alert)
{
    struct api_view view = view_make(alert->view, true);

    view_use_stored_state(alert->view, &view);
    return view;
}

/* ---------------------------------------------------------------- The loss */

static bool is_cluster_link_up(const struct context *context)
{
    const char *dev = context_find_interface_with_address(context, &context->config->listen.addr);

    return dev[0] == '\0' || netlink_is_up(context->netlink, dev);
}

/* Returns whether no interface with an address has a carrier. A message would then wait for the cable. */
static bool is_host_unplugged(const struct context *context)
{
    const struct mirror *mirror = netlink_mirror(context->netlink);

    FOR_ADDRESSES(address, mirror) {
        const struct mirror_link *link = mirror_link(mirror, address->ifindex);

        if (address->global_scope && !address->marked && link != nullptr && link->up) {
            return false;
        }
    }
    return !is_cluster_link_up(context);
}

/* A member or a link that has returned may be about to restore the quorum. */
static void await_new_paths(struct quorum_alert *alert, uint64_t now_ms)
{
    uint32_t n_paths = (uint32_t)__builtin_popcountll(send_queue_find_connected_nodes(alert->queue)) +
                       is_cluster_link_up(alert->context);

    if (n_paths > alert->n_paths && now_ms >= alert->returned_ms + RETURN_INTERVAL_MS) {
        alert->returned_ms = now_ms;
        alert->settled_ms = now_ms + SETTLE_MS;
    }
    alert->n_paths = n_paths;
}

static void measure_loss(struct quorum_alert *alert, uint64_t now_ms)
{
    bool is_page_open = alert->stored >> RECEIVERS_MAX != 0;

    if (alert->polled_ms != 0 && alert->last_lost_ms == alert->polled_ms) {
        alert->lost_total_ms += now_ms - alert->polled_ms;
    } else {
        alert->n_paths = UINT32_MAX;
        if (now_ms >= alert->last_lost_ms + BRIEF_QUORUM_MS) {
            alert->lost_total_ms = 0;
        }
        if (!is_page_open) { /* An open page covers the next loss too. */
            alert->loss = (struct quorum_loss){};
            alert->lost_wall_ms = daemon_wall_ms();
        }
    }
    alert->last_lost_ms = now_ms;
    alert->loss.quorum_ms = 0;
    if (is_host_unplugged(alert->context)) {
        alert->lost_total_ms = 0; /* The node learns nothing of the VIPs now, so it asks for them again. */
    }
    if (alert->lost_total_ms >= ALERT_DELAY_MS) {
        await_new_paths(alert, now_ms);
    }
}

static void confirm_loss(struct quorum_alert *alert, uint64_t now_ms)
{
    const struct answered_owners answered = {
        .of_exclusive = member_survey_find_members(alert->survey, MEMBER_EXCLUSIVE_VIPS_ANSWER),
        .of_stateless = member_survey_find_members(alert->survey, MEMBER_STATELESS_VIPS_ANSWER),
    };
    const struct api_view view = make_view(alert);
    uint64_t vips[VIPS_MAX / 64];

    if (view.table != view_get_stored_table(alert->view)) {
        alert->loss.is_confirmed = false; /* The node has just started, and expects a leader. */
        return;
    }
    (void)notice_find_vips_in_doubt(&view, &answered, vips); /* The set shows whether there are any. */
    quorum_loss_confirm(&alert->loss, vips, now_ms);
}

static void watch_quorum(struct quorum_alert *alert, uint64_t now_ms)
{
    bool has_quorum = core_has_quorum(alert->context->core, daemon_now());
    bool is_lost =
        !has_quorum && core_leader(alert->context->core) == 0; /* A leader reports for its nodes. */

    if (!is_lost || now_ms >= alert->polled_ms + PAUSE_MS) {
        alert->settled_ms = now_ms + SETTLE_MS;
    }
    if (is_lost) {
        measure_loss(alert, now_ms);
    } else if (has_quorum && alert->loss.quorum_ms == 0) {
        alert->loss.quorum_ms = now_ms;
    }
    bool wants_survey = is_lost && alert->lost_total_ms >= SURVEY_DELAY_MS &&
                        table_has_receivers(view_get_stored_table(alert->view));
    member_survey_want_vips(alert->survey, wants_survey);
    if (wants_survey && alert->lost_total_ms >= ALERT_DELAY_MS && now_ms >= alert->settled_ms) {
        confirm_loss(alert, now_ms);
    } else {
        alert->loss.is_confirmed = false;
    }
}

/* ---------------------------------------------------------------- The messages */

static bool selects_any_vip(const struct table *table, const struct receiver *receiver)
{
    for (int slot = 0; slot < table->vips_end; slot++) {
        if (notice_filter_matches_vip(table, receiver, slot)) {
            return true;
        }
    }
    return false;
}

static void send_message(const struct quorum_alert *alert, int slot, bool has_left)
{
    const struct api_view view = make_view(alert);
    const struct receiver_alert *state = &alert->receivers[slot];
    bool is_over = state->action == QUORUM_SEND_RESOLUTION;
    bool is_critical = is_over ? state->open.has_paged : state->action == QUORUM_SEND_PAGE;
    const struct quorum_message message = {.since_ms = alert->lost_wall_ms,
                                           .severity = is_critical ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                                           .doubted_vips = alert->loss.doubted,
                                           .number = state->n_messages,
                                           .is_over = is_over,
                                           .lacks_quorum = alert->loss.quorum_ms == 0,
                                           .has_warned = state->open.has_warned && state->open.has_paged,
                                           .has_left = has_left};

    if (view.table->receivers[slot].name[0] != '\0') {
        AUTO_FREE struct notice *notice =
            notice_compose_quorum_message(&view, &view.table->receivers[slot], &message);
        send_queue_attempt(send_queue_get(alert->queue, slot, SOURCE_QUORUM), notice);
    }
}

static void poll_receiver(struct quorum_alert *alert, const struct table *table, int slot, uint64_t now_ms)
{
    const struct receiver *receiver = &table->receivers[slot];
    struct receiver_alert *state = &alert->receivers[slot];
    struct queued_message *message = send_queue_get(alert->queue, slot, SOURCE_QUORUM);

    if (alert->loss.is_confirmed || alert->loss.quorum_ms != 0) { /* Otherwise the table may be incomplete. */
        if (receiver->name[0] == '\0' || (state->created != 0 && state->created != receiver->created)) {
            *state = (struct receiver_alert){};
        }
        state->created = receiver->created;
    }
    if (message->is_delivered) {
        note_arrival(state, message);
    }
    enum quorum_action action = quorum_decide(&alert->loss, state->open, receiver->severity, now_ms);
    bool is_alert = action == QUORUM_SEND_WARNING || action == QUORUM_SEND_PAGE;
    if (is_alert && (receiver->name[0] == '\0' || !selects_any_vip(table, receiver))) {
        action = QUORUM_SEND_NOTHING;
    }
    if (action == QUORUM_SEND_NOTHING && message->is_delivered && message->is_shared) {
        return;
    }
    /* The numbers of pages follow those of the actions. A page for more VIPs is another message. */
    uint64_t number =
        action == QUORUM_SEND_PAGE ? (uint64_t)QUORUM_SEND_RESOLUTION + alert->loss.n_reported : action;
    if (number != message->number) {
        note_arrival(state, message);
        send_queue_put(message, number, is_alert);
        state->action = action;
        state->n_messages++;
    }
    if (send_queue_is_due(message)) {
        send_message(alert, slot, false);
    }
}

void quorum_alert_poll(struct quorum_alert *alert, uint64_t now_ms)
{
    if (alert->context->netlink == nullptr || now_ms < alert->polled_ms + POLL_INTERVAL_MS) {
        return;
    }
    load_open_alerts(alert);
    view_poll_leader(alert->view);
    watch_quorum(alert, now_ms);
    alert->polled_ms = now_ms;

    const struct table *table =
        alert->loss.is_confirmed ? view_get_stored_table(alert->view) : alert->context->table;
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        poll_receiver(alert, table, slot, now_ms);
    }
    store_open_alerts(alert);
}

void quorum_alert_resolve_before_leaving(struct quorum_alert *alert)
{
    load_open_alerts(alert);
    for (int slot = 0; slot < RECEIVERS_MAX; slot++) {
        struct receiver_alert *state = &alert->receivers[slot];
        struct queued_message *message = send_queue_get(alert->queue, slot, SOURCE_QUORUM);

        note_arrival(state, message);
        send_queue_put(message, 0, false);
        state->action = QUORUM_SEND_RESOLUTION;
        if (state->open.has_warned || state->open.has_paged) {
            send_message(alert, slot, true);
        }
    }
    store_open_alerts(alert);
}
