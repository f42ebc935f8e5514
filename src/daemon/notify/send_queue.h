#ifndef VIPD_DAEMON_NOTIFY_SEND_QUEUE_H
#define VIPD_DAEMON_NOTIFY_SEND_QUEUE_H

/* Sends and retries all messages of this node, and takes turns with the other nodes. The queue has one place
 * for each receiver and source. A source puts the message there that its state calls for, and composes it
 * when it is due (docs/design/notifications.md). All functions run on the event loop. */

#include "daemon/view/view.h"

enum message_source
{
    SOURCE_TABLE,
    SOURCE_QUORUM,
    SOURCE_LOST_ALERTS,
    SOURCE_REPETITION,
};
constexpr unsigned MESSAGE_SOURCES_N = SOURCE_REPETITION + 1;

/* One place of the queue. */
struct queued_message
{
    struct receiver_queue *line;
    uint64_t number; /* identifies the message among those of its source; 0 if the place is empty */
    bool is_shared;  /* Other nodes may have the message under the same number. */
    bool is_delivered;
    bool is_unreachable;    /* The last attempt has made no connection. */
    bool is_hopeless;       /* The attempts have failed for so long that the message may be discarded. */
    bool has_been_hurried;  /* A page that waits behind the message has caused an early attempt. */
    uint32_t n_missed_vips; /* the member `missed` of the last notice */
    uint32_t n_failures;
    uint64_t first_failure_ms;
    uint64_t next_attempt_ms;
    uint64_t pending_addresses; /* as in struct notification_job */
    uint64_t due_ms;            /* since when the source has been asking whether it may send the message */
    uint64_t asked_ms;
    uint64_t next_claim_ms;
    char error[RECEIVER_WHY_SIZE];
};

struct send_queue;

struct send_queue *send_queue_new(const struct context *context, const struct members *members,
                                  struct view_source *view);

/* Returns the place for the receiver in `slot`, which is valid until the caller passes `queue` to free(). */
struct queued_message *send_queue_get(struct send_queue *queue, int slot, enum message_source source);

/* Replaces the message if it has another number, and kills the program that is delivering it. */
void send_queue_put(struct queued_message *message, uint64_t number, bool is_shared);

/* Returns whether to attempt the delivery now. A source asks at each poll at which its message is true. */
bool send_queue_is_due(struct queued_message *message);

/* Starts an attempt. `notice` is nullptr if memory has run out. */
void send_queue_attempt(struct queued_message *message, const struct notice *notice);

/* Returns whether the message has been delivered, at least in part, or is on its way. */
bool send_queue_may_have_arrived(const struct queued_message *message);

/* Notes that the daemon exits for good. From now on, a message counts as delivered by its only attempt,
 * whose program outlasts the daemon. */
void send_queue_begin_leaving(struct send_queue *queue);

/* Renews this node's claims, and allows the next attempt. */
void send_queue_poll(struct send_queue *queue);

/* Records the claim in a "notify.report". The leader takes another node's delivery for its own. */
void send_queue_receive_claim(struct send_queue *queue, uint64_t from, const struct value *args);

/* Returns the receivers that have an open alert about the quorum from this node or a connected one. */
uint16_t send_queue_find_alerted_receivers(const struct send_queue *queue);

/* Returns the other nodes to which this one is connected, by their slots. */
uint64_t send_queue_find_connected_nodes(const struct send_queue *queue);

/* Kills the running programs. */
void send_queue_close(struct send_queue *queue);

#endif
