/* Requests that come with a document: it is parsed on a thread of its own, because a large one takes as long as a lease may have left.
 * The thread has the loop's priority, for both take memory from the same heap, and rests often.
 *
 * Happy path: call_read_document() copies the text out of the request and queues the work, one document after the other; once it is through the
 * call has the tree, or the message that says what is wrong with the text, and is looked after again. Failure modes: the call is over, or
 * the daemon closing, before the thread is through: the work has a life of its own, and what it made is freed. */

#include "daemon/call.h"

#include <stdio.h>
#include <stdlib.h>

#include "io/process/priority.h"

struct reading
{
    struct reading *next;
    struct daemon *daemon;
    uint64_t token; /* of the call; 0: the document is to be freed, which takes long, too */
    char *text;
    size_t len;
    char name[API_SOURCE_SIZE];
    struct document *document;
    char error[DOCUMENT_ERROR_SIZE];
};

static void on_thread(void *ud)
{
    struct reading *reading = ud;
    if (!reading->token) {
        document_free(reading->document);
        reading->document = NULL;
    } else if (document_parse_slowly(reading->name, reading->text, reading->len, priority_breathe, &reading->document, reading->error)) {
        reading->document = NULL;
    }
}

static void forget(struct reading *reading)
{
    document_free(reading->document);
    free(reading->text);
    free(reading);
}

static void on_read(void *ud);

static void read_next(struct daemon *d)
{
    if (d->readings && worker_is_free(d->reader)) {
        worker_run(d->reader, on_thread, on_read, d->readings);
    }
}

static void on_read(void *ud)
{
    struct reading *reading = ud;
    struct daemon *d = reading->daemon;
    struct call *call = call_find(d, reading->token);
    if (call && call->state == CALL_READING) {
        call->document = reading->document;
        reading->document = NULL;
        snprintf(call->document_error, sizeof call->document_error, "%s", reading->error);
        call_again(call, 0);
    }
    d->readings = reading->next;
    forget(reading);
    read_next(d);
    requests_poll(d);
}

void documents_close(struct daemon *d)
{
    worker_stop(d->reader);
    while (d->readings) {
        struct reading *reading = d->readings;
        d->readings = reading->next;
        forget(reading);
    }
}

static void queue_up(struct daemon *d, struct reading *reading)
{
    struct reading **last = &d->readings;
    while (*last) {
        last = &(*last)->next;
    }
    *last = reading;
    reading->daemon = d;
    read_next(d);
}

void call_free_document(struct daemon *d, struct document *document)
{
    struct reading *reading = document ? calloc(1, sizeof *reading) : NULL;
    if (!reading) {
        document_free(document);
        return;
    }
    reading->document = document;
    queue_up(d, reading);
}

/* Each user has one document at a time in work, so that nobody waits for all that another one asks. */
static bool has_another(const struct daemon *d, const struct call *call)
{
    for (const struct call *other = d->requests->calls; other; other = other->next) {
        bool waits = other->state == CALL_READY || other->state == CALL_CONFIRMING;
        if (other != call && other->uid == call->uid && (other->state == CALL_READING || (waits && other->document))) {
            return true;
        }
    }
    return false;
}

bool call_read_document(struct daemon *d, struct call *call)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct api_view view = requests_view(d, false);
    if (!api_has_document(call->request.op) || call->document || call->document_error[0]) {
        return false;
    }
    if (has_another(d, call)) {
        call_let_others(call);
        return true;
    }
    struct reading *reading = calloc(1, sizeof *reading);
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    if (!reading) {
        api_refuse(&arena, &reply, CONTROL_FAILED, NULL, "out of memory");
        call_finish(d, call, &reply);
    } else if (api_document_text(&view, &call->request, &arena, &reading->text, &reading->len, reading->name, &reply)) {
        free(reading);
        if (call->kind == API_CHANGE) {
            call_no_change(d, call, &reply);
        } else {
            call_finish(d, call, &reply);
        }
    } else {
        reading->token = call->token;
        call->state = CALL_READING;
        queue_up(d, reading);
    }
    value_arena_close(&arena);
    return true;
}

void call_answer_alone(struct daemon *d, struct call *call)
{
    if (!call_read_document(d, call)) {
        call_answer(d, call, true);
    }
}
