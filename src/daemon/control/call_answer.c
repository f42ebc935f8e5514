/* The answers to calls that change nothing, and the children that make the long ones. */

#include "daemon/control/call_answer.h"

#include <stdlib.h>
#include <sys/uio.h>

#include "io/process/forked_job.h"

struct call_answerer
{
    const struct context *context;
    struct document_parser *parser;
    struct answering /* an answer that takes longer than a lease may have left: a child makes it (io/process/forked_job.h) */
    {
        struct call *call;
        struct api_view view;
        const struct call_child_ops *ops;
        void *ud;
        void *payload;
        struct forked_job *aside; /* NULL: none is being made */
    } answering[2]; /* for readers and for administrators */
    void *payload_buffer;
};

struct call_answerer *call_answerer_new(const struct context *context, struct document_parser *parser, void *payload_buffer)
{
    struct call_answerer *answerer = daemon_alloc(sizeof *answerer);

    answerer->context = context;
    answerer->parser = parser;
    answerer->payload_buffer = payload_buffer;
    return answerer;
}

void call_answerer_free(struct call_answerer *answerer)
{
    free(answerer);
}

void call_answerer_close(struct call_answerer *answerer)
{
    FOR_ALL(answering, answerer->answering) {
        forked_job_abandon(answering->aside);
    }
}

static void read_answer(void *ud, struct call *call, const struct api_view *view, struct value_arena *arena, void *payload, struct control_reply *ret)
{
    api_read(view, &call->request, arena, ret);
}

void call_answer(struct call_answerer *answerer, struct call *call, bool local)
{
    static const struct call_child_ops READ = {.make = read_answer};
    CALL_ARENA(arena);
    struct control_reply reply = {0};

    if (call_read_document(answerer->parser, call)) {
        return;
    }
    struct api_view view = call_view(call, local);
    if (!call_fork(answerer, call, &view, &READ, NULL)) {
        api_read(&view, &call->request, &arena, &reply);
        call_finish(call, &reply);
    }
}

/* ---------------------------------------------------------------- by a child */

/* The reply, and behind it the command, where one was made. A write to a pipe waits until it is complete. */
static void make_answer(void *ud, int fd)
{
    const struct answering *answering = ud;
    struct value_arena arena = {.limit = CONTROL_REQUEST_ARENA_MAX};
    struct control_reply reply = {0};
    struct iovec parts[2] = {[1].iov_base = answering->payload};

    answering->ops->make(answering->ud, answering->call, &answering->view, &arena, answering->payload, &reply);
    parts[1].iov_len = answering->call->command_len;
    if (!control_reply_encode(&reply, &parts[0].iov_base, &parts[0].iov_len)) {
        (void)!writev(fd, parts, 2);
    }
}

static void on_answer(void *ud, const void *frame, size_t len)
{
    struct answering *answering = ud;
    struct call *call = answering->call;
    size_t told = len > CONTROL_FRAME_SIZE ? CONTROL_FRAME_SIZE + control_frame_len(frame) : SIZE_MAX;
    struct control_reply reply;

    answering->aside = NULL;
    if (told == len) {
        call_send(call, frame, len);
    } else if (answering->ops->receive) { /* a whole reply with a command behind it, or nothing */
        value_arena_close(&call->note_arena);
        call->note.changes = call->note.wait = NULL;
        bool whole = told < len && !control_reply_decode_frame(&call->note_arena, frame, told, &reply);
        if (whole) {
            answering->ops->receive(answering->ud, call, &reply, (const char *)frame + told, len - told);
        } else {
            answering->ops->receive(answering->ud, call, NULL, NULL, 0);
        }
    } else {
        call_refuse(call, ERROR_TOO_LARGE, "try another node, or request less data at a time", "the reply needs too much time or memory on this node");
    }
    calls_wake(call->calls);
}

bool call_fork(struct call_answerer *answerer, struct call *call, const struct api_view *view, const struct call_child_ops *ops, void *ud)
{
    static const struct forked_job_ops OPS = {.work = make_answer, .done = on_answer};
    static const struct forked_job_ops CHANGE = {.work = make_answer, .done = on_answer, .hurried = true};
    struct answering *answering = &answerer->answering[call->favoured];

    if (!api_has_document(call->request.op) && call->kind != API_NODE && call->kind != API_CHANGE) {
        return false;
    }
    if (answering->aside) {
        call_let_others(call);
        return true;
    }
    *answering = (struct answering){.call = call, .view = *view, .ops = ops, .ud = ud, .payload = answerer->payload_buffer};
    if (forked_job_start(&answering->aside, answerer->context->loop, CONTROL_REPLY_MAX + CONTROL_FRAME_SIZE, ops->receive ? &CHANGE : &OPS, answering)) {
        return false;
    }
    call->state = CALL_WORKING;
    return true;
}
