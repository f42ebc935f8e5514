#include "daemon/connections/socket_sync.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/connections/sync_sessions.h"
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
    uint32_t n_unsent;   /* the number of bits that are set in the node's `is_unsent` */
    uint32_t next_index; /* where the search for unsent entries continues */
};

struct socket_sync
{
    const struct context *context;
    const struct members *members;
    struct sync_sessions *sessions;
    struct tickles *tickles;
    struct socket_table *table;
    struct timer timer;
    uint64_t receivers; /* the nodes whose session is confirmed or unconfirmed */
    int last_served_node;
    struct socket_send_session sending[NODES_MAX];
    /* a bit for each node and each entry of the socket table */
    uint64_t is_unsent[NODES_MAX][CONNECTIONS_MAX / 64];
};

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
    return (struct flow_copy){.port = (uint16_t)index,
                              .client = connection->remote,
                              .vip = connection->local,
                              .kept = socket_table_needs_forwarding(sync->table, index)};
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

    assert(session->n_unsent > 0);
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
    sync_sessions_send(sync->sessions, node, bytes, len);
}

static bool has_unsent_entries(const struct socket_sync *sync)
{
    FOR_BITS(node, sync->receivers) {
        if (sync->sending[node].n_unsent > 0) {
            return true;
        }
    }
    return false;
}

bool socket_sync_owes_entries(const struct socket_sync *sync)
{
    return socket_table_owes_scan(sync->table) || has_unsent_entries(sync);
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
            sync_sessions_query(sync->sessions, node);
        }
    }
    if (has_unsent_entries(sync)) {
        timer_start(&sync->timer, run_send_tick, TICK_MS);
    }
}

/* ---------------------------------------------------- Starting and maintaining the session with each node */

static void begin_session(struct socket_sync *sync, int node)
{
    sync->sending[node] = (struct socket_send_session){.state = SESSION_UNCONFIRMED};
    sync_sessions_begin(sync->sessions, node);
    sync->receivers |= UINT64_C(1) << node;
    memset(sync->is_unsent[node], 0, sizeof sync->is_unsent[node]);
    for (uint32_t index = 0; index < socket_table_get_end_index(sync->table); index++) {
        if (socket_table_get_connection(sync->table, index)) {
            mark_entry_unsent(sync, node, index);
        }
    }
    sync_sessions_query(sync->sessions, node); /* A new session id makes the node clear its copy. */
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
        /* Even an empty table replaces the kept connections that an earlier process has reported. */
        if ((socket_table_get_end_index(sync->table) > 0 || socket_table_has_stateless_vips(sync->table)) &&
            has_bit(socket_table_get_standby_nodes(sync->table), node)) {
            begin_session(sync, node);
        }
        break;
    case SESSION_BROKEN:
        begin_session(sync, node);
        break;
    case SESSION_UNCONFIRMED:
        if (sync->sending[node].n_unsent == 0) {
            sync_sessions_query(sync->sessions, node); /* The last query or its reply was lost. */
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

static void on_tickle_owed(void *ud, uint32_t index, const struct connection *connection)
{
    struct socket_sync *sync = ud;

    tickles_store_own_connection(sync->tickles, index, connection);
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

static void answer_received_count_query(void *ud, int node, const struct flows_mark *query)
{
    struct socket_sync *sync = ud;

    if (sync_sessions_answer(sync->sessions, node, query, false)) {
        tickles_forget_node(sync->tickles, node);
    }
}

static void handle_query_answer(void *ud, int node, uint32_t n_sent, bool has_lost_any)
{
    struct socket_sync *sync = ud;
    struct socket_send_session *session = &sync->sending[node];

    if (session->state != SESSION_UNCONFIRMED) {
        return;
    }
    if (has_lost_any) {
        mark_session_broken(sync, node);
    } else if (n_sent == sync_sessions_count_sent(sync->sessions, node) && session->n_unsent == 0) {
        session->state = SESSION_CONFIRMED;
    }
}

static bool store_updates(void *ud, int node, struct flow_copy *updates, size_t n)
{
    struct socket_sync *sync = ud;

    return tickles_store_connection_updates(sync->tickles, node, updates, n) == 0;
}

void socket_sync_receive(struct socket_sync *sync, int node, const void *bytes, size_t len)
{
    static const struct sync_sessions_ops OPS = {
        .queried = answer_received_count_query, .answered = handle_query_answer, .store = store_updates};

    sync_sessions_receive(sync->sessions, node, bytes, len, &OPS, sync);
}

/* ---------------------------------------------------------------- Start and stop */

static const struct socket_table_ops TABLE_OPS = {
    .entry_changed = on_entry_changed, .tickle_owed = on_tickle_owed, .round_done = on_socket_scan_done};

struct socket_sync *socket_sync_new(const struct context *context, const struct members *members,
                                    struct datagrams *datagrams, struct tickles *tickles)
{
    struct socket_sync *sync = daemon_alloc(sizeof *sync);

    sync->context = context;
    sync->members = members;
    sync->sessions = sync_sessions_new(context, datagrams, FLOWS_OF_SOCKETS);
    sync->tickles = tickles;
    sync->table = socket_table_new(context, &TABLE_OPS, sync);
    timer_init(&sync->timer, context, sync);
    return sync;
}

struct socket_table *socket_sync_get_table(const struct socket_sync *sync)
{
    return sync->table;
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
    sync_sessions_free(sync->sessions);
    free(sync);
}
