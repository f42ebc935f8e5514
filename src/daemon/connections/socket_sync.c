#include "daemon/connections/socket_sync.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/connections/socket_table.h"
#include "daemon/timer.h"

/* The datagrams are paced, because the receiver reads its heartbeats from the same socket. */
#define TICK_MS 20
#define DATAGRAMS_PER_NODE_AND_TICK 8
#define DATAGRAMS_PER_TICK 64

enum socket_session_state
{
    SESSION_NONE,
    SESSION_BROKEN,      /* The node's copy may be wrong; a new session begins after the next scan. */
    SESSION_UNCONFIRMED, /* The node has not yet confirmed all datagrams. */
    SESSION_CONFIRMED,
};

/* The session in which this node sends its socket table, the list of TCP connections on its VIPs, to one
 * other node. */
struct socket_send_session
{
    enum socket_session_state state;
    uint32_t id;
    uint32_t n_sent;     /* datagrams sent in this session */
    uint32_t n_unsent;   /* the number of bits that are set in the node's `is_unsent` */
    uint32_t next_index; /* where the search for unsent entries continues */
};

/* The session in which another node sends its socket table, the list of TCP connections on its VIPs, to this
 * node. */
struct socket_receive_session
{
    uint32_t id;
    uint32_t n_received; /* datagrams received in this session */
};

struct socket_sync
{
    const struct context *context;
    const struct members *members;
    struct datagrams *datagrams;
    struct tickles *tickles;
    struct socket_table *table;
    struct timer timer;
    uint64_t receivers; /* the nodes whose session is confirmed or unconfirmed */
    int last_served_node;
    struct socket_send_session sending[NODES_MAX];
    struct socket_receive_session receiving[NODES_MAX];
    /* a bit for each node and each entry of the socket table */
    uint64_t is_unsent[NODES_MAX][CONNECTIONS_MAX / 64];
};

static void send_received_count_query_or_reply(struct socket_sync *sync, int node, struct flows_mark mark)
{
    uint8_t bytes[FLOWS_MARK_SIZE];

    mark.subject = FLOWS_OF_SOCKETS;
    size_t len = flows_encode_mark(&mark, sync->context->table->cluster_id, bytes);
    datagrams_send_flows(sync->datagrams, node, bytes, len);
}

/* Asks the node how many datagrams of the session it has received. */
static void send_received_count_query(struct socket_sync *sync, int node)
{
    const struct socket_send_session *session = &sync->sending[node];

    send_received_count_query_or_reply(sync, node,
                                       (struct flows_mark){.copy = session->id, .sent = session->n_sent});
}

static void mark_entry_unsent(struct socket_sync *sync, int node, uint32_t index)
{
    if (!bitset_test(sync->is_unsent[node], (int)index)) {
        bitset_assign(sync->is_unsent[node], (int)index, true);
        sync->sending[node].n_unsent++;
        sync->sending[node].state = SESSION_UNCONFIRMED;
    }
}

/* -------------------------------------------------------- Sending the changed entries of the socket table */

static struct flow_copy make_socket_entry_update(const struct socket_sync *sync, uint32_t index)
{
    const struct connection *connection = socket_table_get_connection(sync->table, index);

    if (!connection) {
        return (struct flow_copy){.port = (uint16_t)index, .ended = true};
    }
    return (struct flow_copy){
        .port = (uint16_t)index, .client = connection->remote, .vip = connection->local};
}

/* Returns the index of the first socket table entry, from `index` on, whose bit is set in `is_unsent`. The
 * search wraps around at the end, so at least one bit must be set. */
static uint32_t find_unsent_index(const uint64_t *is_unsent, uint32_t index)
{
    for (;;) {
        index %= CONNECTIONS_MAX;
        uint64_t bits = is_unsent[index / 64] >> (index % 64);
        if (bits != 0) {
            return index + (uint32_t)bits_pop_lowest(&bits);
        }
        index += 64 - index % 64;
    }
}

/* Sends one datagram with unsent entries, of which there must be at least one. */
static void send_updates(struct socket_sync *sync, int node)
{
    struct socket_send_session *session = &sync->sending[node];
    struct flow_copy updates[FLOWS_MAX];
    uint8_t bytes[DATAGRAM_MAX];
    size_t n_updates = MIN(session->n_unsent, FLOWS_MAX);
    size_t n_encoded;
    uint32_t index = session->next_index;

    FOR_FIRST(update, updates, n_updates) {
        index = find_unsent_index(sync->is_unsent[node], index);
        *update = make_socket_entry_update(sync, index);
        index++;
    }
    size_t len =
        flows_encode_sockets(updates, n_updates, sync->context->table->cluster_id, bytes, &n_encoded);
    FOR_FIRST(update, updates, n_encoded) {
        bitset_assign(sync->is_unsent[node], update->port, false);
        session->next_index = update->port + 1u;
    }
    session->n_unsent -= (uint32_t)n_encoded;
    session->n_sent++;
    datagrams_send_flows(sync->datagrams, node, bytes, len);
}

static void run_send_tick(void *ud)
{
    struct socket_sync *sync = ud;
    int n_datagrams = 0;

    for (int i = 0; i < NODES_MAX && n_datagrams + DATAGRAMS_PER_NODE_AND_TICK <= DATAGRAMS_PER_TICK; i++) {
        int node = (sync->last_served_node + 1) % NODES_MAX;
        const struct socket_send_session *session = &sync->sending[node];
        sync->last_served_node = node;
        if (!has_bit(sync->receivers, node) || session->n_unsent == 0) {
            continue;
        }
        for (int k = 0; k < DATAGRAMS_PER_NODE_AND_TICK && session->n_unsent > 0; k++) {
            send_updates(sync, node);
            n_datagrams++;
        }
        if (session->n_unsent == 0) {
            send_received_count_query(sync, node);
        }
    }
    FOR_BITS(node, sync->receivers) {
        if (sync->sending[node].n_unsent > 0) {
            timer_start(&sync->timer, run_send_tick, TICK_MS);
            return;
        }
    }
}

/* ---------------------------------------------------- Starting and maintaining the session with each node */

static void begin_session(struct socket_sync *sync, int node)
{
    sync->sending[node] =
        (struct socket_send_session){.state = SESSION_UNCONFIRMED, .id = (uint32_t)daemon_random() | 1};
    sync->receivers |= UINT64_C(1) << node;
    memset(sync->is_unsent[node], 0, sizeof sync->is_unsent[node]);
    for (uint32_t index = 0; index < socket_table_get_end_index(sync->table); index++) {
        if (socket_table_get_connection(sync->table, index)) {
            mark_entry_unsent(sync, node, index);
        }
    }
    send_received_count_query(sync, node); /* A new session id makes the node clear its copy. */
}

static void mark_session_broken(struct socket_sync *sync, int node)
{
    if (has_bit(sync->receivers, node)) {
        sync->sending[node].state = SESSION_BROKEN;
        sync->receivers &= ~(UINT64_C(1) << node);
    }
}

static void maintain_session(struct socket_sync *sync, int node)
{
    const struct node *member = &sync->context->table->nodes[node];

    if (!member->used || !peers_is_connected(members_peers(sync->members), member->id)) {
        mark_session_broken(sync, node);
        return;
    }
    switch (sync->sending[node].state) {
    case SESSION_NONE:
        if (socket_table_get_end_index(sync->table) > 0 &&
            has_bit(socket_table_get_standby_nodes(sync->table), node)) {
            begin_session(sync, node);
        }
        break;
    case SESSION_BROKEN:
        begin_session(sync, node);
        break;
    case SESSION_UNCONFIRMED:
        if (sync->sending[node].n_unsent == 0) {
            send_received_count_query(sync, node); /* The last query or its reply was lost. */
        }
        break;
    case SESSION_CONFIRMED:
        break;
    }
}

static void on_entry_changed(void *ud, uint32_t index)
{
    struct socket_sync *sync = ud;

    FOR_BITS(node, sync->receivers) {
        mark_entry_unsent(sync, node, index);
    }
}

static void on_socket_scan_done(void *ud)
{
    struct socket_sync *sync = ud;

    for (int node = 0; node < NODES_MAX; node++) {
        if (node != context_own_slot(sync->context)) {
            maintain_session(sync, node);
        }
    }
    run_send_tick(sync);
}

void socket_sync_on_peer_connected(struct socket_sync *sync, uint64_t id)
{
    int node = table_node_by_id(sync->context->table, id);

    if (node != SLOT_NONE) {
        mark_session_broken(sync, node);
    }
}

/* ---------------------------------------------------------------- Received datagrams */

static void answer_received_count_query(struct socket_sync *sync, int node, const struct flows_mark *query)
{
    struct socket_receive_session *session = &sync->receiving[node];

    if (session->id != query->copy) {
        *session = (struct socket_receive_session){.id = query->copy};
        tickles_forget_node(sync->tickles, node);
    }
    send_received_count_query_or_reply(
        sync, node,
        (struct flows_mark){
            .answer = true, .copy = query->copy, .sent = query->sent, .got = session->n_received});
}

static void handle_query_answer(struct socket_sync *sync, int node, const struct flows_mark *answer)
{
    struct socket_send_session *session = &sync->sending[node];

    if (session->state != SESSION_UNCONFIRMED || answer->copy != session->id) {
        return;
    }
    if ((int32_t)(answer->got - answer->sent) < 0) {
        mark_session_broken(sync, node);
    } else if (answer->sent == session->n_sent && session->n_unsent == 0) {
        session->state = SESSION_CONFIRMED;
    }
}

void socket_sync_receive(struct socket_sync *sync, int node, const void *bytes, size_t len)
{
    uint64_t cluster_id = sync->context->table->cluster_id;
    struct flow_copy updates[FLOWS_MAX];
    struct flows_mark mark;
    size_t n_updates;

    if (flows_decode_mark(bytes, len, cluster_id, &mark) == 0) {
        if (mark.answer) {
            handle_query_answer(sync, node, &mark);
        } else {
            answer_received_count_query(sync, node, &mark);
        }
        return;
    }
    if (flows_decode(bytes, len, cluster_id, updates, &n_updates) < 0) {
        sync->context->counters->malformed++;
        return;
    }
    /* A datagram that cannot be stored counts as lost, so the sender repeats it. */
    if (tickles_store_connection_updates(sync->tickles, node, updates, n_updates) == 0) {
        sync->receiving[node].n_received++;
    }
}

/* ---------------------------------------------------------------- Start and stop */

static const struct socket_table_ops TABLE_OPS = {.entry_changed = on_entry_changed,
                                                  .round_done = on_socket_scan_done};

struct socket_sync *socket_sync_new(const struct context *context, const struct members *members,
                                    struct datagrams *datagrams, struct tickles *tickles)
{
    struct socket_sync *sync = daemon_alloc(sizeof *sync);

    sync->context = context;
    sync->members = members;
    sync->datagrams = datagrams;
    sync->tickles = tickles;
    sync->table = socket_table_new(context, &TABLE_OPS, sync);
    timer_init(&sync->timer, context, sync);
    return sync;
}

void socket_sync_poll(struct socket_sync *sync)
{
    socket_table_poll(sync->table);
}

void socket_sync_close(struct socket_sync *sync)
{
    socket_table_close(sync->table);
}

void socket_sync_free(struct socket_sync *sync)
{
    socket_table_free(sync->table);
    free(sync);
}
