#include "daemon/notify/notification_relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/forward.h"

#define ROUND_NODES_MAX 4 /* The next round continues with the other nodes. */
#define RESULT_TIMEOUT_MS (NOTIFICATION_TIMEOUT_MS + 2000u)
#define BODY_PART_BYTES ((size_t)VALUE_STRING_MAX / 2) /* A body may be too long for one string. */

/* The leader's round for one receiver. */
struct relay_round
{
    struct value_arena arena;
    const struct value *request; /* NULL if no round is in progress */
    uint64_t number;

    /* These members of the receiver identify the message. */
    uint64_t created;
    uint64_t told;
    uint64_t end;

    uint64_t asked_nodes;
    uint64_t awaited_id; /* 0 if no node is delivering the message */
    uint64_t deadline_ms;
    int next_node; /* This slot outlasts the round, so that a node that has succeeded is asked first. */
};

/* A delivery that this node makes for the leader. */
struct relay_delivery
{
    struct notification_relay *relay;
    struct child *child;
    uint64_t leader;
    uint64_t round_number;
};

struct notification_relay
{
    const struct context *context;
    const struct members *members;
    const char *notify_path;
    notification_relayed_fn *on_relayed;
    void *ud;
    struct relay_round rounds[RECEIVERS_MAX];
    struct relay_delivery deliveries[RECEIVERS_MAX];
};

/* ---------------------------------------------------------------- The leader */

void notification_relay_end_round(struct notification_relay *relay, int slot)
{
    struct relay_round *round = &relay->rounds[slot];

    value_arena_close(&round->arena);
    *round = (struct relay_round){.next_node = round->next_node};
}

void notification_relay_begin_round(struct notification_relay *relay, int slot,
                                    const struct notification_job *job)
{
    const struct notice *notice = job->notice;
    struct relay_round *round = &relay->rounds[slot];
    struct value_arena *arena = &round->arena;
    AUTO_FREE char *bytes = malloc(CHILD_INPUT_MAX);

    notification_relay_end_round(relay, slot);
    if (bytes == NULL) {
        return; /* The leader's next attempt begins another round. */
    }
    struct buffer body = buffer_from_array(bytes, CHILD_INPUT_MAX);
    notification_program_write_body(job, &body);

    value_arena_init(arena, CONTROL_REQUEST_ARENA_MAX);
    struct value *parts = value_array(arena);
    for (size_t at = 0; at < body.used; at += BODY_PART_BYTES) {
        value_push(arena, parts, value_text(arena, bytes + at, MIN(body.used - at, BODY_PART_BYTES)));
    }
    round->number = daemon_now(); /* Unlike a counter, the time does not repeat when the daemon restarts. */
    round->created = notice->receiver->created;
    round->told = notice->receiver->told;
    round->end = notice->receiver->end;
    round->request = value_row(
        arena,
        "relay_slot %ju, round %ju, created %ju, id %s, title %s, severity %u, over %d, pending %jd, body %p",
        (uint64_t)slot, round->number, round->created, notice->id, notice->title, notice->severity,
        notice->over, (int64_t)job->pending_addresses, parts);
}

static bool is_round_current(const struct notification_relay *relay, int slot)
{
    const struct relay_round *round = &relay->rounds[slot];
    const struct receiver *receiver = &relay->context->table->receivers[slot];

    return round->request != NULL && receiver->name[0] != '\0' && receiver->created == round->created &&
           receiver->told == round->told && receiver->end == round->end;
}

static bool can_node_relay(const struct notification_relay *relay, uint64_t id)
{
    const struct peers *peers = members_peers(relay->members);

    return id != relay->context->self && peers_is_connected(peers, id);
}

/* Returns false if no node is left to ask. */
static bool ask_next_node(struct notification_relay *relay, struct relay_round *round)
{
    if (__builtin_popcountll(round->asked_nodes) >= ROUND_NODES_MAX) {
        return false;
    }
    for (int i = 0; i < NODES_MAX; i++) {
        int slot = (round->next_node + i) % NODES_MAX;
        const struct node *node = &relay->context->table->nodes[slot];

        if (!node->used || has_bit(round->asked_nodes, slot) || !can_node_relay(relay, node->id)) {
            continue;
        }
        if (forward_notify_node(relay->members, node->id, "notify.report", round->request, &round->arena)) {
            round->asked_nodes |= UINT64_C(1) << slot;
            round->awaited_id = node->id;
            round->deadline_ms = daemon_now_ms() + RESULT_TIMEOUT_MS;
            round->next_node = slot;
            return true;
        }
    }
    return false;
}

static void skip_awaited_node(struct relay_round *round)
{
    round->awaited_id = 0;
    round->next_node = (round->next_node + 1) % NODES_MAX;
}

bool notification_relay_poll_round(struct notification_relay *relay, int slot)
{
    struct relay_round *round = &relay->rounds[slot];

    if (round->awaited_id != 0 &&
        (daemon_now_ms() >= round->deadline_ms || !can_node_relay(relay, round->awaited_id))) {
        skip_awaited_node(round);
    }
    if (is_round_current(relay, slot) && (round->awaited_id != 0 || ask_next_node(relay, round))) {
        return true;
    }
    notification_relay_end_round(relay, slot);
    return false;
}

static void receive_result(struct notification_relay *relay, int slot, uint64_t from,
                           const struct value *args)
{
    struct relay_round *round = &relay->rounds[slot];
    uint64_t status = value_get_uint(args, "status", EXIT_FAILURE);
    bool is_partial =
        status == NOTIFY_EXIT_PARTIAL && relay->context->table->receivers[slot].way == RECEIVER_MAIL;

    if (!is_round_current(relay, slot) || from != round->awaited_id ||
        value_get_uint(args, "round", 0) != round->number) {
        return;
    }
    if (status != EXIT_SUCCESS && !is_partial) {
        skip_awaited_node(round);
        return;
    }
    notification_relay_end_round(relay, slot);
    relay->on_relayed(relay->ud, slot, is_partial, value_get_string(args, "output", ""));
}

/* ---------------------------------------------------------------- The node that delivers */

static void send_result(const struct relay_delivery *delivery, int status, const char *output)
{
    const struct notification_relay *relay = delivery->relay;
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct value *args =
        value_row(&arena, "relay_slot %ju, round %ju, status %u, output %s",
                  (uint64_t)(delivery - relay->deliveries), delivery->round_number, (unsigned)status, output);

    /* If the result is lost, the message is sent again with the same id. */
    (void)forward_notify_node(relay->members, delivery->leader, "notify.report", args, &arena);
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct relay_delivery *delivery = ud;

    delivery->child = NULL;
    send_result(delivery, result->end == CHILD_EXITED ? result->code : EXIT_FAILURE, result->output);
}

/* Returns 0 or a negative errno. The target comes from this node's table, and never from the request. */
static int start_delivery(struct notification_relay *relay, int slot, const struct value *args)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    const struct context *context = relay->context;
    const struct receiver *receiver = &context->table->receivers[slot];
    struct relay_delivery *delivery = &relay->deliveries[slot];

    if (context->phase == PHASE_SHUTTING_DOWN || context_is_stopping(context)) {
        return -ESHUTDOWN;
    }
    if (receiver->name[0] == '\0' || receiver->created != value_get_uint(args, "created", 0)) {
        return -ENOENT;
    }
    AUTO_FREE struct notice *notice = calloc(1, sizeof *notice + CHILD_INPUT_MAX);
    if (notice == NULL) {
        return -ENOMEM;
    }
    notice->receiver = receiver;
    notice->severity = (enum severity)MIN(value_get_uint(args, "severity", 0), SEVERITIES_N - 1);
    notice->over = value_get_bool(args, "over", false);
    TEXT_COPY(notice->id, value_get_string(args, "id", ""));
    TEXT_COPY(notice->title, value_get_string(args, "title", ""));

    struct buffer body = buffer_from_array((char *)(notice + 1), CHILD_INPUT_MAX);
    for (const struct value *part = value_first(value_get(args, "body")); part != NULL; part = part->next) {
        buffer_append(&body, value_as_string(part, ""));
    }
    const struct notification_job job = {.notice = notice,
                                         .body = body.bytes,
                                         .notify_path = relay->notify_path,
                                         .pending_addresses = (uint64_t)value_get_int(args, "pending", 0)};
    return notification_program_start(context, &job, &OPS, delivery, &delivery->child);
}

static void receive_request(struct notification_relay *relay, int slot, uint64_t from,
                            const struct value *args)
{
    struct relay_delivery *delivery = &relay->deliveries[slot];

    child_abandon(delivery->child);
    *delivery = (struct relay_delivery){
        .relay = relay, .leader = from, .round_number = value_get_uint(args, "round", 0)};
    int err = start_delivery(relay, slot, args);
    if (err != 0) {
        send_result(delivery, EXIT_FAILURE, strerror(-err));
    }
}

/* ---------------------------------------------------------------- Both sides */

bool notification_relay_receive_report(struct notification_relay *relay, uint64_t from,
                                       const struct value *args)
{
    uint64_t slot = value_get_uint(args, "relay_slot", RECEIVERS_MAX);

    if (slot >= RECEIVERS_MAX) {
        return false;
    }
    if (value_get(args, "body") == NULL) {
        receive_result(relay, (int)slot, from, args);
    } else if (relay->context->core != NULL && from == core_leader(relay->context->core)) {
        receive_request(relay, (int)slot, from, args);
    }
    return true;
}

struct notification_relay *notification_relay_new(const struct context *context,
                                                  const struct members *members, const char *notify_path,
                                                  notification_relayed_fn *on_relayed, void *ud)
{
    struct notification_relay *relay = daemon_alloc(sizeof *relay);

    relay->context = context;
    relay->members = members;
    relay->notify_path = notify_path;
    relay->on_relayed = on_relayed;
    relay->ud = ud;
    return relay;
}

void notification_relay_close(struct notification_relay *relay)
{
    FOR_ALL(delivery, relay->deliveries) {
        child_abandon(delivery->child);
        delivery->child = NULL;
    }
}

void notification_relay_free(struct notification_relay *relay)
{
    FOR_ALL(round, relay->rounds) {
        value_arena_close(&round->arena);
    }
    free(relay);
}
