/* One connection of the mesh. TLS comes first (io/peers/stream.c): who gets past it has a key of the cluster, and nobody else
 * costs more than one handshake. Then comes the handshake (handshake.c).
 *
 * Failures: dialling fails or takes too long, the handshake takes too long (CONN_DIALLING, _SECURING, _HELLO, _GREETED):
 * closed, the next attempt planned. The other end has another key: both are told so by TLS, closed. No frame, no hello, or a message out of place: closed, counted, no answer. A hello that is
 * not acceptable: the reason is sent back, then closed. In use: the stream breaks, or nothing comes for dead_ms: closed,
 * disconnected(), dialled anew at once. An own stall looks like the other's silence, so dead_ms is believed only when
 * the loop has read the sockets once more. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "io/peers/private.h"

#define DOUBT_MS 100 /* for the loop to read what came in during its own stall */
#define QUIET 32     /* times as seldom a word goes over a connection on which nobody waits for one */

static void set_state(struct conn *conn, enum conn_state next, uint32_t timeout_ms)
{
    conn_enter(conn, next);
    if (next != CONN_CLOSED) {
        conn->due_ms = conn->since_ms + timeout_ms;
        peers_wake(conn->peers, conn->due_ms);
    }
}

/* ---------------------------------------------------------------------------------------------------------- its end */

void conn_close(struct conn *conn, const char *why)
{
    struct peers *peers = conn->peers;
    uint64_t id = conn->id;
    struct peer *peer = peers_find(peers, id);
    bool was_active = peer != NULL && peer->active == conn;

    if (conn->state == CONN_CLOSED) {
        return;
    }
    set_state(conn, CONN_CLOSED, 0);
    stream_close(&conn->stream);
    if (peer != NULL && peer->dial == conn) {
        peer->dial = NULL;
    }
    if (was_active) {
        peer->active = NULL;
        peer->lost_ms = peers_now(peers);
        peers->counters.lost++;
        if (!peers->handles.closed) {
            peers->ops.disconnected(peers->ud, id, why);
        }
    }
    peer = peers_find(peers, id); /* the callback may have unset it */
    if (peer != NULL) {
        peers_plan(peers, peer);
    }
}

/* As conn_close(), and if it was an attempt, the next one comes later than this one did. */
static void give_up(struct conn *conn, const char *why, bool refused)
{
    struct peer *peer = peers_find(conn->peers, conn->id);

    if (peer != NULL && peer->dial == conn) {
        peers_dial_failed(conn->peers, peer, refused);
    }
    conn_close(conn, why);
}

/* Whether r says that something was written; else it is given up. */
static bool was_written(struct conn *conn, int r)
{
    if (r < 0) {
        give_up(conn, "cannot send to the peer", false);
    }
    return r >= 0;
}

static void give_up_malformed(struct conn *conn)
{
    conn->peers->counters.malformed++;
    peers_tell_refused(conn, REFUSAL_MALFORMED, NULL, tls_failure_text(TLS_FAILURE_MALFORMED));
    give_up(conn, "the peer sent an unexpected message", false);
}

/* TLS ended it: the other end has another key, or is no node at all. */
static void give_up_unproven(struct conn *conn, enum tls_failure failure)
{
    const char *reason = tls_failure_text(failure);

    if (failure == TLS_FAILURE_MALFORMED) {
        give_up_malformed(conn);
        return;
    }
    conn->peers->counters.unproven++;
    peers_tell_refused(conn, REFUSAL_PROOF, NULL, reason);
    give_up(conn, reason, true);
}

static void refuse(struct conn *conn, const struct hello *hello, const char *reason)
{
    struct peers *peers = conn->peers;
    struct peer *peer = peers_find(peers, conn->id);

    peers->counters.refused++;
    peers_tell_refused(conn, REFUSAL_HELLO, hello, reason);
    if (conn->state == CONN_CLOSED) { /* by the callback */
        return;
    }
    if (conn_greet(conn, hello, reason) < 0) {
        give_up(conn, reason, true);
        return;
    }
    set_state(conn, CONN_REFUSING, peers->config.hello_timeout_ms);
    stream_end(&conn->stream);
    peer = peers_find(peers, conn->id);
    if (peer != NULL && peer->dial == conn) {
        peer->dial = NULL; /* the attempt is over, the connection has its own deadline */
        peers_dial_failed(peers, peer, true);
        peers_plan(peers, peer);
    }
}

static void refused_by_peer(struct conn *conn, const struct hello *hello)
{
    char reason[HELLO_REASON_SIZE + 32];

    conn->peers->counters.refused_by_peer++;
    TEXT_PRINT(reason, "the peer refuses this node: %.*s", HELLO_REASON_SIZE, hello->reason);
    reason[HELLO_REASON_SIZE - 1] = '\0';
    peers_tell_refused(conn, REFUSAL_BY_PEER, hello, reason);
    give_up(conn, reason, true);
    if (conn->peers->ops.turned_away != NULL && !conn->peers->handles.closed) {
        conn->peers->ops.turned_away(conn->peers->ud, hello, conn->dialled);
    }
}

/* -------------------------------------------------------------------------------------------------------- handshake */

/* Every other connection of the pair is obsolete: the lower end keeps one, and this is it. */
static void close_others(struct conn *conn)
{
    FOR_CONNS(other, conn->peers) {
        if (other != conn && other->id == conn->id && other->state != CONN_REFUSING) {
            conn_close(other, "replaced by a new connection");
        }
    }
}

static void bring_to_use(struct conn *conn, uint64_t link)
{
    struct peers *peers = conn->peers;
    struct peer *peer = peers_find(peers, conn->id);

    if (peer == NULL) {
        conn_close(conn, "no longer a member"); /* unset since the hello */
        return;
    }
    if (peer->dial == conn) {
        peer->dial = NULL;
    }
    conn->link = link;
    set_state(conn, CONN_ACTIVE, peers->config.ping_ms);
    close_others(conn); /* may call disconnected(), and that anything */
    peer = peers_find(peers, conn->id);
    if (peer == NULL || conn->state == CONN_CLOSED) {
        conn_close(conn, "no longer a member");
        return;
    }
    peer->active = conn;
    peer->host = conn->hello.host;
    peer->from = conn->remote.addr;
    peer->link = link;
    peer->protocol = hello_protocol(&conn->hello, &(struct hello){.protocol_min = PROTOCOL_MIN, .protocol_max = PROTOCOL_MAX});
    session_use(conn);
    peer->retry_ms = 0;
    peer->refused = false;
    memset(peer->reason, 0, sizeof peer->reason);
    peer->refusal[0] = '\0';
    memset(peer->told, 0, sizeof peer->told); /* what comes after this is news */
    peers->counters.connected++;
    peers->ops.connected(peers->ud, conn->id, &conn->hello);
}

/* By the lower end: it names the connection and tells the other. */
static void choose(struct conn *conn)
{
    struct peers *peers = conn->peers;
    uint64_t link = peers->hello.run + ++peers->links;

    if (link == 0) {
        link = peers->hello.run + ++peers->links;
    }
    if (was_written(conn, conn_ping(conn, link))) {
        bring_to_use(conn, link);
    }
}

/* 0; or the hello was not acceptable, and the connection has been dealt with. */
static int admit(struct conn *conn, const struct hello *hello)
{
    struct peers *peers = conn->peers;
    char reason[HELLO_REASON_SIZE] = "";
    bool good = conn_judge(conn, hello, reason);

    if (good && peers->ops.admit(peers->ud, hello, &conn->remote.addr, reason) != 0) {
        reason[HELLO_REASON_SIZE - 1] = '\0';
        good = false;
    }
    if (conn->state == CONN_CLOSED) { /* by the callback */
        return -1;
    }
    if (good && peers_find(peers, hello->from) == NULL) {
        TEXT_PRINT(reason, "not a member of this cluster");
        good = false;
    }
    if (!good) {
        refuse(conn, hello, reason[0] != '\0' ? reason : "not acceptable");
        return -1;
    }
    return 0;
}

static void take_first_hello(struct conn *conn, const struct hello *hello)
{
    if (admit(conn, hello) < 0) {
        return;
    }
    if (conn_is_duplicate(conn, hello)) {
        conn->peers->counters.duplicate++;
        conn_close(conn, "duplicate connection");
        return;
    }
    conn->id = hello->from;
    conn->hello = *hello;
    if (session_add(conn) < 0) {
        give_up(conn, "cannot derive session keys", false);
        return;
    }
    if (conn->dialled && conn_is_lower(conn)) {
        choose(conn);
        return;
    }
    set_state(conn, CONN_GREETED, conn_patience(conn));
    if (conn->dialled) {
        was_written(conn, conn_ping(conn, 0));
    } else {
        was_written(conn, conn_greet(conn, NULL, NULL));
    }
}

static void take_hello(struct conn *conn, const struct frame *frame)
{
    struct hello hello;

    if (hello_decode(frame->data, frame->len, &hello) < 0) {
        give_up_malformed(conn);
        return;
    }
    proof_take(conn, &hello);
    if (hello.refused) {
        refused_by_peer(conn, &hello);
    } else if (conn->state == CONN_HELLO) {
        take_first_hello(conn, &hello);
    } else {
        give_up_malformed(conn); /* a second one */
    }
}

/* The first word after the hellos. */
static void take_word(struct conn *conn, const struct frame *frame)
{
    uint64_t link = conn_ping_link(frame);

    if (conn_is_lower(conn) && frame->len == 0) {
        choose(conn);
    } else if (!conn_is_lower(conn) && link != 0) {
        bring_to_use(conn, link);
    } else {
        give_up_malformed(conn);
    }
}

/* The other end waits for words, perhaps, though this one does not: it may know already that one of them votes. */
static void answer_ping(struct conn *conn)
{
    const struct peers *peers = conn->peers;

    if (conn_is_quiet(conn) && peers_now(peers) - conn->stream.out_ms >= peers->config.ping_ms) {
        was_written(conn, conn_ping(conn, 0));
    }
}

/* --------------------------------------------------------------------------------------------------- events of it */

static void stream_connected(void *ud)
{
    struct conn *conn = ud;

    set_state(conn, CONN_SECURING, conn_patience(conn));
}

static void stream_opened(void *ud)
{
    struct conn *conn = ud;

    if (stream_invited(&conn->stream) != 0) {
        set_state(conn, CONN_GUEST, conn->peers->config.peer_timeout_ms); /* it has proved something */
        return;
    }
    set_state(conn, CONN_HELLO, conn_patience(conn));
    if (conn->dialled) {
        was_written(conn, conn_greet(conn, NULL, NULL));
    }
}

static void stream_frame(void *ud, const struct frame *frame)
{
    struct conn *conn = ud;
    struct peers *peers = conn->peers;

    if (conn->state == CONN_GUEST) {
        if (guest_asks(conn, frame) < 0) {
            give_up_malformed(conn);
        }
        return;
    }
    if (conn->state == CONN_GREETED && frame->channel != CHANNEL_HELLO) {
        take_word(conn, frame);
        return;
    }
    switch (frame->channel) {
    case CHANNEL_HELLO:
        take_hello(conn, frame);
        break;
    case CHANNEL_PING:
        answer_ping(conn);
        break;
    case CHANNEL_RAFT:
    case CHANNEL_FORWARD:
    case CHANNEL_FORWARD_REPLY:
    case CHANNEL_REPORT:
        peers->ops.message(peers->ud, conn->id, frame->channel, frame->data, frame->len);
        break;
    }
}

static void stream_broken(void *ud, int error)
{
    struct conn *conn = ud;

    if (error == -EKEYREJECTED) {
        give_up_unproven(conn, stream_failure(&conn->stream));
    } else if (error == -EPROTO || error == -EPROTONOSUPPORT || error == -EMSGSIZE) {
        give_up_malformed(conn);
    } else if (error == UV_EOF) {
        give_up(conn, "the peer closed the connection", false);
    } else {
        give_up(conn, uv_strerror(error), false);
    }
}

static void stream_closed(void *ud)
{
    struct conn *conn = ud;
    struct peers *peers = conn->peers;

    LIST_REMOVE(conn, others);
    free(conn);
    handles_release_ref(peers);
}

static const struct stream_ops STREAM_OPS = {
    .connected = stream_connected,
    .opened = stream_opened,
    .frame = stream_frame,
    .broken = stream_broken,
    .closed = stream_closed,
};

static void keep_alive(struct conn *conn)
{
    const struct peers_config *config = &conn->peers->config;
    struct stream *stream = &conn->stream;
    uint64_t now = peers_now(conn->peers);
    uint64_t times = conn_is_quiet(conn) ? QUIET : 1, ping_ms = config->ping_ms * times, dead_ms = config->dead_ms * times;
    bool dead = now - stream->in_ms >= dead_ms;
    bool queued = stream_queued(stream) > 0; /* it has something to say, a ping would only wait behind it */

    if (conn->renew_ms != 0 && now >= conn->renew_ms) {
        conn_close(conn, "reconnecting with the current key");
        return;
    }
    if (dead && conn->doubted) {
        conn->peers->counters.silent++;
        give_up(conn, "the connection timed out", false);
        return;
    }
    conn->doubted = dead;
    if (now - stream->out_ms >= ping_ms && !queued && !was_written(conn, conn_ping(conn, 0))) {
        return;
    }
    uint64_t speak_ms = (queued ? now : stream->out_ms) + ping_ms;
    uint64_t doubt_ms = dead ? now + DOUBT_MS : stream->in_ms + dead_ms;
    conn->due_ms = MIN(MIN(speak_ms, doubt_ms), conn->renew_ms != 0 ? conn->renew_ms : PEERS_NEVER);
    peers_wake(conn->peers, conn->due_ms);
}

void conn_due(struct conn *conn)
{
    switch (conn->state) {
    case CONN_ACTIVE:
        keep_alive(conn);
        break;
    case CONN_DIALLING:
        give_up(conn, "the peer did not answer", false);
        break;
    case CONN_SECURING:
    case CONN_HELLO:
    case CONN_GREETED:
    case CONN_GUEST:
        conn->peers->counters.late++;
        if (!conn->dialled && peers_at(conn->peers, &conn->remote.addr) == NULL) {
            peers_tell_refused(conn, REFUSAL_LATE, NULL, "the handshake timed out");
        }
        give_up(conn, "the handshake timed out", false);
        break;
    case CONN_REFUSING:
        conn_close(conn, "refused");
        break;
    case CONN_NEW:
    case CONN_CLOSED:
        break;
    }
}

void conn_say_last(struct conn *conn, enum channel channel, const void *data, size_t len)
{
    if (stream_send(&conn->stream, channel, data, len) < 0) {
        conn_close(conn, "cannot send to the peer");
        return;
    }
    set_state(conn, CONN_REFUSING, conn->peers->config.hello_timeout_ms);
    stream_end(&conn->stream);
}

/* ------------------------------------------------------------------------------------------------------ its beginning */

struct conn *conn_new(struct peers *peers, bool dialled, uint64_t id)
{
    struct conn *conn = calloc(1, sizeof *conn);

    if (conn == NULL) {
        return NULL;
    }
    conn->peers = peers;
    conn->dialled = dialled;
    conn->id = id;
    conn->due_ms = PEERS_NEVER;
    LIST_INSERT_HEAD(&peers->conns, conn, others);
    handles_add_ref(peers);
    stream_init(&conn->stream, peers->handles.loop, peers->tls, peers->scratch, &STREAM_OPS, conn, 0);
    return conn;
}

int conn_dial(struct conn *conn, const struct endpoint *to)
{
    const struct peers *peers = conn->peers;

    conn->remote = *to;
    int r = stream_dial(&conn->stream, &peers->listening, to, peers->config.user_timeout_ms);
    if (r == 0) {
        set_state(conn, CONN_DIALLING, peers->config.connect_timeout_ms);
    }
    return r;
}

int conn_accept(struct conn *conn)
{
    const struct peers *peers = conn->peers;
    int r = stream_accept(&conn->stream, (uv_stream_t *)&peers->listener, peers->config.user_timeout_ms, &conn->remote);

    if (r == 0) {
        set_state(conn, CONN_SECURING, conn_patience(conn));
    }
    return r;
}
