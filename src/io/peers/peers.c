/* Happy path: peers_set() plans an attempt, the timer starts it (dial), conn.c takes it through the handshake into
 * use; what others dial comes through listen.c into the same handshake. peers_send() queues on the connection in
 * use; message() brings what comes.
 *
 * Failures: an attempt fails: the next one starts retry_ms after its start, doubled each time up to a limit, with
 * jitter, so that two nodes do not keep meeting half way. A connection in use ends: the next attempt is planned at once.
 * A peer heard by datagram (peers_hint) has its waiting cut short, and an attempt that began into silence is begun
 * anew once: its first packet is lost, and the kernel would repeat it a second later only. For the same reason a connection
 * in use that had something to say during the silence is made anew: votes would wait in it for as long again. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/peers/private.h"

/* ----------------------------------------------------------------
 * When something is due next: one timer for all connections, and for the next attempt at each peer. */

#define SELDOM 16       /* of the time for which a peer has been silent: from one call to the next */
#define SELDOM_MS 30000 /* ... at most */

static void on_due(uv_timer_t *timer);

void peers_wake(struct peers *peers, uint64_t due_ms)
{
    uint64_t now = peers_now(peers);

    if (peers->handles.closed || due_ms >= peers->timer_ms) {
        return;
    }
    peers->timer_ms = due_ms;
    if (uv_timer_start(&peers->timer, on_due, due_ms > now ? due_ms - now : 0, 0) < 0) {
        abort(); /* only a closed timer or no callback: a bug */
    }
}

void peers_plan(struct peers *peers, struct peer *peer)
{
    uint64_t now = peers_now(peers);
    uint32_t min_ms = peers->config.retry_min_ms; /* also when each attempt succeeds and ends at once */
    uint32_t wait_ms = MAX(peer->retry_ms, min_ms);

    if (peers->handles.closed || peer->active != NULL || peer->dial != NULL || peer->at.port == 0) {
        return;
    }
    wait_ms -= (uint32_t)rand_r(&peers->random) % (wait_ms / 4 + 1);
    peer->due_ms = peer->dial_ms == 0 || peer->dial_ms + wait_ms < now ? now : peer->dial_ms + wait_ms;
    peers_wake(peers, peer->due_ms);
}

/* The longer nothing was heard of a peer, the more seldom it is called: each call may make this host ask for its hardware address, by broadcast.
 * Whoever is back is called at once when it says a word (peers_hint). */
static uint32_t patience_ms(const struct peers *peers, const struct peer *peer)
{
    uint64_t since = MAX(peer->heard_ms, peer->first_dial_ms);
    uint64_t patience = (peers_now(peers) - since) / SELDOM;
    if (patience < peers->config.retry_max_ms) {
        return peers->config.retry_max_ms;
    }
    return (uint32_t)MIN(patience, SELDOM_MS);
}

void peers_dial_failed(struct peers *peers, struct peer *peer, bool refused)
{
    const struct peers_config *config = &peers->config;
    uint32_t max = config->refused_max_ms;

    if (!refused) {
        max = patience_ms(peers, peer);
    }
    peers->counters.dials_failed++;
    peer->refused = refused;
    peer->retry_ms = peer->retry_ms == 0 ? config->retry_min_ms : peer->retry_ms * 2;
    if (refused && peer->retry_ms < config->retry_max_ms) {
        peer->retry_ms = config->retry_max_ms; /* a person has to do something first */
    }
    peer->retry_ms = MIN(peer->retry_ms, max);
}

/* ---------------------------------------------------------------- peers and dialling */

#define SILENCE_MS 400 /* without a hint for so long, an attempt is made blindly; a node that rests is heard each 300 ms (ownership/beat/beat.c) */

static void dial(struct peers *peers, struct peer *peer)
{
    uint64_t now = peers_now(peers);

    peer->due_ms = PEERS_NEVER;
    if (peer->active != NULL || peer->dial != NULL) {
        return;
    }
    peers->counters.dialled++;
    peer->dial_ms = now;
    if (peer->first_dial_ms == 0) {
        peer->first_dial_ms = now;
    }
    peer->blind = peer->heard_ms == 0 || now - peer->heard_ms > SILENCE_MS;
    struct conn *conn = conn_new(peers, true, peer->id);
    int r = -ENOMEM;
    if (conn != NULL) {
        r = conn_dial(conn, &peer->at);
    }
    if (r < 0) {
        peers_dial_failed(peers, peer, false);
        peers_plan(peers, peer);
        if (conn != NULL) {
            conn_close(conn, "cannot connect to the peer");
        }
        return;
    }
    peer->dial = conn;
}

static void on_due(uv_timer_t *timer)
{
    struct peers *peers = timer->data;
    uint64_t now = peers_now(peers), due = PEERS_NEVER;

    peers->timer_ms = PEERS_NEVER;
    if (peers->accept_waits) {
        peers_accept_waiting(peers);
    }
    FOR_CONNS(conn, peers) {
        if (conn->due_ms <= now) {
            conn_due(conn);
        }
    }
    FOR_PEERS(peer, peers) {
        if (peer->due_ms <= now && !peers->handles.closed) {
            dial(peers, peer);
        }
        due = MIN(due, peer->due_ms);
    }
    FOR_CONNS(conn, peers) {
        if (conn->state != CONN_CLOSED) {
            due = MIN(due, conn->due_ms);
        }
    }
    peers_wake(peers, due);
}

/* ------------------------------------------------------------------------------------------------------------ peers */

static void drop_dial(struct peer *peer)
{
    if (peer->dial != NULL) {
        conn_close(peer->dial, "reconnecting");
    }
}

int peers_welcome(struct peers *peers, uint64_t id)
{
    const struct peer *peer = peers_find(peers, id);

    if (id == 0 || id == peers->config.self) {
        return -EINVAL;
    }
    if (peer != NULL) {
        return 0;
    }
    unsigned i = 0;
    while (i < peers->end && peers->peers[i].id != 0) {
        i++;
    }
    if (i == NODES_MAX) {
        return -ENOSPC;
    }
    peers->end = MAX(peers->end, i + 1);
    peers->peers[i] = (struct peer){.id = id, .due_ms = PEERS_NEVER};
    return 0;
}

int peers_set(struct peers *peers, uint64_t id, const struct endpoint *at)
{
    if (at->port == 0 || at->addr.family == 0) {
        return -EINVAL;
    }
    if (at->addr.family != peers->listening.addr.family) {
        return -EAFNOSUPPORT;
    }
    int r = peers_welcome(peers, id);
    if (r < 0) {
        return r;
    }
    struct peer *peer = peers_find(peers, id);
    if (endpoint_equal(&peer->at, at)) {
        return 0;
    }
    peer->at = *at;
    peer->retry_ms = 0;
    peer->refused = false;
    drop_dial(peer);
    peers_plan(peers, peer);
    return 0;
}

void peers_unset(struct peers *peers, uint64_t id)
{
    struct peer *peer = peers_find(peers, id);
    struct conn *active = peer == NULL ? NULL : peer->active;

    if (peer == NULL) {
        return;
    }
    FOR_CONNS(conn, peers) {
        if (conn->id == id && conn != active && conn->state != CONN_REFUSING) {
            conn_close(conn, "no longer a member");
        }
    }
    session_end_all(peers, peer);
    peer->active = NULL;
    peer->id = 0;
    if (active != NULL) {
        conn_close(active, "no longer a member");
        peers->counters.lost++;
        if (!peers->handles.closed) {
            peers->ops.disconnected(peers->ud, id, "no longer a member");
        }
    }
}

void peers_require_new_hello(struct peers *peers, uint64_t id, const char *why)
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL) {
        return;
    }
    session_end_all(peers, peer);
    FOR_CONNS(conn, peers) {
        if (conn->id == id && conn->state != CONN_REFUSING) {
            conn_close(conn, why);
        }
    }
}

void peers_expect(struct peers *peers, uint64_t id, const uint8_t credential[CREDENTIAL_SIZE])
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL) {
        return;
    }
    session_end_others(peers, peer, credential);
    FOR_CONNS(conn, peers) {
        if (conn->id == id && (conn->state == CONN_GREETED || conn->state == CONN_ACTIVE) &&
            memcmp(conn->hello.credential, credential, CREDENTIAL_SIZE) != 0) {
            conn_close(conn, "the peer did not prove its identity");
        }
    }
}

void peers_set_quiet(struct peers *peers, uint64_t id, bool quiet)
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL || peer->quiet == quiet) {
        return;
    }
    peer->quiet = quiet;
    if (peer->active != NULL && !quiet) {
        peer->active->stream.in_ms = peers_now(peers); /* it has been silent by rights */
        peer->active->due_ms = peers_now(peers);
        peers_wake(peers, peer->active->due_ms);
    }
}

void peers_hint(struct peers *peers, uint64_t id)
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL || peers->handles.closed) {
        return;
    }
    bool was_silent = peers_now(peers) - peer->heard_ms > SILENCE_MS;
    peer->heard_ms = peers_now(peers);
    if (peer->active != NULL && was_silent && stream_stalled(&peer->active->stream)) {
        conn_close(peer->active, "reconnecting: the peer is reachable again, but the old connection had stalled");
        return;
    }
    if (peer->active != NULL || peer->refused) {
        return;
    }
    if (peer->dial != NULL && peer->dial->state == CONN_DIALLING && peer->blind &&
        peer->heard_ms > peer->dial_ms) {
        peer->retry_ms = 0;
        drop_dial(peer); /* plans the next */
    } else if (peer->dial == NULL && peer->retry_ms > peers->config.retry_min_ms) {
        peer->retry_ms = peers->config.retry_min_ms;
        peers_plan(peers, peer);
    }
}

/* ---------------------------------------------------------------------------------------------------------- messages */

int peers_send(struct peers *peers, uint64_t id, enum channel channel, const void *data, size_t len)
{
    const struct peer *peer = peers_find(peers, id);
    size_t max = peers->config.queue_max + (channel == CHANNEL_RAFT ? 0 : PEERS_QUEUE_SLACK);

    if (channel_max(channel) == 0 || channel == CHANNEL_HELLO || channel == CHANNEL_PING) {
        return -EINVAL;
    }
    if (len > channel_max(channel)) {
        return -EMSGSIZE;
    }
    if (peer == NULL || peer->active == NULL) {
        return -ENOTCONN;
    }
    if (stream_queued(&peer->active->stream) + FRAME_HEADER + len > max) {
        peers->counters.raft_dropped += channel == CHANNEL_RAFT;
        peers->counters.queue_full += channel != CHANNEL_RAFT;
        return channel == CHANNEL_RAFT ? 0 : -ENOBUFS;
    }
    return stream_send(&peer->active->stream, channel, data, len);
}

static struct conn *guest_of(const struct peers *peers, uint64_t guest)
{
    FOR_CONNS(conn, peers) {
        if (conn->guest == guest && conn->state == CONN_GUEST) {
            return conn;
        }
    }
    return NULL;
}

int peers_prove(struct peers *peers, uint64_t guest, struct hello *hello)
{
    struct conn *conn = guest_of(peers, guest);

    if (conn != NULL) {
        peers_fill_hello(peers, 0, hello);
        proof_give(conn, hello);
    }
    return conn != NULL ? 0 : -ENOTCONN;
}

void peers_answer_guest(struct peers *peers, uint64_t guest, const void *data, size_t len)
{
    struct conn *conn = guest_of(peers, guest);

    if (conn != NULL) {
        conn_say_last(conn, CHANNEL_FORWARD_REPLY, data, len);
    }
}

/* ----------------------------------------------------------------
 * A change of the cluster's key while the nodes speak to each other.
 *
 * Happy path: peers_set_keys() with the old and the new key on every node; then with the new one first; peers_renew() ends
 * the connections of the old one, one after the other, and both ends dial anew at once; when all are of the new one,
 * peers_set_keys() with that alone.
 *
 * Failures: a node still uses the old key when another makes a connection anew: it may be of the old key again, and
 * peers_renew() is called again later. A node was forgotten: it is refused, and told so (refusal.c). Whatever becomes of
 * connections, the sessions of datagrams stay until their key is accepted no more. */

#define RENEW_GAP_MS 30 /* between two: never all connections at a time */

void peers_set_keys(struct peers *peers, const uint8_t (*keys)[TLS_KEY_SIZE], unsigned n)
{
    tls_set_keys(peers->tls, keys, n);
    session_end_keys(peers);
    FOR_CONNS(conn, peers) {
        uint64_t key = stream_key(&conn->stream);

        conn->renew_ms = 0;
        if (key != 0 && conn->state != CONN_CLOSED && !tls_accepts(peers->tls, key)) {
            conn_close(conn, "the peer's key is no longer accepted");
        }
    }
}

void peers_renew(struct peers *peers)
{
    uint64_t ids[TLS_KEYS_MAX], at = peers_now(peers);

    tls_keys(peers->tls, ids);
    FOR_CONNS(conn, peers) {
        if (conn->state != CONN_ACTIVE || stream_key(&conn->stream) == ids[0] || conn->renew_ms != 0) {
            continue;
        }
        at += RENEW_GAP_MS;
        conn->renew_ms = at;
        if (at < conn->due_ms) {
            conn->due_ms = at;
            peers_wake(peers, at);
        }
    }
}

unsigned peers_keys(const struct peers *peers, uint64_t ret[TLS_KEYS_MAX])
{
    return tls_keys(peers->tls, ret);
}

void peers_by_key(const struct peers *peers, unsigned *ret_used, unsigned *ret_other)
{
    uint64_t ids[TLS_KEYS_MAX];

    tls_keys(peers->tls, ids);
    *ret_used = *ret_other = 0;
    FOR_CONNS(conn, peers) {
        if (conn->state != CONN_ACTIVE) {
            continue;
        }
        if (stream_key(&conn->stream) == ids[0]) {
            (*ret_used)++;
        } else {
            (*ret_other)++;
        }
    }
}
