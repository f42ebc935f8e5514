#ifndef VIPD_DAEMON_CONNECTIONS_SYNC_SESSIONS_H
#define VIPD_DAEMON_CONNECTIONS_SYNC_SESSIONS_H

/* Detects lost datagrams between nodes that copy flows or sockets to each other.
 *
 * Both sides count the datagrams of a session. The sender queries the receiver's count, and after a loss it
 * begins a new session with a full copy. `node` is a slot of the table. Only the event loop uses this module.
 */

#include "daemon/cluster/datagrams.h"
#include "daemon/context.h"
#include "wire/flows.h"

struct sync_sessions;

struct sync_sessions_ops
{
    /* A query has arrived. The callback calls sync_sessions_answer(), unless it cannot store updates yet. */
    void (*queried)(void *ud, int node, const struct flows_mark *query);
    /* The node has answered the query that followed the first `n_sent` datagrams of the current session. */
    void (*answered)(void *ud, int node, uint32_t n_sent, bool has_lost_any);
    /* Stores updates, and may overwrite the list. Returns false if the datagram is to count as lost. */
    bool (*store)(void *ud, int node, struct flow_copy *updates, size_t n);
};

/* Creates the sessions for one subject. */
struct sync_sessions *sync_sessions_new(const struct context *context, struct datagrams *datagrams,
                                        enum flows_subject subject);

/* Frees the sessions. */
void sync_sessions_free(struct sync_sessions *sessions);

/* Starts a new session with the node, whose count begins at 0. */
void sync_sessions_begin(struct sync_sessions *sessions, int node);

/* Ends the session with the node. Late answers are ignored. */
void sync_sessions_end(struct sync_sessions *sessions, int node);

/* Returns whether this node has a session in which it sends to the node. */
bool sync_sessions_is_sending(const struct sync_sessions *sessions, int node);

/* Forgets all sessions, in both directions. */
void sync_sessions_clear(struct sync_sessions *sessions);

/* Sends a datagram with updates, and counts it. */
void sync_sessions_send(struct sync_sessions *sessions, int node, const uint8_t *bytes, size_t len);

/* Returns the number of datagrams that were sent to the node in its session. */
uint32_t sync_sessions_count_sent(const struct sync_sessions *sessions, int node);

/* Sets that number to 0. */
void sync_sessions_reset_sent_count(struct sync_sessions *sessions, int node);

/* Asks the node how many datagrams of the session it has received. */
void sync_sessions_query(struct sync_sessions *sessions, int node);

/* Answers a query. With `confirms_all`, the answer reports no loss. Returns whether the query has begun a new
 * session. */
bool sync_sessions_answer(struct sync_sessions *sessions, int node, const struct flows_mark *query,
                          bool confirms_all);

/* Decodes a datagram from the node, and calls one of `ops`. A malformed datagram is only counted. */
void sync_sessions_receive(struct sync_sessions *sessions, int node, const void *bytes, size_t len,
                           const struct sync_sessions_ops *ops, void *ud);

#endif
