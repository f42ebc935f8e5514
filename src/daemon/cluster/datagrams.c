/* What this node tells other members: heartbeats, answers and flows of services as datagrams, sealed for the pair. */

#include "daemon/cluster/datagrams.h"

#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "base/throttle.h"
#include "daemon/cluster/marking.h"
#include "io/fence/ebpf/echo_map.h"
#include "wire/flows.h"
#include "wire/heartbeat.h"

/* These are whole datagrams. A probe is always marked, so its reply shows that the mark passes. */
#define MARK_MESSAGE_SIZE 5
static const uint8_t MARK_PROBE[MARK_MESSAGE_SIZE] = {'V', 'I', 'P', 'M', 1};
static const uint8_t MARK_REPLY[MARK_MESSAGE_SIZE] = {'V', 'I', 'P', 'M', 2};

/* The way to one member. */
struct path
{
    struct endpoint to;
    struct marking marking;
};

struct datagrams
{
    const struct context *context;
    struct members *members;
    const struct raft_node *raft;
    const struct datagrams_ops *ops;
    void *ud;
    struct datagram *datagram;
    struct throttle drops; /* of messages about dropped datagrams: one a minute */
    uint64_t drops_told;   /* how many the kernel had dropped at the last such message */
    struct path paths[NODES_MAX]; /* by the member's slot */
};

/* Every member reads the cluster's format, known or not what else it reads: an ack has to say for how long it is good (N1). */
static uint32_t datagram_format(const struct datagrams *datagrams, uint64_t to)
{
    return MAX(peers_protocol(members_peers(datagrams->members), to), datagrams->context->table->format);
}

static struct marking *get_marking(struct datagrams *datagrams, const struct node *node)
{
    struct path *path = &datagrams->paths[node - datagrams->context->table->nodes];

    if (!endpoint_equal(&path->to, &node->at)) {
        *path = (struct path){.to = node->at};
    }
    return &path->marking;
}

/* The socket counts a datagram that is lost. */
static void send_datagram(struct datagrams *datagrams, const struct node *node, const uint8_t *bytes, size_t len, bool is_marked)
{
    if (is_marked) {
        (void)datagram_send(datagrams->datagram, &node->at, bytes, len);
    } else {
        (void)datagram_send_unmarked(datagrams->datagram, &node->at, bytes, len);
    }
}

void datagrams_send_unsealed(struct datagrams *datagrams, const struct node *node, const uint8_t *bytes, size_t len)
{
    send_datagram(datagrams, node, bytes, len, get_marking(datagrams, node)->has_worked);
}

/* Nothing is sent to a node before there is a connection to it (EV_REACHED then). Returns whether there has been one. */
static bool seal_and_send(struct datagrams *datagrams, const struct node *node, const uint8_t *bytes, size_t len, bool is_marked)
{
    uint8_t sealed[DATAGRAM_MAX + SEAL_OVERHEAD];

    if (datagrams->datagram == NULL || peers_seal(members_peers(datagrams->members), node->id, bytes, len, sealed) != 0) {
        return false;
    }
    send_datagram(datagrams, node, sealed, len + SEAL_OVERHEAD, is_marked);
    return true;
}

/* A probe that is due follows the datagram, so it needs no timer, and members that exchange nothing are not probed. */
static void send_to(struct datagrams *datagrams, uint64_t to, const uint8_t *bytes, size_t len)
{
    const struct node *node = context_find_node(datagrams->context, to);

    if (node == NULL) {
        return;
    }
    struct marking *marking = get_marking(datagrams, node);
    if (!seal_and_send(datagrams, node, bytes, len, marking->has_worked)) {
        return;
    }
    if (marking_take_due_probe(marking, daemon_now_ms())) {
        (void)seal_and_send(datagrams, node, MARK_PROBE, sizeof MARK_PROBE, true); /* A lost probe is repeated. */
    }
}

void datagrams_send_flows(struct datagrams *datagrams, int node, const uint8_t *bytes, size_t len)
{
    send_to(datagrams, datagrams->context->table->nodes[node].id, bytes, len);
}

void datagrams_send_heartbeat(struct datagrams *datagrams, uint64_t to, const struct heartbeat *heartbeat)
{
    uint8_t bytes[DATAGRAM_MAX];
    send_to(datagrams, to, bytes, heartbeat_encode(heartbeat, datagram_format(datagrams, to), datagrams->context->table->cluster_id, bytes));
    members_heartbeat_sent(datagrams->members, to, heartbeat->rests);
}

void datagrams_send_heartbeat_ack(struct datagrams *datagrams, uint64_t to, const struct answer *answer)
{
    uint8_t bytes[DATAGRAM_MAX];
    send_to(datagrams, to, bytes, answer_encode(answer, datagram_format(datagrams, to), datagrams->context->table->cluster_id, bytes));
}

/* ----------------------------------------------------------------
 * Datagrams of other members as they come: whose they are, and for which part. */

static_assert(DATAGRAM_MAX + SEAL_OVERHEAD == PACKET_MAX && PEERS_SESSIONS_MAX < DATAGRAM_ALLOW_MAX, "what io/ has room for");
static_assert(offsetof(struct fence_echo_half, token) + sizeof(uint32_t) == SEAL_ID_LOW, "one filter passes sessions and echoes");

#define DROPS_TOLD_EVERY_MS 60000
#define DROPS_NEWS 1000 /* dropped by the kernel since it was last told */

/* Somebody sends what no node of this cluster sent now. A few datagrams of a session that is over are no news: a node that
 * restarts leaves them. */
static void tell_dropped(struct datagrams *datagrams)
{
    const struct peers_counters *peers = peers_counters(members_peers(datagrams->members));
    uint64_t kernel = datagram_counters(datagrams->datagram)->dropped;

    if (throttle_pass(&datagrams->drops, (int64_t)daemon_now_ms(), 1, DROPS_TOLD_EVERY_MS)) {
        datagrams->drops_told = kernel;
        log_write(LOG_DROPPED, "kernel=%ju sessionless=%ju unsealed=%ju forged=%ju replayed=%ju", kernel, peers->sessionless, peers->unsealed, peers->forged, peers->replayed);
    }
}

static void count_undecoded(struct drop_counters *counters, int result)
{
    if (result < 0) {
        counters->malformed++;
        return;
    }
    switch ((enum heartbeat_outcome)result) {
    case HEARTBEAT_OTHER_CLUSTER:
        counters->other_cluster++;
        break;
    case HEARTBEAT_OTHER_VERSION:
        counters->other_version++;
        break;
    }
}

static void take_message(struct datagrams *datagrams, uint64_t id, const void *bytes, size_t len)
{
    struct datagram_message message;
    int rv = heartbeat_decode(bytes, len, datagrams->context->table->cluster_id, &message);

    if (rv) {
        count_undecoded(datagrams->context->counters, rv);
        return;
    }
    bool beats = message.type == DATAGRAM_HEARTBEAT;
    if ((beats ? message.heartbeat.from : message.answer.from) != id) {
        datagrams->context->counters->wrong_sender++; /* a member that speaks for another */
        return;
    }
    peers_hint(members_peers(datagrams->members), id);
    switch (message.type) {
    case DATAGRAM_HEARTBEAT:
        if (raft_node_consensus(datagrams->raft)) {
            consensus_heard(raft_node_consensus(datagrams->raft), id, message.heartbeat.leader, daemon_now_ms());
        }
        POST_EVENT(datagrams->context, EV_HEARTBEAT, .heartbeat = &message.heartbeat);
        break;
    case DATAGRAM_ANSWER:
        POST_EVENT(datagrams->context, EV_ANSWER, .answer = &message.answer);
        break;
    }
}

/* Replies to a probe of the mark, or records such a reply. Returns false for any other datagram. */
static bool receive_mark_message(struct datagrams *datagrams, uint64_t id, const void *bytes, size_t len)
{
    if (len != MARK_MESSAGE_SIZE) {
        return false;
    }
    const struct node *node = context_find_node(datagrams->context, id);
    bool is_probe = memcmp(bytes, MARK_PROBE, len) == 0;
    bool is_reply = memcmp(bytes, MARK_REPLY, len) == 0;
    if (node != NULL && is_probe) {
        bool is_marked = get_marking(datagrams, node)->has_worked;
        (void)seal_and_send(datagrams, node, MARK_REPLY, sizeof MARK_REPLY, is_marked); /* The member repeats its probe. */
    } else if (node != NULL && is_reply) {
        marking_record_reply(get_marking(datagrams, node), daemon_now_ms());
    }
    return is_probe || is_reply;
}

/* An echo arrives here if the packet fence has not seen it, for example because of IPsec. That is no fault, and no attack. */
static bool is_echo(const struct datagrams *datagrams, const uint8_t *bytes, size_t len)
{
    return len >= sizeof(struct fence_echo_half) &&
           big_endian_get(bytes + offsetof(struct fence_echo_half, token), sizeof(uint64_t)) == datagrams->context->incarnation;
}

/* The session says whose it is. */
static void datagrams_received(void *ud, const struct endpoint *from, const void *data, size_t len)
{
    struct datagrams *datagrams = ud;
    alignas(8) uint8_t plain[PACKET_MAX];
    uint64_t id;

    if (!datagrams->context->table->cluster_id) {
        return;
    }
    if (is_echo(datagrams, data, len)) {
        return;
    }
    int rv = peers_open(members_peers(datagrams->members), data, len, plain, &len, &id);
    if ((rv && rv != -ENOKEY) || datagram_counters(datagrams->datagram)->dropped - datagrams->drops_told >= DROPS_NEWS) {
        tell_dropped(datagrams);
    }
    if (!rv && receive_mark_message(datagrams, id, plain, len)) {
        return;
    }
    if (!rv && !flows_is_flow_datagram(plain, len)) {
        take_message(datagrams, id, plain, len);
    } else if (!rv && context_find_node(datagrams->context, id)) {
        datagrams->ops->flows_received(datagrams->ud, table_node_by_id(datagrams->context->table, id), plain, len);
    }
}

/* The kernel drops what has none of the sessions that there are, nor the token of echoes. */
void datagrams_update_filter(struct datagrams *datagrams)
{
    uint64_t ids[PEERS_SESSIONS_MAX];
    uint32_t words[PEERS_SESSIONS_MAX + 1];
    if (!datagrams->datagram || !members_peers(datagrams->members)) {
        return;
    }
    size_t n = peers_sessions(members_peers(datagrams->members), ids);
    for (size_t i = 0; i < n; i++) {
        words[i] = (uint32_t)ids[i];
    }
    words[n] = (uint32_t)datagrams->context->incarnation;
    if (log_error(LOG_FATAL, "filtering datagrams", datagram_allow(datagrams->datagram, SEAL_ID_LOW, words, n + 1))) {
        context_stop(datagrams->context, 1); /* the new session would be cut off */
    }
}

/* ---------------------------------------------------------------- start and stop */

struct datagrams *datagrams_new(const struct context *context, struct members *members, const struct raft_node *raft,
                                const struct datagrams_ops *ops, void *ud)
{
    struct datagrams *datagrams = daemon_alloc(sizeof *datagrams);

    datagrams->context = context;
    datagrams->members = members;
    datagrams->raft = raft;
    datagrams->ops = ops;
    datagrams->ud = ud;
    return datagrams;
}

void datagrams_free(struct datagrams *datagrams)
{
    free(datagrams);
}

int datagrams_open(struct datagrams *datagrams)
{
    return datagram_init(&datagrams->datagram, datagrams->context->loop, &datagrams->context->config->listen, datagrams_received, datagrams);
}

void datagrams_close(struct datagrams *datagrams)
{
    datagram_close(datagrams->datagram);
}

const struct datagram_counters *datagrams_get_counters(const struct datagrams *datagrams)
{
    return datagram_counters(datagrams->datagram);
}
