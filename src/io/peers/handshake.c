/* The states of a connection, what its ends say to each other before it is in use, and which hello is acceptable.
 *
 * Both ends may dial, and do; which connection a pair uses is decided by the end with the
 * lower id alone ("lower" below), so both agree whatever crosses on the way and no established one is given up:
 *
 *   lower dials    lower: hello ->   higher: hello ->   lower: in use, ping with the link's name ->   higher: in use
 *   higher dials   higher: hello ->  lower: hello ->    higher: ping ->   lower: in use, named ping ->  higher: in use
 *
 * Neither end takes a connection into use before it has an answer to something that it sent on it: what a stopped
 * node finds in its backlog when it wakes up never gets that far. Coming to use closes every other connection of the
 * pair. A second one is turned away by the lower end while it has one in use, unless the hello proves that the other
 * end has lost that one: it is of a later run, or it names that very link as its last. */

#include "base/big_endian.h"
#include "io/peers/credential.h"
#include "io/peers/private.h"

/* ----------------------------------------------------------------
 * Who is at the other end: each end's hello has the public half of its credential and, signed with the private one, a secret that only
 * the two ends of this TLS session have (RFC 9266). So a proof is worth nothing on any other connection, also for a member that
 * stands between two others. A hello whose proof is wrong counts as one without: the owner judges what that may do. */

#define SECRET_SIZE 32
#define PURPOSE "vipd 1 who speaks" /* the credential signs other things, too */

struct signed_secret
{
    char purpose[sizeof PURPOSE];
    uint8_t secret[SECRET_SIZE];
};

/* Of the end that dialled, or of the other one: what one has signed is no proof for the other. */
static int secret_of(struct tls_session *session, bool dialled, struct signed_secret *ret)
{
    memcpy(ret->purpose, PURPOSE, sizeof PURPOSE);
    return tls_session_export(session, dialled ? "EXPORTER-vipd-1 proof of who dialled" : "EXPORTER-vipd-1 proof of who accepted",
                         ret->secret, sizeof ret->secret);
}

void proof_give(struct conn *conn, struct hello *hello)
{
    const struct credential *own = conn->peers->config.credential;
    struct signed_secret secret;
    size_t len = 0;

    hello->proof_len = 0;
    if (own != NULL && secret_of(conn->stream.session, conn->dialled, &secret) == 0 &&
        credential_sign(own, &secret, sizeof secret, hello->proof, &len) == 0) {
        memcpy(hello->credential, credential_public(own), sizeof hello->credential);
        hello->proof_len = (uint8_t)len;
    }
}

bool tls_session_proves(struct tls_session *session, bool dialled, const struct hello *hello)
{
    struct signed_secret secret;

    return hello->proof_len != 0 && secret_of(session, dialled, &secret) == 0 &&
           credential_signed(hello->credential, &secret, sizeof secret, hello->proof, hello->proof_len);
}

void proof_take(struct conn *conn, struct hello *hello)
{
    if (!tls_session_proves(conn->stream.session, !conn->dialled, hello)) {
        conn->peers->counters.unproven += hello->proof_len != 0;
        memset(hello->credential, 0, sizeof hello->credential);
        hello->proof_len = 0;
    }
}

/* ----------------------------------------------------------------
 * Connections by an invitation: of a host that is no member, and has no key of the cluster.
 *
 * Happy path: TLS is by the invitation (io/peers/tls.h), one frame comes with what the guest asks, the owner judges it and answers with
 * peers_answer_guest(), the connection ends. Failures: it asks nothing in time, or anything else, or a second time: closed as any
 * stranger is, and counted with them. It goes away before the answer: the answer is dropped. */

#define ASKED_MAX 4096   /* bytes of a question */
#define ANSWER_MS 20000  /* the owner has to ask the cluster */

int guest_asks(struct conn *conn, const struct frame *frame)
{
    struct peers *peers = conn->peers;

    if (conn->guest != 0 || frame->len > ASKED_MAX || peers->ops.guest == NULL) {
        return -EPROTO;
    }
    conn->guest = ++peers->guests;
    conn->due_ms = peers_now(peers) + ANSWER_MS;
    peers_wake(peers, conn->due_ms);
    peers->ops.guest(peers->ud, conn->guest, &conn->remote.addr, stream_invited(&conn->stream), frame->data, frame->len);
    return 0;
}

/* ---------------------------------------------------------------- the states */

#define LINK_BYTES 8

static const struct
{
    const char *text;
    uint16_t next;         /* set of states */
    uint32_t allowed; /* set of channels that may come in */
} STATES[CONN_STATES_N] = {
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

/* The one writer of conn->state. */
void conn_enter(struct conn *conn, enum conn_state next)
{
    if ((STATES[conn->state].next & 1 << next) == 0) {
        fprintf(stderr, "peers: connection cannot go from %s to %s\n", STATES[conn->state].text, STATES[next].text);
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
    uint8_t buf[4096];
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
    int r = hello_encode(&hello, buf, sizeof buf, &len);
    return r < 0 ? r : stream_send(&conn->stream, CHANNEL_HELLO, buf, len);
}

bool conn_is_lower(const struct conn *conn)
{
    return conn->peers->config.self < conn->id;
}

int conn_ping(struct conn *conn, uint64_t link)
{
    uint8_t bytes[LINK_BYTES];

    big_endian_put(bytes, link, LINK_BYTES);
    return stream_send(&conn->stream, CHANNEL_PING, bytes, link == 0 ? 0 : sizeof bytes);
}

uint64_t conn_ping_link(const struct frame *frame)
{
    return frame->len == LINK_BYTES ? big_endian_get(frame->data, LINK_BYTES) : 0;
}

/* Whether the lower end has a connection in use that the other end cannot have lost before it sent this hello. */
bool conn_is_duplicate(const struct conn *conn, const struct hello *hello)
{
    const struct peer *peer = peers_find(conn->peers, hello->from);

    return !conn->dialled && conn->peers->config.self < hello->from && peer != NULL && peer->active != NULL &&
           peer->active->hello.run == hello->run && peer->active->link != hello->link;
}

/* The node that this hello names, if that still runs on another host: two have its data directory, and who came first stays. With the
 * same address, too, though then the kernels end each other's connections: so who was heard by other means counts as running.
 * NULL: there is none. */
static const struct peer *original(const struct conn *conn, const struct hello *hello)
{
    const struct peers *peers = conn->peers;
    const struct peer *peer = peers_find(peers, hello->from);

    if (peer == NULL || peer->host == 0 || hello->host == 0 || peer->host == hello->host) {
        return NULL;
    }
    return peer->active != NULL || peers_now(peers) - peer->heard_ms < peers->config.dead_ms ? peer : NULL;
}

bool conn_judge(const struct conn *conn, const struct hello *hello, char reason[HELLO_REASON_SIZE])
{
    const struct peers *peers = conn->peers;
    const struct peer *first = original(conn, hello);
    struct hello own = {.protocol_min = PROTOCOL_MIN, .protocol_max = PROTOCOL_MAX};

#define REFUSE(...) return snprintf(reason, HELLO_REASON_SIZE, __VA_ARGS__), false
    if (hello_protocol(hello, &own) == 0) {
        REFUSE("vipd %.20s of node %.30s reads formats %u to %u, this one %u to %u", hello->version, hello->name,
               hello->protocol_min, hello->protocol_max, PROTOCOL_MIN, PROTOCOL_MAX);
    }
    if (!streq(hello->cluster, peers->cluster)) {
        REFUSE("of another cluster: %s", hello->cluster);
    }
    if (hello->cluster_id != 0 && peers->hello.cluster_id != 0 && hello->cluster_id != peers->hello.cluster_id) {
        REFUSE("of another cluster of the same name");
    }
    if (hello->from == HELLO_JOINING || peers->config.self == HELLO_JOINING) {
        return true; /* no ids to compare yet; admit() turns it away, and knows why */
    }
    if (hello->from == peers->config.self) {
        REFUSE("it has the id of this node");
    }
    if (hello->to != 0 && hello->to != peers->config.self) {
        REFUSE("it expects another node at this address: its list of members is old, or an address is wrong");
    }
    if (conn->dialled && hello->from != conn->id) {
        REFUSE("it is another node than the one expected at this address");
    }
    if (first != NULL) {
        if (first->active != NULL && conn_ping(first->active, 0) < 0) {
            first->active->due_ms = 0; /* whether it does still run shows soon, however quiet it was */
        }
        REFUSE("node %.30s runs already, at %s: this is a copy of it", hello->name, ADDR_TEXT(&first->from));
    }
#undef REFUSE
    return true;
}

bool conn_is_quiet(const struct conn *conn)
{
    const struct peer *peer = peers_find(conn->peers, conn->id);

    return peer != NULL && peer->quiet;
}
