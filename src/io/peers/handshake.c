/*
 * The handshake of a connection between nodes: its states, the messages before it becomes active, and the
 * validation of a hello.
 *
 * Both nodes of a pair dial. Only the node with the lower id decides which connection the pair uses, so both
 * agree even if their attempts cross, and an established connection is never given up for a new one. That
 * node gives the chosen connection a number, the link id.
 *
 * If the lower node dials, it sends a hello, receives a hello, activates the connection and sends a ping
 * with a new link id, upon which the higher node activates it too. If the higher node dials, it sends a
 * plain ping after the two hellos, and the lower node then activates the connection and sends the ping with
 * the link id.
 *
 * Neither node activates a connection before it has a reply to something that it has sent on it. So the
 * stale connections that a suspended node finds in its backlog never become active. Activation closes every
 * other connection of the pair. While the lower node has an active connection it rejects a second one,
 * unless the hello proves that the peer has lost the first. The hello proves that if the peer has restarted
 * since, or if it names the active connection's link id as that of the peer's last connection.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "io/peers/credential.h"
#include "io/peers/private.h"

/* Proof of identity: each hello contains the node's public key and a signature of a secret that is exported
 * from this TLS session (RFC 9266). So a proof is useless on any other connection, even for a member that
 * relays between two others. A hello with an invalid proof is treated as one without a proof, and the daemon
 * decides what such a peer may do. */

#define PROOF_SECRET_SIZE 32
#define PROOF_PURPOSE "vipd 1 who speaks" /* distinguishes a proof of identity from other signed data */

struct signed_secret
{
    char purpose[sizeof PROOF_PURPOSE];
    uint8_t secret[PROOF_SECRET_SIZE];
};

/*
 * Builds the data that a node signs to prove its identity. The data differs for the dialling and the
 * accepting node, so that a peer cannot send a node's own proof back to it.
 */
static int export_proof_secret(struct tls_session *session, bool dialled, struct signed_secret *ret)
{
    memcpy(ret->purpose, PROOF_PURPOSE, sizeof PROOF_PURPOSE);
    return tls_session_export(
        session, dialled ? "EXPORTER-vipd-1 proof of who dialled" : "EXPORTER-vipd-1 proof of who accepted",
        ret->secret, sizeof ret->secret);
}

void proof_give(struct conn *conn, struct hello *hello)
{
    const struct credential *own = conn->peers->config.credential;
    struct signed_secret secret;
    size_t len = 0;

    hello->proof_len = 0;
    if (own == NULL) {
        return;
    }
    /* After an error the hello is sent without a proof. */
    if (export_proof_secret(conn->stream.session, conn->dialled, &secret) != 0) {
        return;
    }
    if (credential_sign(own, &secret, sizeof secret, hello->proof, &len) != 0) {
        return;
    }
    memcpy(hello->credential, credential_get_public_key(own), sizeof hello->credential);
    hello->proof_len = (uint8_t)len;
}

bool tls_session_proves(struct tls_session *session, bool dialled, const struct hello *hello)
{
    struct signed_secret secret;

    if (hello->proof_len == 0) {
        return false;
    }
    if (export_proof_secret(session, dialled, &secret) != 0) {
        return false;
    }
    return credential_verify_signature(hello->credential, &secret, sizeof secret, hello->proof,
                                       hello->proof_len);
}

void proof_take(struct conn *conn, struct hello *hello)
{
    if (!tls_session_proves(conn->stream.session, !conn->dialled, hello)) {
        if (hello->proof_len != 0) {
            conn->peers->counters.unproven++;
        }
        memset(hello->credential, 0, sizeof hello->credential);
        hello->proof_len = 0;
    }
}

/* A joining host is not a member and has no key of the cluster, so it secures its connection with an
 * invitation (io/peers/tls.h). It sends one request, the daemon replies with peers_answer_guest(), and the
 * connection ends. If the host sends no request in time, a wrong one or a second one, the connection is
 * closed and counted like that of any unknown peer. If the host disconnects first, the reply is dropped. */

#define JOIN_REQUEST_SIZE_MAX 4096
#define JOIN_REPLY_TIMEOUT_MS 20000 /* The daemon has to consult the cluster before it replies. */

int guest_asks(struct conn *conn, const struct frame *frame)
{
    struct peers *peers = conn->peers;

    if (frame->len > JOIN_REQUEST_SIZE_MAX) {
        return -EPROTO;
    }
    if (conn->guest != 0 || peers->ops.guest == NULL) {
        return -EPROTO;
    }
    peers->guests++;
    conn->guest = peers->guests;
    conn->due_ms = peers_now(peers) + JOIN_REPLY_TIMEOUT_MS;
    peers_wake(peers, conn->due_ms);
    peers->ops.guest(peers->ud, conn->guest, &conn->remote.addr, stream_invited(&conn->stream), frame->data,
                     frame->len);
    return 0;
}

#define LINK_ID_SIZE 8
#define HELLO_BUFFER_SIZE 4096

static const struct
{
    const char *name;
    uint16_t next;    /* bit set of the states that may follow */
    uint32_t allowed; /* bit set of the channels on which frames may arrive */
} STATES[] = {
    [CONN_NEW] = {"new", 1 << CONN_DIALLING | 1 << CONN_SECURING | 1 << CONN_CLOSED, 0},
    [CONN_DIALLING] = {"dialling", 1 << CONN_SECURING | 1 << CONN_CLOSED, 0},
    [CONN_SECURING] = {"securing", 1 << CONN_HELLO | 1 << CONN_GUEST | 1 << CONN_CLOSED, 0},
    [CONN_HELLO] = {"hello", 1 << CONN_GREETED | 1 << CONN_ACTIVE | 1 << CONN_REFUSING | 1 << CONN_CLOSED,
                    CHANNEL_BIT(CHANNEL_HELLO)},
    [CONN_GREETED] = {"greeted", 1 << CONN_ACTIVE | 1 << CONN_REFUSING | 1 << CONN_CLOSED,
                      CHANNEL_BIT(CHANNEL_HELLO) | CHANNEL_BIT(CHANNEL_PING)},
    [CONN_ACTIVE] = {"active", 1 << CONN_CLOSED, CHANNEL_ALL & ~CHANNEL_BIT(CHANNEL_HELLO)},
    [CONN_GUEST] = {"guest", 1 << CONN_REFUSING | 1 << CONN_CLOSED, CHANNEL_BIT(CHANNEL_FORWARD)},
    [CONN_REFUSING] = {"refusing", 1 << CONN_CLOSED, 0},
    [CONN_CLOSED] = {"closed", 0, 0},
};
static_assert(countof(STATES) == CONN_STATES_N, "every state has a row");

/*
 * Moves the connection to the state `next`, and aborts if STATES does not allow that. No other function may
 * change conn->state.
 */
void conn_enter(struct conn *conn, enum conn_state next)
{
    if ((STATES[conn->state].next & 1 << next) == 0) {
        fprintf(stderr, "peers: connection cannot go from %s to %s\n", STATES[conn->state].name,
                STATES[next].name);
        abort();
    }
    conn->state = next;
    conn->since_ms = peers_now(conn->peers);
    frame_decoder_allow(&conn->stream.decoder, STATES[next].allowed);
}

uint32_t conn_patience(const struct conn *conn)
{
    const struct peers *peers = conn->peers;
    bool known = conn->dialled || peers_at(peers, &conn->remote.addr) != NULL;

    return known ? peers->config.peer_timeout_ms : peers->config.hello_timeout_ms;
}

int conn_greet(struct conn *conn, const struct hello *refused, const char *refusal)
{
    uint8_t buf[HELLO_BUFFER_SIZE];
    struct hello hello;
    size_t len;

    peers_greeting(conn->peers, conn->id, &hello);
    if (refusal != NULL) {
        hello.refused = true;
        TEXT_COPY(hello.reason, refusal);
        if (conn->peers->ops.turn_away != NULL) {
            conn->peers->ops.turn_away(conn->peers->ud, refused, &hello);
        }
    }
    proof_give(conn, &hello);
    int err = hello_encode(&hello, buf, sizeof buf, &len);
    if (err < 0) {
        return err;
    }
    return stream_send(&conn->stream, CHANNEL_HELLO, buf, len);
}

bool conn_is_lower(const struct conn *conn)
{
    return conn->peers->config.self < conn->id;
}

int conn_ping(struct conn *conn, uint64_t link)
{
    uint8_t bytes[LINK_ID_SIZE];

    big_endian_put(bytes, link, LINK_ID_SIZE);
    return stream_send(&conn->stream, CHANNEL_PING, bytes, link == 0 ? 0 : sizeof bytes);
}

uint64_t conn_ping_link(const struct frame *frame)
{
    if (frame->len != LINK_ID_SIZE) {
        return 0;
    }
    return big_endian_get(frame->data, LINK_ID_SIZE);
}

/*
 * Returns whether an incoming connection duplicates the active connection to the same peer. Only the node
 * with the lower id decides that. The connection is no duplicate if its hello shows that the peer has
 * restarted or has lost the active connection.
 */
bool conn_is_duplicate(const struct conn *conn, const struct hello *hello)
{
    const struct peer *peer = peers_find(conn->peers, hello->from);

    return !conn->dialled && conn->peers->config.self < hello->from && peer != NULL && peer->active != NULL &&
           peer->active->hello.run == hello->run && peer->active->link != hello->link;
}

/*
 * Detects a hello from a clone: a second host with a copy of a node's data directory. Returns the original
 * peer if it still runs on another host, and otherwise NULL. The original keeps its place in the cluster.
 *
 * If both hosts have the same address, their kernels reset each other's connections. So a peer without a
 * connection also counts as running if it was recently seen by other means.
 */
static const struct peer *find_running_original_of_cloned_node(const struct conn *conn,
                                                               const struct hello *hello)
{
    const struct peers *peers = conn->peers;
    const struct peer *peer = peers_find(peers, hello->from);

    if (peer == NULL || peer->host == 0 || hello->host == 0 || peer->host == hello->host) {
        return NULL;
    }
    if (peer->active == NULL && peers_now(peers) - peer->heard_ms >= peers->config.dead_ms) {
        return NULL;
    }
    return peer;
}

/* Writes the reason for which a hello is rejected. Returns false, which is the result of the validation. */
PRINTF(2, 3) static bool reject_hello(char reason[HELLO_REASON_SIZE], const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(reason, HELLO_REASON_SIZE, format, args);
    va_end(args);
    return false;
}

bool conn_judge(const struct conn *conn, const struct hello *hello, char reason[HELLO_REASON_SIZE])
{
    const struct peers *peers = conn->peers;
    const struct peer *original = find_running_original_of_cloned_node(conn, hello);
    struct hello own = {.protocol_min = FORMAT_FIRST_PEER, .protocol_max = PROTOCOL_MAX};

    if (hello_protocol(hello, &own) == 0) {
        return reject_hello(reason,
                            "vipd %.20s of node %.30s reads formats %u to %u, this one needs %u to %u",
                            hello->version, hello->name, hello->protocol_min, hello->protocol_max,
                            own.protocol_min, own.protocol_max);
    }
    if (!streq(hello->cluster, peers->cluster)) {
        return reject_hello(reason, "member of a different cluster: %s", hello->cluster);
    }
    if (hello->cluster_id != 0 && peers->hello.cluster_id != 0 &&
        hello->cluster_id != peers->hello.cluster_id) {
        return reject_hello(reason, "member of a different cluster with the same name");
    }
    if (hello->from == HELLO_JOINING || peers->config.self == HELLO_JOINING) {
        return true; /* A joining host has no id to compare. admit() rejects it with the right reason. */
    }
    if (hello->from == peers->config.self) {
        return reject_hello(reason, "both nodes have the same id");
    }
    if (hello->to != 0 && hello->to != peers->config.self) {
        return reject_hello(reason, "a different node was expected at this address: the list of members is "
                                    "outdated, or an address is wrong");
    }
    if (conn->dialled && hello->from != conn->id) {
        return reject_hello(reason, "a different node was expected at this address");
    }
    if (original != NULL) {
        /* The ping soon reveals whether the original host still runs, even if its connection was idle. */
        if (original->active != NULL && conn_ping(original->active, 0) < 0) {
            original->active->due_ms = 0;
        }
        return reject_hello(reason, "duplicate of node %.30s, which is already running at %s", hello->name,
                            ADDR_TEXT(&original->from));
    }
    return true;
}

bool conn_is_quiet(const struct conn *conn)
{
    const struct peer *peer = peers_find(conn->peers, conn->id);

    return peer != NULL && peer->quiet;
}
