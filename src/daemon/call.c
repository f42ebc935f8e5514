/* A call from its arrival to its answer. */

#include "daemon/call.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/big_endian.h"
#include "daemon/backends.h"
#include "daemon/services.h"
#include "io/process/aside.h"

/* ----------------------------------------------------------------
 * The calls that there are, and their requests: decoded while somebody needs their words. */

#define CALLS_MAX 512
#define CALLS_RESERVED 128 /* further ones, for this node's own clients and for administrators elsewhere */
#define CROWDED_RETRY_MS 50
#define SMALL_BYTES (16u << 10)            /* a request that is read whatever others take */
#define OPEN_BYTES_MAX ((size_t)48 << 20) /* of the trees of one user's requests together, before another large one is read */

struct call *call_find(struct daemon *d, uint64_t token)
{
    for (struct call *call = d->requests->calls; call; call = call->next) {
        if (call->token == token) {
            return call;
        }
    }
    return NULL;
}

struct call *call_new(struct daemon *d, bool favoured, const void *bytes, size_t len)
{
    struct call *call = d->requests->n < CALLS_MAX + (favoured ? CALLS_RESERVED : 0) ? calloc(1, sizeof *call) : NULL;
    if (!call) {
        return NULL;
    }
    call->bytes = malloc(len ? len : 1);
    if (!call->bytes) {
        free(call);
        return NULL;
    }
    memcpy(call->bytes, bytes, len);
    call->len = len;
    return call;
}

static size_t open_bytes(const struct daemon *d, uint32_t uid)
{
    size_t bytes = 0;
    for (const struct call *call = d->requests->calls; call; call = call->next) {
        bytes += call->uid == uid ? call->arena.used + call->note_arena.used : 0;
    }
    return bytes;
}

bool call_open(struct daemon *d, struct call *call, const char **ret_why)
{
    struct control_request request;
    *ret_why = NULL;
    if (call->open) {
        return true;
    }
    if (call->len > SMALL_BYTES && open_bytes(d, call->uid) > OPEN_BYTES_MAX) {
        return false;
    }
    value_arena_init(&call->arena, CONTROL_REQUEST_ARENA_MAX);
    if (control_request_decode(&call->arena, call->bytes, call->len, &request, ret_why)) {
        *ret_why = *ret_why ? *ret_why : "the request is too large";
        return false;
    }
    call->request = request;
    call->open = true;
    return true;
}

void call_reopen(struct daemon *d, struct call *call)
{
    const char *why;
    (void)call_open(d, call, &why); /* without memory it goes on without its words */
}

/* Frees the decoded request: while the call waits for another node, the bytes are enough. */
static void call_shut(struct call *call)
{
    value_arena_close(&call->arena);
    call->request.args = NULL;
    call->open = false;
}

void call_again(struct call *call, uint64_t after_ms)
{
    call->state = CALL_READY;
    call->retry_at_ms = daemon_now_ms() + after_ms;
}

void call_let_others(struct call *call)
{
    call->crowded = true;
    call_again(call, CROWDED_RETRY_MS);
}

/* ----------------------------------------------------------------
 * A call's way to another node, and the answer's way back, on channels of the peers' connections. */

/* While the cluster is of format 1 its leader may be of a version that ends the connection when a longer message comes. */
#define FORWARD_MAX_1 ((size_t)1 << 20)

bool call_forward(struct daemon *d, struct call *call, uint64_t to)
{
    if (d->table->format < 2 && CALL_FORWARD_HEAD + call->len > FORWARD_MAX_1) {
        return false;
    }
    bool sent = call_forward_bytes(d, call, to, call->bytes, call->len);
    if (sent) {
        call_shut(call);
    }
    return sent;
}

bool call_forward_bytes(struct daemon *d, struct call *call, uint64_t to, const void *data, size_t len)
{
    if (!to || to == d->self || !peers_is_connected(d->peers, to)) {
        return false;
    }
    uint8_t *bytes = malloc(CALL_FORWARD_HEAD + len);
    if (!bytes) {
        return false;
    }
    big_endian_put(bytes, call->token | (call->favoured ? CALL_FAVOURED : 0), 8);
    big_endian_put(bytes + 8, call->uid, 4);
    memcpy(bytes + CALL_FORWARD_HEAD, data, len);
    int rv = peers_send(d->peers, to, CHANNEL_FORWARD, bytes, CALL_FORWARD_HEAD + len);
    free(bytes);
    if (rv) {
        return false;
    }
    call->state = CALL_FORWARDED;
    call->leader = to;
    return true;
}

/* The answer to another node's call. */
static void call_send_back(struct daemon *d, struct call *call, const void *frame, size_t len)
{
    uint8_t *bytes = malloc(CALL_REPLY_HEAD + len);
    if (bytes) {
        big_endian_put(bytes, call->corr, 8);
        memcpy(bytes + CALL_REPLY_HEAD, frame, len);
        int rv = peers_send(d->peers, call->from, CHANNEL_FORWARD_REPLY, bytes, CALL_REPLY_HEAD + len);
        (void)rv; /* an asker that lost its connection asks again */
        free(bytes);
    }
}

bool requests_tell(struct daemon *d, uint64_t to, const struct control_request *request)
{
    void *frame = NULL;
    size_t len = 0;
    if (control_request_encode(request, &frame, &len)) {
        return false;
    }
    len -= CONTROL_FRAME_SIZE;
    uint8_t *bytes = calloc(1, CALL_FORWARD_HEAD + len); /* number 0: no call has it, so nobody minds an answer */
    if (bytes) {
        memcpy(bytes + CALL_FORWARD_HEAD, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len);
    }
    bool sent = bytes && !peers_send(d->peers, to, CHANNEL_FORWARD, bytes, CALL_FORWARD_HEAD + len);
    free(bytes);
    free(frame);
    return sent;
}

/* ---------------------------------------------------------------- the answer */

void call_send(struct daemon *d, struct call *call, const void *frame, size_t len)
{
    if (call->local) {
        control_reply(call->local, frame, len);
        call->local = NULL;
    } else if (call->guest) {
        invite_answered(d, call, frame, len);
    } else if (call->from) {
        call_send_back(d, call, frame, len);
    }
    call->state = CALL_DONE;
}

void call_finish(struct daemon *d, struct call *call, const struct control_reply *reply)
{
    void *frame = NULL;
    size_t len = 0;
    if (control_reply_encode(reply, &frame, &len)) {
        if (call->local) {
            control_drop(call->local);
            call->local = NULL;
        }
        call->state = CALL_DONE;
        return;
    }
    call_send(d, call, frame, len);
    free(frame);
}

void call_no_quorum(struct daemon *d, struct call *call)
{
    struct control_reply reply = {0};
    struct api_view view = requests_view(d, false);
    bool asked = call->state == CALL_FORWARDED;
    bool changes = (call->kind == API_CHANGE || call->kind == API_DAEMON) && !call->request.dry_run;
    if (changes && (call->proposed || asked)) {
        api_unknown(&reply);
    } else if (asked) {
        reply = (struct control_reply){
            .code = CONTROL_TIMEOUT,
            .error = "the leader did not answer in time; nothing was changed",
            .hint = "vipctl status and vipctl doctor show how it is",
            .retry = true,
        };
    } else {
        api_no_quorum(&view, &reply);
    }
    call_finish(d, call, &reply);
}

/* ---------------------------------------------------------------- by a child */

static void write_all(int fd, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(fd, (const char *)bytes + done, len - done);
        if (n < 0) {
            return;
        }
        done += (size_t)n;
    }
}

/* The reply, and behind it the command, where one was made. */
static void make_answer(void *ud, int fd)
{
    const struct answering *answering = ud;
    struct call *call = call_find(answering->daemon, answering->token);
    struct value_arena arena;
    struct control_reply reply = {0};
    void *frame = NULL;
    size_t len = 0;
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    answering->make(answering->daemon, call, &answering->view, &arena, &reply);
    if (control_reply_encode(&reply, &frame, &len)) {
        return;
    }
    write_all(fd, frame, len);
    write_all(fd, answering->daemon->command_bytes, call->command_len);
}

/* A whole reply with a command behind it, or nothing. False: nobody waits for that. */
static bool take_command(const struct answering *answering, struct call *call, const void *frame, size_t len)
{
    size_t told = len > CONTROL_FRAME_SIZE ? CONTROL_FRAME_SIZE + control_frame_len(frame) : len;
    struct control_reply reply;
    if (!answering->take) {
        return false;
    }
    value_arena_close(&call->note_arena);
    value_arena_init(&call->note_arena, CONTROL_REQUEST_ARENA_MAX);
    call->note.changes = call->note.wait = NULL;
    if (told < len && !control_reply_decode(&call->note_arena, (const char *)frame + CONTROL_FRAME_SIZE, told - CONTROL_FRAME_SIZE, &reply)) {
        answering->take(answering->daemon, call, &reply, (const char *)frame + told, len - told);
    } else {
        answering->take(answering->daemon, call, NULL, NULL, 0);
    }
    return true;
}

static void on_answer(void *ud, const void *frame, size_t len)
{
    static const struct control_reply NONE = {.code = CONTROL_FAILED, .error = "the answer takes too long, or too much memory, on this node",
                                              .hint = "ask another node, or for less at a time"};
    struct answering *answering = ud;
    struct daemon *d = answering->daemon;
    struct call *call = call_find(d, answering->token);
    answering->aside = NULL;
    if (call && call->state == CALL_READING) {
        if (len > CONTROL_FRAME_SIZE && control_frame_len(frame) == len - CONTROL_FRAME_SIZE) {
            call_send(d, call, frame, len);
        } else if (!take_command(answering, call, frame, len)) {
            call_finish(d, call, &NONE);
        }
    }
    requests_poll(d);
}

bool call_aside(struct daemon *d, struct call *call, const struct api_view *view, call_maker *make, call_taker *take)
{
    static const struct aside_ops OPS = {.work = make_answer, .done = on_answer};
    static const struct aside_ops CHANGE = {.work = make_answer, .done = on_answer, .hurried = true};
    struct answering *answering = &d->requests->answering[call->favoured];
    if (!api_has_document(call->request.op) && call->kind != API_NODE) {
        return false;
    }
    if (answering->aside) {
        call_let_others(call);
        return true;
    }
    *answering = (struct answering){.daemon = d, .token = call->token, .view = *view, .make = make, .take = take};
    if (aside_start(&answering->aside, &d->loop, CONTROL_REPLY_MAX + CONTROL_FRAME_SIZE, take ? &CHANGE : &OPS, answering)) {
        return false;
    }
    call->state = CALL_READING;
    return true;
}

void call_refuse(struct daemon *d, struct call *call, enum control_code code, const char *why, const char *hint)
{
    struct control_reply reply = {.code = code, .error = why, .hint = hint};
    call_finish(d, call, &reply);
}

bool call_is_patient(const struct call *call, uint64_t now)
{
    uint32_t patience_ms = call->kind == API_CHANGE ? CALL_CHANGE_PATIENCE_MS : CALL_READ_PATIENCE_MS;
    return now < call->begun_ms + patience_ms;
}

static void read_answer(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    (void)d;
    api_read(view, &call->request, arena, ret);
}

void call_answer(struct daemon *d, struct call *call, bool local)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct api_view view = call_view(d, call, local);
    if (call_aside(d, call, &view, read_answer, NULL)) {
        return;
    }
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    read_answer(d, call, &view, &arena, &reply);
    call_finish(d, call, &reply);
    value_arena_close(&arena);
}

void call_outcome(struct daemon *d, struct call *call, const struct outcome *outcome)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct api_view view = call_view(d, call, false);
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    api_outcome(&view, &call->request, outcome, &arena, &reply);
    call_finish(d, call, &reply);
    value_arena_close(&arena);
}
