/* A call from its arrival to its answer. */

#include "daemon/control/call.h"

#include "base/big_endian.h"
#include "io/process/aside.h"
#include <sys/uio.h>

/* ----------------------------------------------------------------
 * The calls that there are, and their requests: decoded while somebody needs their words. */

#define CALLS_MAX 512
#define CALLS_RESERVED 128 /* further ones, for this node's own clients and for administrators elsewhere */
#define CROWDED_MS 50
#define SMALL_BYTES (16u << 10)           /* a request that is read whatever others take */
#define OPEN_BYTES_MAX ((size_t)48 << 20) /* of the trees of one user's requests together, before another large one is read */

struct call *call_find(struct daemon *d, uint64_t token)
{
    FOR_CALLS(call, d) {
        if (call->token == token) {
            return call;
        }
    }
    return NULL;
}

struct call *call_new(struct daemon *d, bool favoured, const void *bytes, size_t len)
{
    struct call *call = d->requests->n < CALLS_MAX + (favoured ? CALLS_RESERVED : 0) ? calloc(1, sizeof *call) : NULL;

    if (!call || !(call->bytes = malloc(len + 1))) {
        free(call);
        return NULL;
    }
    memcpy(call->bytes, bytes, len);
    call->len = len;
    call->arena.limit = call->note_arena.limit = CONTROL_REQUEST_ARENA_MAX;
    return call;
}

bool call_open(struct daemon *d, struct call *call, const char **ret_why)
{
    struct control_request request;
    const char *why = NULL;
    size_t taken = 0;

    if (call->open) {
        return true;
    }
    FOR_CALLS(other, d) {
        taken += other->uid == call->uid ? other->arena.used + other->note_arena.used : 0;
    }
    if (call->len > SMALL_BYTES && taken > OPEN_BYTES_MAX) {
        return false;
    }
    call->open = !control_request_decode(&call->arena, call->bytes, call->len, &request, &why);
    if (call->open) {
        call->request = request;
    } else if (ret_why) {
        *ret_why = why ? why : "the request is too large";
    }
    return call->open;
}

void call_again(struct call *call, uint64_t after_ms)
{
    call->state = CALL_WAITS;
    call->soonest_ms = call->latest_ms = daemon_now_ms() + after_ms;
}

void call_watch(const struct daemon *d, struct call *call, uint64_t until_ms)
{
    call_again(call, 3 + (uint64_t)d->table->vips_end / 500);
    call->latest_ms = until_ms;
}

void call_let_others(struct call *call)
{
    call->crowded = true;
    call_again(call, CROWDED_MS);
}

bool call_is_patient(const struct call *call)
{
    return daemon_now_ms() < call->begun_ms + (call->kind == API_CHANGE ? CALL_CHANGE_PATIENCE_MS : CALL_READ_PATIENCE_MS);
}

const char *call_origin(const struct daemon *d, const struct call *call)
{
    return call->from ? members_name(d, call->from) : d->name;
}

/* ----------------------------------------------------------------
 * A call's way to another node, and the answer's way back, on channels of the peers' connections. */

/* While the cluster is of format 1 its leader may be of a version that ends the connection when a longer message comes. */
#define FORWARD_MAX_1 ((size_t)1 << 20)

static bool send_to(struct daemon *d, uint64_t to, enum channel channel, uint64_t number, uint32_t uid, const void *data, size_t len)
{
    size_t head = channel == CHANNEL_FORWARD ? CALL_FORWARD_HEAD : CALL_REPLY_HEAD;
    AUTO_FREE uint8_t *bytes = peers_is_connected(d->peers, to) ? HEAP_NEW(uint8_t, CALL_FORWARD_HEAD + len) : NULL;

    if (!bytes) {
        return false;
    }
    big_endian_put(big_endian_put(bytes, number, 8), uid, 4);
    memcpy(bytes + head, data, len);
    return !peers_send(d->peers, to, channel, bytes, head + len);
}

static bool send_request(struct daemon *d, uint64_t to, uint64_t number, uint32_t uid, const struct control_request *request)
{
    AUTO_FREE void *frame = NULL;
    size_t len;

    return !control_request_encode(request, &frame, &len) &&
           send_to(d, to, CHANNEL_FORWARD, number, uid, (uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE);
}

bool call_forward(struct daemon *d, struct call *call, uint64_t to, const struct control_request *instead)
{
    uint64_t number = call->token | (call->favoured ? CALL_FAVOURED : 0);
    bool fits = d->table->format >= 2 || CALL_FORWARD_HEAD + call->len <= FORWARD_MAX_1;

    if (!(instead ? send_request(d, to, number, call->uid, instead) : fits && send_to(d, to, CHANNEL_FORWARD, number, call->uid, call->bytes, call->len))) {
        return false;
    }
    call->state = CALL_FORWARDED;
    call->leader = to;
    call->latest_ms = instead ? call->begun_ms + CALL_READ_PATIENCE_MS : call->until_ms;
    value_arena_close(&call->arena); /* while it waits for another node, the bytes are enough */
    call->request.args = NULL;
    call->open = false;
    return true;
}

uint64_t requests_leader(const struct daemon *d)
{
    uint64_t leader = core_leader(d->core);
    return leader && leader != d->self && peers_is_connected(d->peers, leader) ? leader : 0;
}

/* With number 0: no call has it, so nobody minds an answer. */
bool requests_tell(struct daemon *d, const char *op, const struct value *args, const struct value_arena *arena)
{
    struct control_request request = {.args = args};

    TEXT_COPY(request.op, op);
    return !value_failed(arena) && send_request(d, requests_leader(d), 0, 0, &request);
}

/* ---------------------------------------------------------------- the answer */

void call_send(struct daemon *d, struct call *call, const void *frame, size_t len)
{
    if (call->local) {
        control_reply(call->local, frame, len);
        call->local = NULL;
    } else if (call->guest && frame) {
        invite_answered(d, call, frame, len);
    } else if (call->from && frame) {
        (void)send_to(d, call->from, CHANNEL_FORWARD_REPLY, call->corr, 0, frame, len); /* who has lost the connection knows that */
    }
    call->state = CALL_DONE;
}

void call_finish(struct daemon *d, struct call *call, const struct control_reply *reply)
{
    AUTO_FREE void *frame = NULL;
    size_t len = 0;

    (void)!control_reply_encode(reply, &frame, &len); /* without memory there is none */
    call_send(d, call, frame, len);
}

void call_refuse(struct daemon *d, struct call *call, enum control_code code, const char *hint, const char *format, ...)
{
    char why[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    call_finish(d, call, &(struct control_reply){.code = code, .error = why, .hint = hint});
}

void call_no_quorum(struct daemon *d, struct call *call)
{
    struct control_reply reply = {.code = CONTROL_TIMEOUT,
                                  .error = "the leader did not answer in time; nothing was changed",
                                  .hint = "vipctl status and vipctl doctor show how it is",
                                  .retry = true};
    struct api_view view = requests_view(d, false);

    if (call->state != CALL_FORWARDED && call->state != CALL_PROPOSED && !(call->kind == API_DAEMON && call->index)) {
        api_no_quorum(&view, &reply);
    } else if ((call->kind == API_CHANGE || call->kind == API_DAEMON) && !call->request.dry_run) {
        api_unknown(&reply);
    }
    call_finish(d, call, &reply);
}

static void read_answer(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    api_read(view, &call->request, arena, ret);
}

void call_answer(struct daemon *d, struct call *call, bool local)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};

    if (call_read_document(d, call)) {
        return;
    }
    struct api_view view = call_view(d, call, local);
    if (!call_aside(d, call, &view, read_answer, NULL)) {
        api_read(&view, &call->request, &arena, &reply);
        call_finish(d, call, &reply);
    }
}

void call_outcome(struct daemon *d, struct call *call, const struct outcome *outcome)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = call_view(d, call, false);

    api_outcome(&view, &call->request, outcome, &arena, &reply);
    call_finish(d, call, &reply);
}

/* ---------------------------------------------------------------- by a child */

/* The reply, and behind it the command, where one was made. A write to a pipe waits until it is complete. */
static void make_answer(void *ud, int fd)
{
    const struct answering *answering = ud;
    struct value_arena arena = {.limit = CONTROL_REQUEST_ARENA_MAX};
    struct control_reply reply = {0};
    struct iovec parts[2] = {[1].iov_base = answering->daemon->command_bytes};

    answering->make(answering->daemon, answering->call, &answering->view, &arena, &reply);
    parts[1].iov_len = answering->call->command_len;
    if (!control_reply_encode(&reply, &parts[0].iov_base, &parts[0].iov_len)) {
        (void)!writev(fd, parts, 2);
    }
}

static void on_answer(void *ud, const void *frame, size_t len)
{
    struct answering *answering = ud;
    struct daemon *d = answering->daemon;
    struct call *call = answering->call;
    size_t told = len > CONTROL_FRAME_SIZE ? CONTROL_FRAME_SIZE + control_frame_len(frame) : SIZE_MAX;
    struct control_reply reply;

    answering->aside = NULL;
    if (told == len) {
        call_send(d, call, frame, len);
    } else if (answering->take) { /* a whole reply with a command behind it, or nothing */
        value_arena_close(&call->note_arena);
        call->note.changes = call->note.wait = NULL;
        bool whole = told < len && !control_reply_decode_frame(&call->note_arena, frame, told, &reply);
        answering->take(d, call, whole ? &reply : NULL, whole ? (const char *)frame + told : NULL, whole ? len - told : 0);
    } else {
        call_refuse(d, call, CONTROL_FAILED, "ask another node, or for less at a time", "the answer takes too long, or too much memory, on this node");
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
    *answering = (struct answering){.daemon = d, .call = call, .view = *view, .make = make, .take = take};
    if (aside_start(&answering->aside, &d->loop, CONTROL_REPLY_MAX + CONTROL_FRAME_SIZE, take ? &CHANGE : &OPS, answering)) {
        return false;
    }
    call->state = CALL_WORKING;
    return true;
}
