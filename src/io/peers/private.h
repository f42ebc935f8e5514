#ifndef VIPD_IO_PEERS_PRIVATE_H
#define VIPD_IO_PEERS_PRIVATE_H

/* Between peers.c (the mesh: peers, dialling, time, the cluster's keys), open.c (its beginning and end), known.c (what is known of the peers), listen.c
 * (accepting), conn.c (one connection: its events, liveness), handshake.c (its states, and who may have it), session.c (datagrams) and refusal.c (what is told
 * of refusals). */

#include "base/throttle.h"
#include "io/peers/peers.h"
#include "io/peers/stream.h"
#include "io/process/handles.h"
#include <sys/queue.h>

#define PEERS_NEVER UINT64_MAX

enum conn_state
{
    CONN_NEW = 0,
    CONN_DIALLING, /* the kernel connects */
    CONN_SECURING, /* TLS: the proof that the other has the key is awaited */
    CONN_HELLO,    /* the other's hello is awaited; a dialled one has sent its own */
    CONN_GREETED,  /* hellos exchanged; the word of the other that makes it the one in use is awaited */
    CONN_ACTIVE,   /* in use */
    CONN_GUEST,    /* by an invitation: what it asks, then the answer to it, is awaited */
    CONN_REFUSING, /* the last word is on its way; the other's end is awaited */
    CONN_CLOSED,
};
#define CONN_STATES_N (CONN_CLOSED + 1)

/* What connections are refused for; each kind is told by itself. */
enum refusal
{
    REFUSAL_PROOF,     /* TLS: another key, another cluster, ... */
    REFUSAL_HELLO,     /* this side does not accept the hello */
    REFUSAL_BY_PEER,   /* the other side does not accept ours */
    REFUSAL_MALFORMED, /* it is no node that speaks there */
    REFUSAL_LATE,      /* it says nothing, or too slowly */
    REFUSAL_CROWD,     /* too many at a time, or too fast */
};
#define REFUSALS_N (REFUSAL_CROWD + 1)

/* Datagrams both ways, with keys of one connection. */
struct session
{
    uint64_t number; /* grows; 0 = none */
    uint64_t run;    /* of the peer */
    uint64_t key;    /* of the cluster: the id of that which the connection was made with */
    uint8_t credential[CREDENTIAL_SIZE]; /* that the peer proved then; zero = none */
    struct seal in, out;
};
#define SESSIONS_PER_PEER 8
#define SESSION_PLACES 2048 /* of the table by id: mostly empty */

#define SOURCES_MAX 64

/* An address that connections come from. */
struct source
{
    struct addr addr;
    struct throttle accepts;
};

struct conn
{
    LIST_ENTRY(conn) others; /* in peers->conns */
    struct peers *peers;
    struct stream stream;
    enum conn_state state;
    bool dialled;
    bool doubted;    /* silent for dead_ms when last looked at */
    uint64_t id;     /* of the peer: whom it was dialled for, or who it says it is; 0 = not known yet */
    struct endpoint remote;
    struct hello hello; /* the other's, from CONN_GREETED on */
    uint64_t session;   /* its number, 0 = none yet */
    uint64_t guest;     /* number of what it asked by an invitation, 0 = nothing yet */
    uint64_t link;      /* name that the lower id gave it when it came to use; 0 before */
    uint64_t since_ms;  /* of its state; loop time, as all times here */
    uint64_t due_ms;
    uint64_t renew_ms;  /* it was made with another key than is used now: to be made anew then; 0 = it stays */
};

struct peer
{
    uint64_t id; /* 0 = free slot */
    struct endpoint at;
    struct conn *active; /* at most one */
    struct conn *dial;   /* at most one that this side dialled and that is not active yet */
    uint32_t protocol;   /* of the last active connection, 0 = none yet */
    uint64_t link;       /* of the last active connection, 0 = none in this run of ours */
    uint64_t host;       /* likewise, 0 = it did not tell either ... */
    struct addr from;    /* ... and its address there */
    uint32_t retry_ms;   /* between the starts of attempts; 0 = the first */
    bool quiet;          /* nobody waits for a word of it */
    bool refused;        /* by the last attempt: hints do not hurry the next */
    bool blind;          /* the attempt under way began when nothing had been heard of the peer */
    uint64_t dial_ms;    /* start of the last attempt */
    uint64_t heard_ms;   /* last hint, 0 = never */
    uint64_t lost_ms;    /* when its last connection in use ended, 0 = never */
    uint64_t first_dial_ms;
    uint64_t due_ms;     /* of the next attempt, PEERS_NEVER = none planned */
    struct session sessions[SESSIONS_PER_PEER];
    struct session *sealing;  /* of the last connection in use; NULL = none yet */
    struct session *heard_by; /* by which the last datagram came */
    struct throttle told[REFUSALS_N];
    char reason[2][HELLO_REASON_SIZE]; /* of a hello, last told: this side's, the other's */
    char refusal[HELLO_REASON_SIZE];   /* the last one, either way, since there was a connection in use; "" = none */
};

struct peers
{
    struct handles handles; /* held by each connection */
    uv_tcp_t listener;
    uv_timer_t timer; /* one for all: at the earliest due_ms */
    struct tls *tls;
    uint16_t by_id[SESSION_PLACES]; /* sessions by the id of what comes: 1 + place, 0 = free; open addressing */
    uint64_t sessions;              /* numbers given */
    struct peers_config config;
    char cluster[NAME_SIZE], name[NAME_SIZE];
    struct endpoint listening;
    struct hello hello;
    struct peers_ops ops;
    void *ud;
    struct peer peers[NODES_MAX];
    unsigned end; /* of the places in peers that were ever in use: each datagram looks through them */
    LIST_HEAD(, conn) conns; /* the newest first */
    uint64_t timer_ms; /* when the timer is set to, PEERS_NEVER = off */
    uint64_t accept_ms; /* since when accepted_n counts */
    unsigned accepted_n;
    struct source sources[SOURCES_MAX];
    struct throttle foreign;          /* accepted from addresses of no peer */
    struct throttle told[REFUSALS_N]; /* of what is no peer */
    char reason[2][HELLO_REASON_SIZE]; /* the same of strangers */
    bool accept_waits; /* a connection waits to be accepted: too many in this turn of the loop */
    void (*closed)(void *ud);
    void *closed_ud;
    unsigned random; /* for jitter only */
    uint64_t links; /* names given to connections */
    uint64_t guests; /* numbers given to what guests asked */
    struct peers_counters counters;
    uint8_t scratch[STREAM_SCRATCH_SIZE];
};

/* Loops, which declare the pointer. A connection that is closed meanwhile leaves the list in a later turn of the loop. */
#define FOR_CONNS(at, mesh) for (struct conn *at = LIST_FIRST(&(mesh)->conns); at; at = LIST_NEXT(at, others))
#define FOR_PEERS(peer, mesh) FOR_FIRST(peer, (mesh)->peers, (mesh)->end) if ((peer)->id != 0)
#define FOR_SESSIONS(session, peer) FOR_ALL(session, (peer)->sessions) if ((session)->number != 0)

static inline uint64_t peers_now(const struct peers *peers)
{
    return uv_now(peers->handles.loop);
}

/* known.c */
struct peer *peers_find(const struct peers *peers, uint64_t id);
/* The peer at whose address the other end of a connection is, NULL = none. Several nodes may share one: any of them. */
struct peer *peers_at(const struct peers *peers, const struct addr *addr);
/* What the mesh has to say in every hello. */
void peers_fill_hello(const struct peers *peers, uint64_t to, struct hello *ret);
/* A hello of this node to node `to` (0 = unknown). */
void peers_greeting(struct peers *peers, uint64_t to, struct hello *ret);

/* handshake.c */
void conn_enter(struct conn *conn, enum conn_state next); /* the one writer of its state */
uint32_t conn_patience(const struct conn *conn); /* how long a part of the handshake may take */
/* `refused`: the other's hello, which this one refuses with that reason; else NULL. */
[[nodiscard]] int conn_greet(struct conn *conn, const struct hello *refused, const char *refusal);
bool conn_is_lower(const struct conn *conn);
[[nodiscard]] int conn_ping(struct conn *conn, uint64_t link);
uint64_t conn_ping_link(const struct frame *frame);
bool conn_is_duplicate(const struct conn *conn, const struct hello *hello);
/* Whether the hello is acceptable, as far as the mesh knows; false: reason is filled in. */
bool conn_judge(const struct conn *conn, const struct hello *hello, char reason[HELLO_REASON_SIZE]);
bool conn_is_quiet(const struct conn *conn); /* nobody waits for a word of the peer */

/* peers.c */
void peers_wake(struct peers *peers, uint64_t due_ms);
/* Plan the next attempt at a peer that has neither a connection nor an attempt. */
void peers_plan(struct peers *peers, struct peer *peer);
/* An attempt came to nothing; `refused`: because one of the sides would not have it. */
void peers_dial_failed(struct peers *peers, struct peer *peer, bool refused);

/* listen.c */
[[nodiscard]] int peers_listen(struct peers *peers);
void peers_accept_waiting(struct peers *peers); /* the connection that peers->accept_waits tells of */

/* session.c */
/* The hello was admitted: this end can open what the other seals with the connection's keys. -ENOENT: no peer; -EIO. */
[[nodiscard]] int session_add(struct conn *conn);
/* The connection is in use: this end seals with its keys, and those of other runs of the peer are gone. */
void session_use(struct conn *conn);
void session_end_all(struct peers *peers, struct peer *peer);
void session_free_all(struct peer *peer); /* the same at the very end: nobody is told */
/* What was made with a key of the cluster that is accepted no more. */
void session_end_keys(struct peers *peers);
/* What was made without that credential of the peer. */
void session_end_others(struct peers *peers, struct peer *peer, const uint8_t credential[CREDENTIAL_SIZE]);

void proof_give(struct conn *conn, struct hello *hello); /* of this node, where it has a credential */
void proof_take(struct conn *conn, struct hello *hello); /* the other's: what it did not prove is zero after this */

/* refusal.c */
/* Tells refused(), unless it was told lately; `hello` is the other's, NULL = unknown. */
void peers_tell_refused(struct conn *conn, enum refusal refusal, const struct hello *hello, const char *reason);

/* The one message of a connection by an invitation. -EPROTO: it may not ask that, or not again. */
[[nodiscard]] int guest_asks(struct conn *conn, const struct frame *frame);

/* conn.c */
/* A last message; then its end. */
void conn_say_last(struct conn *conn, enum channel channel, const void *data, size_t len);
struct conn *conn_new(struct peers *peers, bool dialled, uint64_t id);
[[nodiscard]] int conn_dial(struct conn *conn, const struct endpoint *to);
[[nodiscard]] int conn_accept(struct conn *conn);
void conn_due(struct conn *conn); /* its due_ms has come */
/* Ends it in any state; `why` for people. Tells disconnected() and plans the next attempt where that applies. */
void conn_close(struct conn *conn, const char *why);

#endif
