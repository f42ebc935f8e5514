/* The datagrams of a pair: sessions, one for each of its connections, with keys from the connection's TLS.
 *
 * Happy path: both ends admit each other's hello -> session_add() on each; the connection comes to use -> session_use():
 * from now on this end seals with it. The higher end adds it before the lower can choose the connection, so what the
 * lower seals is always known.
 *
 * Failures: the connection is lost: the sessions stay, so that leases are renewed while it is made again. It is lost before
 * both ends use it: one seals with the new session, the other with the old; both know both. So old ones are kept, but for
 * the oldest when there are too many, and of these never the one that this end seals with or was last addressed by. The
 * peer starts anew (another run), or is no longer a member: all earlier ones go. */

#include <errno.h>
#include <string.h>

#include "io/peers/private.h"

#define LABEL_DIALLED "EXPORTER-vipd-1 datagrams of who dialled"
#define LABEL_ACCEPTED "EXPORTER-vipd-1 datagrams of who accepted"

static_assert(PEERS_SESSIONS_MAX == NODES_MAX * SESSIONS_PER_PEER, "what peers_sessions() tells is all there is");

/* ------------------------------------------------------------------------------------------------------- which there are */

static void changed(struct peers *peers)
{
    memset(peers->by_id, 0, sizeof peers->by_id);
    FOR_PEERS(peer, peers) {
        FOR_SESSIONS(session, peer) {
            uint64_t at = session->in.id;
            while (peers->by_id[at % SESSION_PLACES] != 0) {
                at++;
            }
            peers->by_id[at % SESSION_PLACES] = (uint16_t)(1 + (peer - peers->peers) * SESSIONS_PER_PEER + (session - peer->sessions));
        }
    }
    if (peers->ops.sessions != NULL && !peers->handles.closed) {
        peers->ops.sessions(peers->ud);
    }
}

static struct session *find(struct peers *peers, uint64_t id, struct peer **ret_peer)
{
    for (uint64_t at = id; peers->by_id[at % SESSION_PLACES] != 0; at++) {
        unsigned n = peers->by_id[at % SESSION_PLACES] - 1u;
        struct peer *peer = &peers->peers[n / SESSIONS_PER_PEER];
        struct session *session = &peer->sessions[n % SESSIONS_PER_PEER];

        if (session->in.id == id) {
            *ret_peer = peer;
            return session;
        }
    }
    return NULL;
}

size_t peers_sessions(const struct peers *peers, uint64_t ret[PEERS_SESSIONS_MAX])
{
    size_t n = 0;

    FOR_PEERS(peer, peers) {
        FOR_SESSIONS(session, peer) {
            ret[n++] = session->in.id;
        }
    }
    return n;
}

/* --------------------------------------------------------------------------------------------------- coming and going */

static void wipe(struct peer *peer, struct session *session)
{
    if (peer->sealing == session) {
        peer->sealing = NULL;
    }
    if (peer->heard_by == session) {
        peer->heard_by = NULL;
    }
    seal_end(&session->in);
    seal_end(&session->out);
    explicit_bzero(session, sizeof *session);
}

static struct session *room(struct peer *peer)
{
    struct session *oldest = NULL;

    FOR_ALL(session, peer->sessions) {
        bool needed = session == peer->sealing || session == peer->heard_by;

        if (session->number == 0) {
            return session;
        }
        if (!needed && (oldest == NULL || session->number < oldest->number)) {
            oldest = session;
        }
    }
    wipe(peer, oldest); /* at most two are needed */
    return oldest;
}

int session_add(struct conn *conn)
{
    struct peers *peers = conn->peers;
    struct peer *peer = peers_find(peers, conn->id);
    uint8_t by_dialler[SEAL_SECRET_SIZE], by_other[SEAL_SECRET_SIZE];

    if (peer == NULL) {
        return -ENOENT;
    }
    int r = stream_export(&conn->stream, LABEL_DIALLED, by_dialler, sizeof by_dialler);
    if (r == 0) {
        r = stream_export(&conn->stream, LABEL_ACCEPTED, by_other, sizeof by_other);
    }
    if (r == 0) {
        struct session *session = room(peer);
        seal_init(&session->out, conn->dialled ? by_dialler : by_other);
        seal_init(&session->in, conn->dialled ? by_other : by_dialler);
        session->run = conn->hello.run;
        session->key = stream_key(&conn->stream);
        memcpy(session->credential, conn->hello.credential, sizeof session->credential);
        session->number = conn->session = ++peers->sessions;
        changed(peers);
    }
    explicit_bzero(by_dialler, sizeof by_dialler);
    explicit_bzero(by_other, sizeof by_other);
    return r;
}

void session_use(struct conn *conn)
{
    struct peer *peer = peers_find(conn->peers, conn->id);

    FOR_SESSIONS(session, peer) {
        if (session->number == conn->session) {
            peer->sealing = session;
        }
    }
    FOR_SESSIONS(session, peer) {
        if (session->run != conn->hello.run && session != peer->sealing) { /* a run that is over says nothing more */
            wipe(peer, session);
        }
    }
    changed(conn->peers);
}

void session_free_all(struct peer *peer)
{
    FOR_SESSIONS(session, peer) {
        wipe(peer, session);
    }
}

void session_end_all(struct peers *peers, struct peer *peer)
{
    session_free_all(peer);
    changed(peers);
}

void session_end_keys(struct peers *peers)
{
    FOR_PEERS(peer, peers) {
        FOR_SESSIONS(session, peer) {
            if (!tls_accepts(peers->tls, session->key)) {
                wipe(peer, session);
            }
        }
    }
    changed(peers);
}

void session_end_others(struct peers *peers, struct peer *peer, const uint8_t credential[CREDENTIAL_SIZE])
{
    bool any = false;

    FOR_SESSIONS(session, peer) {
        if (memcmp(session->credential, credential, CREDENTIAL_SIZE) != 0) {
            wipe(peer, session);
            any = true;
        }
    }
    if (any) {
        changed(peers);
    }
}

/* ---------------------------------------------------------------------------------------------------------- datagrams */

int peers_seal(struct peers *peers, uint64_t id, const void *plain, size_t len, uint8_t *ret)
{
    struct peer *peer = peers_find(peers, id);

    if (peer == NULL || peer->sealing == NULL) {
        return -ENOKEY;
    }
    return seal_put(&peer->sealing->out, plain, len, ret);
}

int peers_open(struct peers *peers, const void *datagram, size_t len, uint8_t *ret, size_t *ret_len, uint64_t *ret_id)
{
    struct peer *peer = NULL;
    uint64_t claimed;

    if (seal_of(datagram, len, &claimed) < 0) {
        peers->counters.unsealed++;
        return -EBADMSG;
    }
    struct session *session = find(peers, claimed, &peer);
    if (session == NULL) {
        peers->counters.sessionless++;
        return -ENOKEY;
    }
    int r = seal_take(&session->in, datagram, len, ret, ret_len);
    if (r != 0) {
        peers->counters.replayed += r == SEAL_REPLAYED;
        peers->counters.forged += r == SEAL_FORGED;
        return -EBADMSG;
    }
    peer->heard_by = session;
    *ret_id = peer->id;
    return 0;
}
