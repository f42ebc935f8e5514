/* Requests that come with a document: it is parsed on a thread of its own, because a large one takes as long as a lease may have left.
 * The thread has the loop's priority, for both take memory from the same heap, and rests often. Administrators and read-only users have a
 * thread each.
 *
 * Happy path: call_read_document() copies the text out of the request and queues the work, one document after the other; once it is through the
 * call has the tree, or the message that says what is wrong with the text, and is dispatched again. Failure modes: the daemon closes before the thread is
 * through: the parsing is cancelled, and what it made is freed. */

#include "daemon/control/call_document.h"

#include <stdlib.h>

#include "io/process/priority.h"

#define LISTINGS_WAIT_MS 200u /* A slow disk delays a document for no longer than this. */

struct document_parser
{
    const struct context *context;
    struct calls *calls;
    struct view_source *view;
    _Atomic bool is_closing; /* The threads read only this field. */
};

struct document_parser *document_parser_new(const struct context *context, struct calls *calls, struct view_source *view)
{
    struct document_parser *parser = daemon_alloc(sizeof *parser);

    parser->context = context;
    parser->calls = calls;
    parser->view = view;
    return parser;
}

void document_parser_free(struct document_parser *parser)
{
    free(parser);
}

void document_parser_close(struct document_parser *parser)
{
    struct worker *const workers[] = {parser->context->workers[WORKER_DOCUMENTS], parser->context->workers[WORKER_PREVIEWS]};

    parser->is_closing = true;
    FOR_ALL(worker, workers) {
        if (*worker) {
            (void)worker_await(*worker, -1); /* Without a time limit it cannot fail. */
        }
    }
}

struct reading
{
    struct job job;
    struct document_parser *parser;
    uint64_t token; /* of the call; 0: the document is to be freed, which takes long, too */
    char *text;
    size_t len;
    char name[API_SOURCE_SIZE];
    struct document *document;
    char error[DOCUMENT_ERROR_SIZE];
};

static bool rest_and_check_is_open(void *ud)
{
    const struct document_parser *parser = ud;

    priority_breathe();
    return !parser->is_closing;
}

static void on_thread(void *ud)
{
    struct reading *reading = ud;

    document_free(reading->document);
    if (!reading->token ||
        document_parse_slowly(reading->name, reading->text, reading->len, rest_and_check_is_open, reading->parser, &reading->document, reading->error)) {
        reading->document = NULL;
    }
}

static void on_read(void *ud)
{
    AUTO_FREE struct reading *reading = ud;
    struct call *call = call_find(reading->parser->calls, reading->token);

    if (call) {
        call->document = reading->document;
        TEXT_COPY(call->document_error, reading->error);
        call_again(call, 0);
        calls_wake(reading->parser->calls);
    } else {
        document_free(reading->document);
    }
    free(reading->text);
}

/* False: there is no memory. */
static bool queue_up(struct document_parser *parser, const struct call *call, struct reading what)
{
    struct reading *reading = HEAP_NEW(struct reading, 1);

    if (reading) {
        *reading = what;
        reading->parser = parser;
        reading->job = (struct job){.work = on_thread, .data = reading, .done = on_read, .ud = reading};
        worker_queue(parser->context->workers[call->favoured ? WORKER_DOCUMENTS : WORKER_PREVIEWS], &reading->job);
    }
    return reading != NULL;
}

void call_free_document(struct document_parser *parser, struct call *call)
{
    if (call->document && !queue_up(parser, call, (struct reading){.document = call->document})) {
        document_free(call->document);
    }
    call->document = NULL;
}

bool call_read_document(struct document_parser *parser, struct call *call)
{
    if (!api_has_document(call->request.op) || call->document_error[0]) {
        return false;
    }
    /* The review must see the programs that were installed just before the request. */
    bool awaits_listings = !view_refresh_listings(parser->view, call->begun_ms) && daemon_now_ms() < call->begun_ms + LISTINGS_WAIT_MS;
    if (call->document) {
        if (awaits_listings) {
            call_again(call, CALL_AGAIN_MS);
        }
        return awaits_listings;
    }
    FOR_CALLS(other, parser->calls) { /* each user has one document at a time in work, so that nobody waits for all that another one asks */
        if (call_has_same_user(other, call) && (other->state == CALL_WORKING || (other->state <= CALL_CONFIRMING && other->document))) {
            call_let_others(call);
            return true;
        }
    }
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = view_make(parser->view, false);
    struct reading reading = {.token = call->token};
    if (api_document_text(&view, &call->request, &arena, &reading.text, &reading.len, reading.name, &reply)) {
        if (call->kind != API_CHANGE || call_confirm(call)) {
            call_finish(call, &reply);
        }
    } else if (queue_up(parser, call, reading)) {
        call->state = CALL_WORKING;
    } else {
        free(reading.text);
        call_refuse(call, ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    }
    return true;
}
