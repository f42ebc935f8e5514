/* Counts the datagrams that nodes exchange about flows or sockets; see sync_sessions.h. */

#include "daemon/connections/sync_sessions.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct sync_session
{
    uint32_t id; /* 0 if there is no session */
    uint32_t n_datagrams;
};

struct sync_sessions
{
    const struct context *context;
    struct datagrams *datagrams;
    enum flows_subject subject;
    struct sync_session sending[NODES_MAX];
    struct sync_session receiving[NODES_MAX];
};

static void send_mark(struct sync_sessions *sessions, int node, struct flows_mark mark)
{
    uint8_t bytes[FLOWS_MARK_SIZE];

    mark.subject = sessions->subject;
    size_t len = flows_encode_mark(&mark, sessions->context->table->cluster_id, bytes);
    datagrams_send_flows(sessions->datagrams, node, bytes, len);
}

void sync_sessions_begin(struct sync_sessions *sessions, int node)
{
    sessions->sending[node] = (struct sync_session){.id = (uint32_t)daemon_random() | 1};
}

void sync_sessions_end(struct sync_sessions *sessions, int node)
{
    sessions->sending[node].id = 0;
}

bool sync_sessions_is_sending(const struct sync_sessions *sessions, int node)
{
    return sessions->sending[node].id != 0;
}

void sync_sessions_clear(struct sync_sessions *sessions)
{
    memset(sessions->sending, 0, sizeof sessions->sending);
    memset(sessions->receiving, 0, sizeof sessions->receiving);
}

void sync_sessions_send(struct sync_sessions *sessions, int node, const uint8_t *bytes, size_t len)
{
    datagrams_send_flows(sessions->datagrams, node, bytes, len);
    sessions->sending[node].n_datagrams++;
}

uint32_t sync_sessions_count_sent(const struct sync_sessions *sessions, int node)
{
    return sessions->sending[node].n_datagrams;
}

void sync_sessions_reset_sent_count(struct sync_sessions *sessions, int node)
{
    sessions->sending[node].n_datagrams = 0;
}

void sync_sessions_query(struct sync_sessions *sessions, int node)
{
    const struct sync_session *session = &sessions->sending[node];

    send_mark(sessions, node, (struct flows_mark){.copy = session->id, .sent = session->n_datagrams});
}

bool sync_sessions_answer(struct sync_sessions *sessions, int node, const struct flows_mark *query,
                          bool confirms_all)
{
    struct sync_session *session = &sessions->receiving[node];
    bool is_new = session->id != query->copy;

    assert(!query->answer);
    if (is_new) {
        *session = (struct sync_session){.id = query->copy};
    }
    uint32_t n_received = confirms_all ? query->sent : session->n_datagrams;
    send_mark(
        sessions, node,
        (struct flows_mark){.answer = true, .copy = query->copy, .sent = query->sent, .got = n_received});
    return is_new;
}

void sync_sessions_receive(struct sync_sessions *sessions, int node, const void *bytes, size_t len,
                           const struct sync_sessions_ops *ops, void *ud)
{
    uint64_t cluster_id = sessions->context->table->cluster_id;
    struct flow_copy updates[FLOWS_MAX];
    struct flows_mark mark;
    size_t n_updates;

    assert(node >= 0 && node < NODES_MAX);
    if (flows_decode_mark(bytes, len, cluster_id, &mark) == 0) {
        if (!mark.answer) {
            ops->queried(ud, node, &mark);
        } else if (sync_sessions_is_sending(sessions, node) && mark.copy == sessions->sending[node].id) {
            ops->answered(ud, node, mark.sent, (int32_t)(mark.got - mark.sent) < 0);
        }
        return;
    }
    if (flows_decode(bytes, len, cluster_id, updates, &n_updates) < 0) {
        sessions->context->counters->malformed++;
        return;
    }
    if (ops->store(ud, node, updates, n_updates)) {
        sessions->receiving[node].n_datagrams++;
    }
}

struct sync_sessions *sync_sessions_new(const struct context *context, struct datagrams *datagrams,
                                        enum flows_subject subject)
{
    struct sync_sessions *sessions = daemon_alloc(sizeof *sessions);

    sessions->context = context;
    sessions->datagrams = datagrams;
    sessions->subject = subject;
    return sessions;
}

void sync_sessions_free(struct sync_sessions *sessions)
{
    free(sessions);
}
