/* A call from its arrival to its answer. */

#include "daemon/control/call.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/cluster/forward.h"

/* ----------------------------------------------------------------
 * The calls that there are, and their requests: decoded while somebody needs their words. */

#define CALLS_MAX 512      /* of administrators, and as many of read-only users */
#define CALLS_RESERVED 128 /* further ones, for this node's own clients and for joining hosts */
#define CROWDED_MS 50
#define READERS_BACKLOG_MAX_BYTES (256u << 10) /* With more unsent bytes for a node, read-only users add none. */
#define SMALL_BYTES (16u << 10)           /* a request that is read whatever others take */
#define OPEN_BYTES_MAX ((size_t)48 << 20) /* of the trees of one user's requests together, before another large one is read */

struct calls
{
    const struct context *context;
    const struct members *members;
    struct view_source *view;
    const struct calls_ops *ops;
    void *ud;
    struct call *newest;
    unsigned n[2]; /* the numbers of calls, indexed by call.favoured */
    uint64_t tokens;
};

struct calls *calls_new(const struct context *context, const struct members *members, struct view_source *view, const struct calls_ops *ops, void *ud)
{
    struct calls *calls = daemon_alloc(sizeof *calls);

    calls->context = context;
    calls->members = members;
    calls->view = view;
    calls->ops = ops;
    calls->ud = ud;
    return calls;
}

void calls_free(struct calls *calls)
{
    free(calls);
}

struct call *calls_first(const struct calls *calls)
{
    return calls->newest;
}

void calls_wake(struct calls *calls)
{
    calls->ops->wake(calls->ud);
}

void calls_free_done(struct calls *calls, void (*release)(void *ud, struct call *call), void *ud)
{
    struct call **at = &calls->newest;

    while (*at) {
        struct call *call = *at;
        if (call->state != CALL_DONE) {
            at = &call->next;
            continue;
        }
        *at = call->next;
        calls->n[call->favoured]--;
        value_arena_close(&call->arena);
        value_arena_close(&call->note_arena);
        release(ud, call);
        free(call->bytes);
        free(call);
    }
}

struct call *call_find(struct calls *calls, uint64_t token)
{
    FOR_CALLS(call, calls) {
        if (call->token == token) {
            return call;
        }
    }
    return NULL;
}

struct call *call_new(struct calls *calls, bool favoured, bool is_forwarded, const void *bytes, size_t len)
{
    if (calls->n[favoured] >= CALLS_MAX + (is_forwarded ? 0 : CALLS_RESERVED)) {
        return NULL;
    }
    struct call *call = calloc(1, sizeof *call);
    if (!call) {
        return NULL;
    }
    call->bytes = malloc(len + 1);
    if (!call->bytes) {
        free(call);
        return NULL;
    }
    call->calls = calls;
    call->favoured = favoured;
    memcpy(call->bytes, bytes, len);
    call->len = len;
    call->arena.limit = call->note_arena.limit = CONTROL_REQUEST_ARENA_MAX;
    return call;
}

void call_enlist(struct call *call)
{
    struct calls *calls = call->calls;

    call->token = ++calls->tokens;
    call->begun_ms = daemon_now_ms();
    call->until_ms = call->begun_ms + CALL_TIMEOUT_MS;
    call->next = calls->newest;
    calls->newest = call;
    calls->n[call->favoured]++;
}

bool call_open(struct call *call, const char **ret_why)
{
    struct control_request request;
    const char *why = NULL;
    size_t taken = 0;

    if (call->open) {
        return true;
    }
    FOR_CALLS(other, call->calls) {
        taken += call_has_same_user(other, call) ? other->arena.used + other->note_arena.used : 0;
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

void call_watch(struct call *call, uint64_t until_ms)
{
    call_again(call, 3 + (uint64_t)call->calls->context->table->vips_end / 500);
    call->latest_ms = until_ms;
}

void call_let_others(struct call *call)
{
    call->crowded = true;
    call_again(call, CROWDED_MS);
}

/* An answer that changes nothing rests on this node's table, which is an old one if another node leads by now. So the call waits until a majority
 * of the voters has confirmed this leader (io/raft/consensus_read.c). All calls of one iteration of the loop share one such read round. */
bool call_confirm(struct call *call)
{
    if (call->confirmed) {
        return true;
    }
    call->state = CALL_CONFIRMING;
    call->round = 0;
    if (call->kind == API_WAIT) {
        call->latest_ms = call->until_ms;
    } else {
        call->latest_ms = daemon_now_ms() + (call->kind == API_CHANGE ? CALL_CHANGE_PATIENCE_MS : CALL_READ_PATIENCE_MS);
    }
    return false;
}

bool call_is_patient(const struct call *call)
{
    return daemon_now_ms() < call->begun_ms + (call->kind == API_CHANGE ? CALL_CHANGE_PATIENCE_MS : CALL_READ_PATIENCE_MS);
}

const char *call_origin(const struct call *call)
{
    return call->from ? context_node_name(call->calls->context, call->from) : call->calls->context->name;
}

struct api_view call_view(struct call *call, bool local)
{
    struct api_view view;

    if (api_has_survey(call->request.op) || call_is(call, "metrics")) {
        view = view_make_with_diagnostics(call->calls->view, local);
    } else {
        view = view_make(call->calls->view, local);
    }
    if (local && call->kind == API_READ) {
        view_use_stored_state(call->calls->view, &view);
    }
    call->note.document = call->document;
    call->note.error = call->document_error[0] ? call->document_error : NULL;
    call->note.arena = &call->note_arena;
    view.note = &call->note;
    view.admin = call->favoured && !call->request.dry_run;
    view.asked = call_origin(call);
    return view;
}

/* ----------------------------------------------------------------
 * A call's way to another node, and the answer's way back, on channels of the peers' connections. */

bool call_wait_for_connection(struct call *call, uint64_t node)
{
    const struct peers *peers = members_peers(call->calls->members);
    struct peer_info peer;

    if (call->favoured || !peers || peers_info(peers, node, &peer) != 0 || peer.queued <= READERS_BACKLOG_MAX_BYTES) {
        return false;
    }
    call_let_others(call);
    return true;
}

bool call_forward(struct call *call, uint64_t to, const struct control_request *instead)
{
    uint64_t number = call->token | (call->favoured ? CALL_FAVOURED : 0);
    bool is_sent = false;

    if (!instead && call_wait_for_connection(call, to)) {
        return true;
    }
    if (instead) {
        is_sent = forward_send_request(call->calls->members, to, number, call->uid, instead);
    } else {
        is_sent = forward_send_encoded_request(call->calls->members, to, number, call->uid, call->bytes, call->len);
    }
    if (!is_sent) {
        return false;
    }
    call->state = CALL_FORWARDED;
    call->leader = to;
    call->latest_ms = instead ? call->begun_ms + CALL_READ_PATIENCE_MS : call->until_ms;
    value_arena_close(&call->arena); /* while it waits for another node, the bytes are enough */
    call->request.args = NULL;
    call->request.sudo_user = NULL;
    call->open = false;
    return true;
}

bool call_forward_to_leader(struct call *call, const struct control_request *instead)
{
    return call_forward(call, forward_get_connected_leader(call->calls->context, call->calls->members), instead);
}

/* ---------------------------------------------------------------- the answer */

void call_send(struct call *call, const void *frame, size_t len)
{
    if (call->local) {
        control_reply(call->local, frame, len);
        call->local = NULL;
    } else if (call->guest && frame) {
        call->calls->ops->guest_answered(call->calls->ud, call, frame, len);
    } else if (call->from && frame) {
        (void)forward_send_reply(call->calls->members, call->from, call->corr, frame, len); /* who has lost the connection knows that */
    }
    call->state = CALL_DONE;
}

void call_finish(struct call *call, const struct control_reply *reply)
{
    AUTO_FREE void *frame = NULL;
    size_t len = 0;

    (void)!control_reply_encode(reply, &frame, &len); /* without memory there is none */
    call_send(call, frame, len);
}

void call_refuse(struct call *call, enum error_cause cause, const char *hint, const char *format, ...)
{
    char why[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    const struct control_reply reply = control_make_error(cause, why, hint);
    call_finish(call, &reply);
}

void call_no_quorum(struct call *call)
{
    struct control_reply reply = {.code = CONTROL_TIMEOUT,
                                  .cause = error_cause_get_word(ERROR_TIMEOUT),
                                  .error = "the leader did not answer in time; nothing was changed",
                                  .hint = "vipctl status and vipctl doctor show the state of the cluster",
                                  .retry = true};
    struct api_view view = view_make(call->calls->view, false);
    CALL_ARENA(arena);

    if (call->state != CALL_FORWARDED && call->state != CALL_PROPOSED && !(call->kind == API_DAEMON && call->index)) {
        api_no_quorum(&view, &reply);
        view_use_stored_state(call->calls->view, &view);
        api_name_missing_nodes(&view, &arena, &reply);
    } else if ((call->kind == API_CHANGE || call->kind == API_DAEMON) && !call->request.dry_run) {
        api_unknown(&reply);
    }
    call_finish(call, &reply);
}

void call_outcome(struct call *call, const struct outcome *outcome)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = call_view(call, false);

    api_outcome(&view, &call->request, outcome, &arena, &reply);
    call_finish(call, &reply);
}
