/* One request, repeated as long as it helps.
 *
 * The happy path: connect, one exchange, its reply. Failure modes: the connection ends before the answer (the daemon was
 * restarted, or closed an idle connection): connect again and repeat; no leader, or what is to be changed is moving: the
 * reply says `retry`, pause, unless the daemon did, and repeat; the time is over: the last reply, or one of our own that says so.
 *
 * A change is done once, however often it is repeated: each repetition has the same id, by which the cluster knows it, and the index
 * that the log had before the first one, by which the cluster knows whether it may have forgotten the id. A client that knows no such
 * index asks for it and sends the change at once behind that, without one: it is the first time. Where no answer comes
 * any more although a daemon may have the request, the reply is `unknown`, whatever was lost. */

#include <errno.h>
#include <stdlib.h>

#include "client/client_private.h"

/* For which the index of an answer is good: far too short for the cluster to forget a client. That of a client which was idle may be so old
 * that the cluster could not tell its change from one that it has forgotten. */
#define INDEX_MS 2000

/* A reply of our own. */
void ask_say(struct vipd_reply *reply, enum error_cause cause, const char *hint, const char *text)
{
    uint64_t index = reply->reply.index;
    const struct value *copy = value_string(&reply->arena, text);

    reply->reply = control_make_error(cause, value_as_string(copy, "out of memory"), hint);
    reply->reply.index = index;
}

/* unsure: a daemon may have it. */
static void say_unanswered(const struct asking *asking, bool unsure)
{
    if (unsure) {
        ask_say(asking->reply, ERROR_OUTCOME_UNKNOWN, CONTROL_UNKNOWN_HINT, CONTROL_UNKNOWN_ERROR);
        asking->reply->reply.unknown = true;
    } else {
        ask_say(asking->reply, ERROR_TIMEOUT, "the daemon is stopped or busy; check its log with journalctl -u vipd", "the daemon did not answer in time");
    }
}

/* In the place of the answer before, if there was one since the mark: a request may be repeated for weeks. */
static int decode(struct vipd_reply *reply, struct value_mark mark, void *body, size_t len)
{
    struct control_reply decoded;
    uint64_t index = reply->reply.index;

    value_arena_return(&reply->arena, mark);
    reply->reply = (struct control_reply){ .code = CONTROL_FAILED, .index = index };
    int r = control_reply_decode(&reply->arena, body, len, &decoded);
    free(body);
    if (r < 0) {
        return r == -E2BIG ? -EMSGSIZE : -EPROTO;
    }
    reply->reply = decoded;
    return 0;
}

/* A request on its way. */
struct sending
{
    struct control_request request;
    void *frame;
    size_t len;
    bool learns; /* no index is known for it yet */
};

static int encode(struct sending *sending)
{
    if (sending->frame != NULL) {
        return 0;
    }
    int r = control_request_encode(&sending->request, &sending->frame, &sending->len);
    return r == -E2BIG ? -EMSGSIZE : r;
}

/* The index that an answer tells, for repetitions; false: it is a refusal. */
static bool learn(const struct asking *asking, struct sending *sending, const void *body, size_t len)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    struct control_reply reply;

    bool told = control_reply_decode(&arena, body, len, &reply) == 0 && reply.code == CONTROL_DONE;
    if (told) {
        asking->client->index = reply.index;
        asking->client->index_ms = exchange_now_ms();
        sending->learns = false;
        sending->request.has_since = reply.index > 0;
        sending->request.since = reply.index;
        free(sending->frame);
        sending->frame = NULL; /* a repetition has another one */
    }
    return told;
}

/* Sends a "version" request, whose reply has the current log index, and then the change without waiting for that reply.
 * Returns 0 or a negative errno. */
static int send_index_query_and_change(const struct asking *asking, const struct sending *change)
{
    struct sending query = { .request = { .op = "version" } };
    int err = encode(&query);

    if (err < 0) {
        return err;
    }
    err = exchange_send(asking->client, query.frame, query.len, asking->deadline_ms);
    free(query.frame);
    if (err < 0) {
        return err;
    }
    return exchange_send(asking->client, change->frame, change->len, asking->deadline_ms);
}

/* Sends the question for the index and the change, and receives the answer to the change. *ret_taken: the daemon may have taken that. */
static int exchange_both(const struct asking *asking, struct sending *sending, void **ret, size_t *ret_len, bool *ret_taken)
{
    struct vipd_client *client = asking->client;
    void *told;
    size_t told_len;

    *ret_taken = false;
    int r = send_index_query_and_change(asking, sending);
    if (r < 0) {
        return r;
    }
    r = exchange_first(client, asking->deadline_ms, &told, &told_len);
    if (r < 0) {
        *ret_taken = r == -EINPROGRESS;
        return r == -EINPROGRESS ? -ETIMEDOUT : r;
    }
    bool refused = !learn(asking, sending, told, told_len);
    r = exchange_receive(client, asking->deadline_ms, ret, ret_len);
    if (refused && r == -ECONNRESET) { /* a daemon that is too busy: it has read neither */
        *ret = told;
        *ret_len = told_len;
        return 0;
    }
    free(told);
    *ret_taken = true;
    return r;
}

/* One try. 0 with a reply; -ETIMEDOUT; -EAGAIN: the connection was lost, or there is none, try again; other -errno.
 * *unsure: a daemon may have the request, and has not answered it. */
static int try_once(const struct asking *asking, struct value_mark mark, struct sending *sending, bool first, bool *unsure)
{
    void *body;
    size_t body_len;
    bool taken = true;
    int r = encode(sending);

    if (r < 0) {
        return r;
    }
    r = exchange_connect(asking->client);
    if (r < 0) {
        bool away = r == -ECONNREFUSED || r == -ENOENT || r == -EAGAIN;
        return away && !exchange_is_gone(asking->client) && (asking->persistent || *unsure || r == -EAGAIN) ? -EAGAIN : r;
    }
    if (sending->learns) {
        r = exchange_both(asking, sending, &body, &body_len, &taken);
    } else {
        r = exchange_send(asking->client, sending->frame, sending->len, asking->deadline_ms);
        if (r == 0) {
            r = exchange_receive(asking->client, asking->deadline_ms, &body, &body_len);
        }
    }
    if (r == 0) {
        r = decode(asking->reply, mark, body, body_len);
    }
    *unsure = *unsure || (asking->changes && taken && r < 0);
    if (r == -ECONNRESET || r == -EPIPE) {
        return first || asking->persistent || *unsure ? -EAGAIN : r;
    }
    return r;
}

/* Whether an answer is the last one. `took_ms`: it came after that; another try that has less (half as much again, because
 * the daemon may be busier) would likely end without an answer, and nobody would know what came of it. A change that may have been made is repeated for
 * as long as there is time: no daemon does that. */
static bool is_last(const struct asking *asking, bool unsure, uint64_t now_ms, uint64_t took_ms)
{
    return !asking->reply->reply.retry || (!unsure && now_ms + ASK_PAUSE_MS >= asking->retry_ms) ||
           now_ms + ASK_PAUSE_MS + took_ms + took_ms / 2 >= asking->deadline_ms;
}

static int ask_sending(const struct asking *asking, struct sending *sending)
{
    bool first = true; /* a first connection that was lost was perhaps an idle one: that is worth one more try */
    bool answered = false;
    bool unsure = false;
    uint64_t brief_until_ms = exchange_now_ms() + CONTROL_BRIEF_RETRY_MS;
    struct value_mark mark = value_arena_mark(&asking->reply->arena);

    for (;;) {
        uint64_t begun_ms = exchange_now_ms();
        /* After a pause the time may be over by far, on a host that was suspended: then it is not sent once more. */
        int r = -ETIMEDOUT;
        if (begun_ms < asking->deadline_ms) {
            r = try_once(asking, mark, sending, first, &unsure);
        }
        uint64_t now_ms = exchange_now_ms();
        uint64_t until_ms = asking->persistent || !unsure ? asking->deadline_ms : asking->retry_ms;
        first = false;
        if (r == 0) {
            answered = true;
            unsure = unsure || (asking->changes && asking->reply->reply.unknown); /* whatever a later try is told */
            bool is_final = asking->reply->reply.is_retry_brief && !unsure && begun_ms >= brief_until_ms;
            if (is_final || is_last(asking, unsure, now_ms, now_ms - begun_ms)) {
                if (unsure && asking->reply->reply.code == CONTROL_NO_QUORUM) {
                    say_unanswered(asking, unsure);
                }
                return 0;
            }
            first = true; /* a daemon that is too busy closes the connection behind its answer */
        } else if (r == -ETIMEDOUT || (r == -EAGAIN && now_ms + ASK_PAUSE_MS >= until_ms)) {
            if (!answered || unsure) {
                say_unanswered(asking, unsure);
            }
            return 0;
        } else if (r != -EAGAIN && unsure) {
            say_unanswered(asking, unsure);
            return 0;
        } else if (r != -EAGAIN) {
            return r;
        }
        if (r < 0 || now_ms - begun_ms < ASK_PAUSE_MS) {
            exchange_pause(ASK_PAUSE_MS); /* unless the daemon has waited itself */
        }
    }
}

int ask(const struct asking *asking, const struct control_request *request)
{
    struct vipd_client *client = asking->client;
    bool old = client->index_ms == 0 || exchange_now_ms() >= client->index_ms + INDEX_MS;
    struct sending sending = { .request = *request, .learns = asking->changes && old };

    sending.request.has_since = asking->changes && !old && client->index > 0;
    sending.request.since = client->index;
    int r = ask_sending(asking, &sending);
    free(sending.frame);
    if (r == 0 && asking->reply->reply.index >= client->index && asking->reply->reply.index > 0) {
        client->index = asking->reply->reply.index;
        client->index_ms = exchange_now_ms();
    }
    return r;
}
