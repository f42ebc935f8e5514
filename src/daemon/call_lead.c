/* The leader's part of a call: a change becomes a command, is proposed, and is answered when its entry has been applied. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/call.h"
#include "wire/command.h"

/* ----------------------------------------------------------------
 * Answers that change nothing: lists, refusals, what is so already. They rest on this node's table, which is an old one when
 * somebody else leads by now, as after this node stood still.
 *
 * Happy path: on the leader a call is put off until a majority of the voters has confirmed that it leads, asked after the call came
 * (io/raft/consensus_read.c); all calls that wait in one turn of the loop share one question. A node that answers of itself, for those
 * who follow its events, asks the leader how far it has to have applied the log. Failure modes: no majority answers, or the
 * leadership goes: the call looks for the new leader, and in the end says that it is this node's own view (`local`). */

bool call_confirm(struct daemon *d, struct call *call)
{
    if (call->confirmed) {
        return true;
    }
    (void)d;
    call->state = CALL_CONFIRMING;
    call->round = 0; /* begun with all others of this turn */
    return false;
}

void call_no_change(struct daemon *d, struct call *call, const struct control_reply *reply)
{
    if (call_confirm(d, call)) {
        call_finish(d, call, reply);
    }
}

static bool wants_round(const struct requests *r)
{
    for (const struct call *call = r->calls; call; call = call->next) {
        if (call->state == CALL_CONFIRMING && !call->round) {
            return true;
        }
    }
    return false;
}

bool call_begin_rounds(struct daemon *d)
{
    uint64_t round = 0, index = 0;
    if (!d->consensus || !wants_round(d->requests)) {
        return false;
    }
    int rv = consensus_read(d->consensus, daemon_now_ms(), &round, &index);
    for (struct call *call = d->requests->calls; call; call = call->next) {
        if (call->state != CALL_CONFIRMING || call->round) {
            continue;
        }
        if (rv) {
            call_again(call, CALL_RETRY_MS); /* it leads no more, or not yet */
        } else {
            call->round = round;
            call->index = index;
        }
    }
    return !rv && d->requests->confirmed >= round; /* it is the only voter */
}

void call_look_at_round(struct daemon *d, struct call *call)
{
    if (call->round && call->round <= d->requests->confirmed && d->table->applied >= call->index) {
        call->confirmed = true;
        call->index = 0;
        call_again(call, 0);
    }
}

/* ---------------------------------------------------------------- how far the leader is */

bool call_ask_index(struct daemon *d, struct call *call)
{
    struct control_request question = {.op = "leader", .timeout_ms = CALL_READ_PATIENCE_MS};
    void *frame;
    size_t len;
    if (control_request_encode(&question, &frame, &len)) {
        return false;
    }
    bool sent = call_forward_bytes(d, call, core_leader(d->core), (uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE);
    free(frame);
    return sent;
}

void call_take_index(struct call *call, const void *frame, size_t len)
{
    struct value_arena arena;
    struct control_reply reply;
    value_arena_init(&arena, 1 << 16);
    if (len > CONTROL_FRAME_SIZE &&
        !control_reply_decode(&arena, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, &reply) &&
        reply.code == CONTROL_DONE && !reply.local) {
        call->confirmed = true;
        call->needed = reply.index;
    }
    value_arena_close(&arena);
    call_again(call, call->confirmed ? 0 : CALL_RETRY_MS);
}

/* ---------------------------------------------------------------- changes */

/* What api_command() says, with new notes for the answer. */
static int command_of(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct command *ret,
                      struct control_reply *ret_reply)
{
    char who[WHO_SIZE];
    value_arena_close(&call->note_arena);
    value_arena_init(&call->note_arena, CONTROL_REQUEST_ARENA_MAX);
    call->note.changes = call->note.wait = NULL;
    call->note.effects = (struct api_effects){0};
    const char *node = call->from ? members_name(d, call->from) : d->config->node;
    int len = call->uid == CALL_GUEST ? snprintf(who, sizeof who, "invitation on %.15s", node)
                                      : snprintf(who, sizeof who, "uid %u on %.15s", call->uid, node);
    who[len < WHO_SIZE ? len : WHO_SIZE - 1] = '\0';
    return api_command(view, &call->request, who, arena, ret, ret_reply);
}

/* A document that is only tried. */
static void try_change(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    struct command command;
    if (command_of(d, call, view, arena, &command, ret) == 0) {
        command.at_ms = view->wall_ms;
        command.format = d->table->format;
        call->note.effects = api_trial(view, &command, &call->note_arena, &call->trial);
        api_outcome(view, &call->request, &call->trial, arena, ret);
    }
}

/* As the log gets it. *ret_answer is the caller's to free, once the command is of no more use. */
static void complete(const struct daemon *d, const struct call *call, const struct api_view *view, struct command *command, void **ret_answer)
{
    size_t len;
    command->at_ms = view->wall_ms;
    command->request = call->request.id;
    api_pack_note(&call->note, ret_answer, &command->answer_size);
    command->answer = *ret_answer;
    command->format = d->table->format;
    if (command_encode(command, NULL, 0, &len) == -EMSGSIZE) {
        command->answer_size = 0; /* who asks again is told no more than what became of it */
    }
}

static void request(struct daemon *d, struct call *call, const struct command *command)
{
    struct event event = {.type = EV_REQUEST};
    event.request.token = call->token;
    event.request.command = command;
    event.request.force = call->request.force;
    event.request.dry_run = call->request.dry_run;
    call_again(call, CALL_RETRY_MS); /* unless the step below says otherwise */
    daemon_event(d, &event);
}

/* ---------------------------------------------------------------- large documents */

#define LARGE_BYTES 65536 /* of a request: some 700 VIPs, a few milliseconds */
#define MANY_VIPS 1000    /* in the table: all of them are compared, and written to be kept */
#define FIRST_RESULTS_MS 1000 /* by then it is known whether anybody answers a node that has just come */
#define JUDGED_ASIDE_MAX 3 /* times; where the configuration changes all the while, it is judged by the loop in the end */

static bool is_large(const struct daemon *d, const struct call *call)
{
    return api_has_document(call->request.op) && (call->len > LARGE_BYTES || d->table->vips_end > MANY_VIPS);
}

/* By a child: the refusal, or the command with what the answer will have. */
static void judge(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    struct command command;
    void *answer = NULL;
    if (command_of(d, call, view, arena, &command, ret)) {
        return;
    }
    complete(d, call, view, &command, &answer);
    if (command_encode(&command, d->command_bytes, COMMAND_BYTES_MAX, &call->command_len)) {
        api_refuse(arena, ret, CONTROL_FAILED, NULL, "the change could not be written");
        return;
    }
    struct value *result = value_map(arena);
    value_put(arena, result, "changes", call->note.changes);
    value_put(arena, result, "wait", call->note.wait);
    *ret = (struct control_reply){.result = result};
}

static void take_judged(struct daemon *d, struct call *call, const struct control_reply *told, const void *bytes, size_t len)
{
    struct command command; /* no entry is applied before it is written, so the memory for that is free */
    if (!told || fsm_decode(d, bytes, len, &command)) {
        call->judged_aside = JUDGED_ASIDE_MAX; /* the loop finds out what is wrong */
        call_again(call, 0);
    } else {
        call->judged_aside++;
        call->note.changes = (struct value *)value_get(told->result, "changes");
        call->note.wait = (struct value *)value_get(told->result, "wait");
        request(d, call, &command); /* it names what it was judged on: if that has changed, it is judged again */
    }
}

static void change(struct daemon *d, struct call *call)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct command command;
    void *answer = NULL;
    if (call_read_document(d, call)) {
        return;
    }
    bool aside = call->request.dry_run ? api_has_document(call->request.op) : is_large(d, call) && call->judged_aside < JUDGED_ASIDE_MAX;
    if (aside && !call_confirm(d, call)) {
        return;
    }
    struct api_view view = call_view(d, call, false);
    bool tried = call->request.dry_run;
    if (aside && call_aside(d, call, &view, tried ? try_change : judge, tried ? NULL : take_judged)) {
        fsm_expect(d, tried ? 0 : call->len); /* the pages of a process that forks are shared: not before that */
        return;
    }
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    uint64_t now = daemon_now_ms(), patient = call->begun_ms + CALL_CHANGE_PATIENCE_MS;
    if (command_of(d, call, &view, &arena, &command, &reply)) {
        call->stalled = reply.retry && !tried && now < patient;
        if (call->stalled) {
            call_again(call, patient - now);
        } else {
            call_no_change(d, call, &reply);
        }
    } else {
        complete(d, call, &view, &command, &answer);
        if (tried) {
            /* The table has a say in a change, too, and has it when the entry is applied. */
            call->note.effects = api_trial(&view, &command, &call->note_arena, &call->trial);
        }
        /* The moves that are told are those that the leader would make, so they wait for what it would wait for. */
        uint64_t known = call->begun_ms + FIRST_RESULTS_MS;
        call->stalled = call->note.effects.moves && view.scratch->plan.awaits && now < known;
        if (call->stalled) {
            call_again(call, known - now);
        } else {
            request(d, call, &command);
        }
        free(answer);
    }
    value_arena_close(&arena);
}

/* Done when this node leads no more; `index` notes that it was asked. */
static void transfer(struct daemon *d, struct call *call)
{
    struct value_arena arena;
    struct control_reply reply = {0};
    struct api_view view = requests_view(d, false);
    uint64_t to = 0;
    if (call->index) {
        call_again(call, CALL_RETRY_MS);
        return;
    }
    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    if (api_transfer(&view, &call->request, &arena, &to, &reply)) {
        call_finish(d, call, &reply);
    } else if (call->request.dry_run) {
        struct outcome nothing = {.code = OUTCOME_DONE};
        call_outcome(d, call, &nothing);
    } else {
        int rv = consensus_transfer(d->consensus, to, daemon_now_ms());
        if (rv < 0) {
            daemon_fatal(d, "transfer");
        } else if (rv) {
            call_again(call, CALL_RETRY_MS); /* not a leader any more, or not ready: asked again until the time is up */
        } else {
            call->index = 1;
            call_again(call, CALL_RETRY_MS);
        }
    }
    value_arena_close(&arena);
}

#define SURVEY_BUDGET_MS 2u     /* of one turn of the loop; planning once may take longer */
#define SURVEY_PATIENCE_MS 1500u /* then the answer says that it is not known: all changes too fast just now */

/* Goes on with the survey that the call shows; false: it shows none, or this node is through with it. */
static bool survey(struct daemon *d, const struct call *call)
{
    struct api_view view = requests_view(d, false);
    time_ns until = view.now + SURVEY_BUDGET_MS * MS;
    if (!api_has_survey(call->request.op) || daemon_now_ms() >= call->begun_ms + SURVEY_PATIENCE_MS) {
        return false;
    }
    while (!api_survey_step(&view, &d->requests->survey)) {
        if (daemon_now() >= until) {
            return true;
        }
    }
    return false;
}

void call_lead(struct daemon *d, struct call *call)
{
    switch (call->kind) {
    case API_WAIT:
        call->state = CALL_WAITING;
        if (!call->wait_until_ms) { /* sooner than the node that passed it on gives up: the reason is here */
            uint32_t wait_ms = api_wait_ms(&call->request);
            call->wait_until_ms = daemon_now_ms() + (call->local ? wait_ms : wait_ms - wait_ms / 4);
        }
        call->retry_at_ms = 0;
        break;
    case API_CHANGE:
        change(d, call);
        break;
    case API_DAEMON:
        transfer(d, call);
        break;
    case API_UNKNOWN:
    case API_READ:
    case API_OWN:
    case API_NODE:
    case API_EVENTS:
    case API_HOLDER:
    case API_REPORT:
    default:
        if (survey(d, call)) {
            call_again(call, CALL_RETRY_MS / 2);
            break;
        }
        if (call_confirm(d, call) && !call_read_document(d, call)) {
            call_answer(d, call, false);
        }
    }
}
