/* The leader's part of a call: a change becomes a command, is proposed, and is answered when its entry has been applied. */

#include "daemon/control/call.h"

/* ----------------------------------------------------------------
 * Answers that change nothing: lists, refusals, what is so already. They rest on this node's table, which is an old one when
 * somebody else leads by now, as after this node stood still.
 *
 * Happy path: on the leader a call is put off until a majority of the voters has confirmed that it leads, asked after the call came
 * (io/raft/consensus_read.c); all calls that wait in one turn of the loop share one question. Failure modes: no majority answers, or the
 * leadership goes: the call looks for the new leader, and in the end says that it is this node's own view (`local`). */

bool call_confirm(struct call *call)
{
    if (!call->confirmed) {
        call->state = CALL_CONFIRMING;
        call->round = 0; /* begun with all others of this turn */
        call->latest_ms = call->kind == API_WAIT ? call->until_ms : daemon_now_ms() + (call->kind == API_CHANGE ? CALL_CHANGE_PATIENCE_MS : CALL_READ_PATIENCE_MS);
    }
    return call->confirmed;
}

bool call_begin_rounds(struct daemon *d)
{
    uint64_t round = 0, index = 0;
    bool asked = false, refused = false;

    FOR_CALLS(call, d) {
        if (call->state != CALL_CONFIRMING || call->round) {
            continue;
        }
        refused = asked ? refused : !d->consensus || consensus_read(d->consensus, daemon_now_ms(), &round, &index);
        asked = true;
        call->round = round;
        call->index = index;
        if (refused) {
            call_again(call, CALL_AGAIN_MS); /* it leads no more, or not yet */
        }
    }
    return asked && !refused && d->requests->confirmed >= round; /* it is the only voter */
}

/* ---------------------------------------------------------------- changes */

/* What api_command() says, with new notes for the answer. */
static int command_of(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct command *ret,
                      struct control_reply *ret_reply)
{
    char who[WHO_SIZE], user[16] = "invitation";

    value_arena_close(&call->note_arena);
    call->note.changes = call->note.wait = NULL;
    call->note.effects = (struct api_effects){0};
    if (call->uid != CALL_GUEST) {
        TEXT_PRINT(user, "uid %u", call->uid);
    }
    struct buffer text = buffer_of(who, sizeof who);
    buffer_print(&text, "%s on %.15s", user, call_origin(d, call));
    int rv = api_command(view, &call->request, who, arena, ret, ret_reply);
    ret->at_ms = view->wall_ms;
    ret->format = d->table->format;
    return rv;
}

/* A document that is only tried. */
static void try_change(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    struct command command;

    if (command_of(d, call, view, arena, &command, ret) == 0) {
        call->note.effects = api_trial(view, &command, &call->note_arena, &call->trial);
        api_outcome(view, &call->request, &call->trial, arena, ret);
    }
}

/* As the log gets it. *ret_answer is the caller's to free, once the command is of no more use. */
static void complete(const struct call *call, struct command *command, void **ret_answer)
{
    size_t len;

    command->request = call->request.id;
    api_pack_note(&call->note, ret_answer, &command->answer_size);
    command->answer = *ret_answer;
    if (command_encode(command, NULL, 0, &len) == -EMSGSIZE) {
        command->answer_size = 0; /* who asks again is told no more than what became of it */
    }
}

static void request(struct daemon *d, struct call *call, const struct command *command)
{
    call_again(call, CALL_AGAIN_MS); /* unless the step below says otherwise */
    TELL_CORE(d, EV_REQUEST,
                                    .request = {.token = call->token, .command = command, .force = call->request.force, .dry_run = call->request.dry_run});
}

/* ---------------------------------------------------------------- large documents */

#define LARGE_BYTES 65536 /* of a request: some 700 VIPs, a few milliseconds */
#define MANY_VIPS 1000    /* in the table: all of them are compared, and written to be kept */
#define FIRST_RESULTS_MS 1000 /* by then it is known whether anybody answers a node that has just come */
#define JUDGED_ASIDE_MAX 3 /* times; where the configuration changes all the while, it is judged by the loop in the end */

/* By a child: the refusal, or the command with what the answer will have. */
static void judge(struct daemon *d, struct call *call, const struct api_view *view, struct value_arena *arena, struct control_reply *ret)
{
    struct command command;
    void *answer = NULL;
    if (command_of(d, call, view, arena, &command, ret)) {
        return;
    }
    complete(call, &command, &answer);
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
    CALL_ARENA(arena);
    AUTO_FREE void *answer = NULL;
    struct control_reply reply = {0};
    struct command command;
    bool tried = call->request.dry_run, is_large = call->len > LARGE_BYTES || d->table->vips_end > MANY_VIPS;
    bool aside = api_has_document(call->request.op) && (tried || (is_large && call->judged_aside < JUDGED_ASIDE_MAX));

    if (call_read_document(d, call) || (aside && !call_confirm(call))) {
        return;
    }
    struct api_view view = call_view(d, call, false);
    if (aside && call_aside(d, call, &view, tried ? try_change : judge, tried ? NULL : take_judged)) {
        fsm_expect(d, tried ? 0 : call->len); /* the pages of a process that forks are shared: not before that */
        return;
    }
    if (command_of(d, call, &view, &arena, &command, &reply)) {
        if (reply.retry && !tried && call_is_patient(call)) { /* it may be possible in a moment */
            call_watch(d, call, call->begun_ms + CALL_CHANGE_PATIENCE_MS);
        } else if (call_confirm(call)) {
            call_finish(d, call, &reply);
        }
        return;
    }
    complete(call, &command, &answer);
    if (tried) { /* the table has a say in a change, too, and has it when the entry is applied */
        call->note.effects = api_trial(&view, &command, &call->note_arena, &call->trial);
    }
    /* The moves that are told are those that the leader would make, so they wait for what it would wait for. */
    if (call->note.effects.moves && view.scratch->plan.awaits && daemon_now_ms() < call->begun_ms + FIRST_RESULTS_MS) {
        call_watch(d, call, call->begun_ms + FIRST_RESULTS_MS);
    } else {
        request(d, call, &command);
    }
}

/* Done when this node leads no more; `index` notes that it was asked. An attempt stops changes for an election timeout: they get as long before the next. */
static void transfer(struct daemon *d, struct call *call)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = requests_view(d, false);
    uint64_t to = 0;

    if (api_transfer(&view, &call->request, &arena, &to, &reply)) {
        call_finish(d, call, &reply);
    } else if (call->request.dry_run) {
        call_outcome(d, call, &(struct outcome){.code = OUTCOME_DONE});
    } else {
        int rv = consensus_transfer(d->consensus, to, daemon_now_ms()); /* above 0: not a leader any more, or not ready */
        call->index |= rv == 0;
        call_again(call, rv ? CALL_AGAIN_MS : 2 * d->replica.timing.election_ms);
        raft_check(d, rv, "transfer");
    }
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

/* Op wait. It is answered sooner than the node that passed it on gives up: the reason is here. */
static void await(struct daemon *d, struct call *call)
{
    struct api_view view = requests_view(d, false);
    uint32_t wait_ms = api_wait_ms(&call->request);
    bool bad = false;

    if (!call->wait_until_ms) {
        call->wait_until_ms = MIN(daemon_now_ms() + (call->local ? wait_ms : wait_ms - wait_ms / 4), call->until_ms);
    }
    if (api_settled(&view, &call->request, &bad)) {
        if (call_confirm(call)) { /* what it has heard may be old, too */
            call_answer(d, call, false);
        }
    } else if (bad || daemon_now_ms() >= call->wait_until_ms) {
        call_answer(d, call, false);
    } else {
        call->confirmed = false;
        call_watch(d, call, call->wait_until_ms);
    }
}

void call_lead(struct daemon *d, struct call *call)
{
    if (call->kind != API_READ) {
        (call->kind == API_WAIT ? await : call->kind == API_CHANGE ? change : transfer)(d, call);
    } else if (survey(d, call)) {
        call_again(call, CALL_AGAIN_MS / 2);
    } else if (call_confirm(call)) {
        call_answer(d, call, false);
    }
}
