/* Runs one notification program at a time for each receiver. See send_queue.h. */

#include "daemon/notify/send_queue.h"

#include <errno.h>
#include <string.h>

#include "base/backoff.h"
#include "daemon/cluster/forward.h"
#include "daemon/notify/notification_program.h"
#include "daemon/notify/turn.h"
#include "daemon/programs/hooks.h"
#include "io/process/program.h"

#define RETRY_FIRST_MS 5000u
#define RETRY_MAX_MS 600000u
constexpr uint32_t REJECTED_ATTEMPTS_MAX = 8;
#define GIVE_UP_AFTER_MS 86400000u
constexpr uint32_t CLAIM_INTERVAL_MS = 1000;
constexpr uint32_t CLAIM_LIFETIME_MS = 3000;
constexpr size_t CLAIM_ARENA_BYTES = 8192;

struct receiver_queue
{
    struct send_queue *queue;
    uint64_t created; /* identifies the receiver that the messages are for */

    struct child *child;
    struct queued_message *running; /* the message that `child` is delivering, or nullptr */
    uint64_t alerted_until_ms;      /* Another node's delivered alert about the quorum is open. */
    struct queued_message messages[MESSAGE_SOURCES_N];
    struct turn_claim claims[MESSAGE_SOURCES_N][NODES_MAX];
};

struct send_queue
{
    const struct context *context;
    const struct members *members;
    struct view_source *view;
    bool has_attempted; /* A poll has one attempt, because a message about thousands of VIPs takes time. */
    bool is_leaving;
    char notify_path[PATH_MAX];
    struct receiver_queue lines[RECEIVERS_MAX];
};

static const struct receiver *get_receiver(const struct receiver_queue *line)
{
    return &view_get_stored_table(line->queue->view)->receivers[line - line->queue->lines];
}

struct send_queue *send_queue_new(const struct context *context, const struct members *members,
                                  struct view_source *view)
{
    struct send_queue *queue = daemon_alloc(sizeof *queue);

    queue->context = context;
    queue->members = members;
    queue->view = view;
    program_find_helper("vipd-notify", queue->notify_path);
    FOR_ALL(line, queue->lines) {
        line->queue = queue;
        FOR_ALL(message, line->messages) {
            message->line = line;
        }
    }
    return queue;
}

struct queued_message *send_queue_get(struct send_queue *queue, int slot, enum message_source source)
{
    return &queue->lines[slot].messages[source];
}

void send_queue_put(struct queued_message *message, uint64_t number, bool is_shared)
{
    struct receiver_queue *line = message->line;

    if (message->number == number) {
        return;
    }
    if (line->running == message) {
        child_abandon(line->child);
        line->running = nullptr;
    }
    *message = (struct queued_message){.line = line, .number = number, .is_shared = is_shared};
}

bool send_queue_may_have_arrived(const struct queued_message *message)
{
    return message->is_delivered || message->pending_addresses != 0 || message->line->running == message;
}

void send_queue_close(struct send_queue *queue)
{
    FOR_ALL(line, queue->lines) {
        FOR_ALL(message, line->messages) {
            send_queue_put(message, 0, false);
        }
    }
}

/* ---------------------------------------------------------------- Turns */

uint64_t send_queue_find_connected_nodes(const struct send_queue *queue)
{
    const struct table *table = view_get_stored_table(queue->view);
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, table) {
        if (node->id != queue->context->self && peers_is_connected(members_peers(queue->members), node->id)) {
            nodes |= UINT64_C(1) << slot;
        }
    }
    return nodes;
}

/* The leader comes first, because it knows most about the cluster. The other nodes follow by their ids. */
static uint64_t find_earlier_nodes(const struct send_queue *queue)
{
    const struct table *table = view_get_stored_table(queue->view);
    uint64_t self = queue->context->self;
    uint64_t leader = core_leader(queue->context->core);
    uint64_t connected = send_queue_find_connected_nodes(queue);
    uint64_t nodes = 0;

    FOR_BITS(slot, connected) {
        if (table->nodes[slot].id == leader || (self != leader && table->nodes[slot].id < self)) {
            nodes |= UINT64_C(1) << slot;
        }
    }
    return nodes;
}

/* Returns whether the other nodes are to leave the message to this one. A retry has no claim, so that a
 * failing node keeps nobody waiting, unless only this node knows which addresses have the mail already. */
static bool has_claim(const struct queued_message *message)
{
    if (message->is_delivered || (message->line->running == message && message->n_failures == 0)) {
        return true;
    }
    return message->pending_addresses != 0 && !message->is_unreachable &&
           message->n_failures < REJECTED_ATTEMPTS_MAX;
}

static void renew_claim(struct queued_message *message)
{
    const struct receiver_queue *line = message->line;
    const struct send_queue *queue = line->queue;

    if (!message->is_shared || !has_claim(message) || daemon_now_ms() < message->next_claim_ms) {
        return;
    }
    message->next_claim_ms = daemon_now_ms() + CLAIM_INTERVAL_MS;
    const struct table *table = view_get_stored_table(queue->view);
    const unsigned source = (unsigned)(message - line->messages);
    if (table->format < SENDER_TURNS_FORMAT && (source != SOURCE_TABLE || !message->is_delivered)) {
        return;
    }
    AUTO_ARENA(arena, CLAIM_ARENA_BYTES);
    const struct value *args =
        value_row(&arena, "name %s, created %ju, number %ju, unheld %u, source %u?, pending %d?",
                  get_receiver(line)->name, line->created, message->number, message->n_missed_vips, source,
                  !message->is_delivered);
    uint64_t connected = send_queue_find_connected_nodes(queue);
    FOR_BITS(slot, connected) {
        /* A lost claim at worst causes a second message. */
        (void)forward_notify_node(queue->members, table->nodes[slot].id, "notify.report", args, &arena);
    }
}

void send_queue_receive_claim(struct send_queue *queue, uint64_t from, const struct value *args)
{
    const struct table *table = view_get_stored_table(queue->view);
    int slot = table_receiver_by_name(table, value_get_string(args, "name", ""));
    int node = table_node_by_id(table, from);
    uint64_t source = value_get_uint(args, "source", SOURCE_TABLE);
    const struct turn_claim claim = {value_get_uint(args, "number", 0), daemon_now_ms() + CLAIM_LIFETIME_MS};

    if (slot == SLOT_NONE || node == SLOT_NONE || source >= MESSAGE_SOURCES_N || claim.number == 0 ||
        table->receivers[slot].created != value_get_uint(args, "created", 0)) {
        return;
    }
    struct queued_message *message = &queue->lines[slot].messages[source];
    message->line->claims[source][node] = claim;
    if (value_get_bool(args, "pending", false)) {
        return;
    }
    if (source == SOURCE_QUORUM) {
        message->line->alerted_until_ms = claim.until_ms;
    } else if (message->number == claim.number && core_is_leader(queue->context->core)) {
        message->is_delivered = true;
        message->n_missed_vips = (uint32_t)MIN(value_get_uint(args, "unheld", 0), VIPS_MAX);
    }
}

uint16_t send_queue_find_alerted_receivers(const struct send_queue *queue)
{
    uint16_t receivers = 0;

    FOR_ALL(line, queue->lines) {
        const struct queued_message *own = &line->messages[SOURCE_QUORUM];

        if ((own->is_shared && own->is_delivered) || daemon_now_ms() < line->alerted_until_ms) {
            receivers |= (uint16_t)(1u << (line - queue->lines));
        }
    }
    return receivers;
}

bool send_queue_is_due(struct queued_message *message)
{
    const struct receiver_queue *line = message->line;
    uint64_t now_ms = daemon_now_ms();

    if (message->number == 0 || message->is_delivered) {
        return false;
    }
    if (now_ms >= message->asked_ms + TURN_MS) {
        message->due_ms = now_ms; /* A node that has stood still may have missed the claims. */
    }
    message->asked_ms = now_ms;
    if (line->queue->is_leaving) {
        return true;
    }
    if (line->running != nullptr || line->queue->has_attempted || now_ms < message->next_attempt_ms) {
        return false;
    }
    if (!message->is_shared || has_claim(message)) {
        return true;
    }
    return now_ms >= turn_get_start_ms(message->number, message->due_ms, find_earlier_nodes(line->queue),
                                       line->claims[message - line->messages]);
}

void send_queue_poll(struct send_queue *queue)
{
    queue->has_attempted = false;
    FOR_ALL(line, queue->lines) {
        uint64_t created = queue->context->caught_up ? get_receiver(line)->created : line->created;

        FOR_ALL(message, line->messages) {
            if (line->created != created) {
                send_queue_put(message, 0, false);
            }
            renew_claim(message);
        }
        line->created = created;
    }
}

/* ---------------------------------------------------------------- Attempts */

static void record_failure(struct queued_message *message, bool is_rejected, const char *error)
{
    const struct backoff backoff = {.first_ms = RETRY_FIRST_MS, .max_delay_ms = RETRY_MAX_MS};
    uint64_t now_ms = daemon_now_ms();

    if (message->n_failures == 0) {
        message->first_failure_ms = now_ms;
    }
    message->n_failures++;
    message->next_attempt_ms = now_ms + backoff_delay_ms(backoff, message->n_failures);
    message->is_hopeless = (is_rejected && message->n_failures >= REJECTED_ATTEMPTS_MAX) ||
                           now_ms - message->first_failure_ms > GIVE_UP_AFTER_MS;
    TEXT_PRINT(message->error, "%.150s", error[0] != '\0' ? error : "no reason was given");
    log_write(LOG_NOTIFY_FAILED, "notification=%s tries=%u why=\"%s\"", get_receiver(message->line)->name,
              message->n_failures, message->error);
}

static void on_program_ended(void *ud, const struct child_result *result)
{
    struct receiver_queue *line = ud;
    struct queued_message *message = line->running;
    const struct receiver *receiver = get_receiver(line);
    const char *output = result->output;
    int status = result->end == CHILD_EXITED ? result->code : -1;

    line->running = nullptr;
    if (line->queue->is_leaving || message == &line->messages[SOURCE_REPETITION]) {
        return; /* A daemon that exits cannot retry, and a repetition has the next one for its retry. */
    }
    if (result->passed) {
        message->is_delivered = true;
        message->n_failures = 0;
        message->next_claim_ms = 0;
        log_write(LOG_NOTIFY, "notification=%s%s", receiver->name,
                  output[0] != '\0' ? FORMAT_TEMP(" but=\"%s\"", output) : "");
        return;
    }
    if (status == NOTIFY_EXIT_PARTIAL && receiver->way == RECEIVER_MAIL) {
        message->pending_addresses = notification_program_parse_pending(message->pending_addresses, &output);
    }
    message->is_unreachable = status == NOTIFY_EXIT_UNREACHABLE;
    bool has_reason = output[0] != '\0' && result->end != CHILD_TIMED_OUT;
    record_failure(message, receiver->way == RECEIVER_EXEC || status == NOTIFY_EXIT_REJECTED,
                   has_reason ? output : result->why);
}

void send_queue_attempt(struct queued_message *message, const struct notice *notice)
{
    static const struct child_ops OPS = {.ended = on_program_ended};
    struct receiver_queue *line = message->line;
    const struct notification_job job = {notice, line->queue->notify_path, message->pending_addresses};

    line->queue->has_attempted = true;
    message->is_delivered = line->queue->is_leaving;
    if (notice == nullptr) {
        record_failure(message, false, strerror(ENOMEM));
        return;
    }
    line->created = notice->receiver->created;
    message->n_missed_vips = notice->missed;
    struct child *child = nullptr;
    int err = notification_program_start(line->queue->context, &job, &OPS, line, &child);
    if (err != 0) {
        record_failure(message, false, err == -EINVAL ? HOOKS_NO_PROGRAM : strerror(-err));
        return;
    }
    if (!line->queue->is_leaving) {
        line->child = child;
        line->running = message;
        renew_claim(message);
    }
}

void send_queue_begin_leaving(struct send_queue *queue)
{
    queue->is_leaving = true;
}
