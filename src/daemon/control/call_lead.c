#include "daemon/control/call_lead.h"

#include <errno.h>
#include <stdlib.h>

#include "base/buffer.h"
#include "table/author.h"
#include "wire/command.h"

/*
 * A forked child builds the command for a document of more than about 700 VIPs. If the table is large, a
 * child does so for any document, because all VIPs of the table are compared and saved for a rollback.
 */
#define LARGE_REQUEST_BYTES 65536
#define LARGE_TABLE_VIPS 1000
/*
 * A child's command is void if the configuration has changed meanwhile. After this many attempts, the event
 * loop builds the command itself.
 */
#define FORKED_ATTEMPTS_MAX 3

/* The time within which a node that has just started has the first results of its checks and probes. */
#define FIRST_RESULTS_MS 1000
#define SURVEY_BUDGET_MS 2u /* time for the node failure analysis in one loop iteration */
/*
 * The time limit for analysing which node failures the cluster survives. After it, the answer says that this
 * is unknown.
 */
#define SURVEY_TIMEOUT_MS 1500u

struct call_leader
{
    const struct context *context;
    struct call_leader_deps deps;
    uint64_t confirmed_round;
};

struct call_leader *call_leader_new(const struct context *context, const struct call_leader_deps *deps)
{
    struct call_leader *leader = daemon_alloc(sizeof *leader);

    leader->context = context;
    leader->deps = *deps;
    return leader;
}

void call_leader_free(struct call_leader *leader)
{
    free(leader);
}

/* --------------------------------------------- Confirming the leadership before a read (Raft's ReadIndex) */

static bool needs_read_round(const struct call *call)
{
    return call->state == CALL_CONFIRMING && call->round == 0;
}

static bool any_call_needs_read_round(const struct calls *calls)
{
    FOR_CALLS(call, calls) {
        if (needs_read_round(call)) {
            return true;
        }
    }
    return false;
}

bool call_leader_begin_read_round(struct call_leader *leader)
{
    struct consensus *consensus = raft_node_consensus(leader->deps.raft);
    uint64_t round = 0;
    uint64_t index = 0;

    if (!any_call_needs_read_round(leader->deps.calls)) {
        return false;
    }
    bool has_begun = consensus && consensus_read(consensus, daemon_now_ms(), &round, &index) == 0;
    FOR_CALLS(call, leader->deps.calls) {
        if (!needs_read_round(call)) {
            continue;
        }
        call->round = round;
        call->index = index;
        if (!has_begun) {
            call_again(call,
                       CALL_AGAIN_MS); /* This node leads no longer, or has not committed an entry yet. */
        }
    }
    return has_begun && leader->confirmed_round >= round;
}

void call_leader_confirm_rounds(struct call_leader *leader, uint64_t round)
{
    leader->confirmed_round = round;
}

bool call_leader_is_read_confirmed(const struct call_leader *leader, const struct call *call)
{
    return call->state == CALL_CONFIRMING && call->round != 0 && call->round <= leader->confirmed_round &&
           leader->context->table->applied >= call->index;
}

/* ------------------------------------------------------------- Turning change requests into Raft commands */

/*
 * Translates the request into a Raft command in `ret`, and replaces call->note, which holds the details for
 * the later reply. Returns 0, or another value if there is no command and `ret_reply` has the reply instead.
 */
static int make_command(struct call *call, const struct api_view *view, struct value_arena *arena,
                        struct command *ret, struct control_reply *ret_reply)
{
    struct author author = {.sudo_user = ""};

    value_arena_close(&call->note_arena);
    call->note.changes = NULL;
    call->note.wait = NULL;
    call->note.effects = (struct api_effects){0};
    if (call->uid == CALL_GUEST) {
        TEXT_PRINT(author.who, "invitation on %.15s", call_origin(call));
    } else if (call->uid != CALL_CLUSTER) {
        author = author_make_stored(call->uid, call_origin(call), call->request.sudo_user);
    }
    int result = api_command(view, &call->request, author.who, arena, ret, ret_reply);
    TEXT_COPY(ret->sudo_user, author.sudo_user);
    if (call->uid == CALL_CLUSTER) {
        ret->is_forced = false; /* Only a person can vouch for absent nodes (table/vip/kind_change.h). */
    }
    ret->at_ms = view->wall_ms;
    ret->format = view->table->format;
    return result;
}

/*
 * Stores the request's id and the details for its reply (call->note) in the command, so that a repeated
 * request gets the same reply. The caller frees `*ret_notes` after the command's last use.
 */
static void add_request_to_command(const struct call *call, struct command *command, void **ret_notes)
{
    command->request = call->request.id;
    api_pack_note(&call->note, ret_notes, &command->answer_size);
    command->answer = *ret_notes;
}

/* Encodes the command as command_encode() does. If it is too long, it loses the details for its reply, so
 * that a repeated request gets only the outcome. */
static int encode_to_fit(struct command *command, void *bytes, size_t size, size_t *ret_len)
{
    int err = command_encode(command, bytes, size, ret_len);

    if (err != -EMSGSIZE) {
        return err;
    }
    command->answer_size = 0;
    return command_encode(command, bytes, size, ret_len);
}

static void submit_command(struct call_leader *leader, struct call *call, const struct command *command)
{
    /* This retry is cancelled if the ownership state machine proposes the command or answers the request. */
    call_again(call, CALL_AGAIN_MS);
    POST_EVENT(leader->context, EV_REQUEST,
               .request = {.token = call->token,
                           .command = command,
                           .force = call->request.force,
                           .dry_run = call->request.dry_run});
}

/* Answers the dry run of a document. Runs in a forked child. */
static void answer_dry_run_in_child(void *ud, struct call *call, const struct api_view *view,
                                    struct value_arena *arena, void *payload, struct control_reply *ret)
{
    struct command command;

    if (make_command(call, view, arena, &command, ret) == 0) {
        call->note.effects = api_trial(view, &command, &call->note_arena, &call->trial);
        api_outcome(view, &call->request, &call->trial, arena, ret);
    }
}

/*
 * Encodes the request's command into `payload`, and puts call->note into the reply `ret`. If the request is
 * rejected, `ret` has the error instead. Runs in a forked child.
 */
static void make_command_in_child(void *ud, struct call *call, const struct api_view *view,
                                  struct value_arena *arena, void *payload, struct control_reply *ret)
{
    AUTO_FREE void *notes = NULL;
    struct command command;

    if (make_command(call, view, arena, &command, ret) != 0) {
        return;
    }
    add_request_to_command(call, &command, &notes);
    if (encode_to_fit(&command, payload, COMMAND_BYTES_MAX, &call->command_len) != 0) {
        api_refuse(arena, ret, ERROR_FILE_ERROR, NULL, "the change could not be written");
        return;
    }
    struct value *result = value_map(arena);
    value_put(arena, result, "changes", call->note.changes);
    value_put(arena, result, "wait", call->note.wait);
    *ret = (struct control_reply){.result = result};
}

static void submit_command_from_child(void *ud, struct call *call, const struct control_reply *reply,
                                      const void *payload, size_t len)
{
    struct call_leader *leader = ud;
    struct command command;

    /*
     * The command can be decoded into the memory of Raft's state machine, because no entry is applied until
     * the command is in the log.
     */
    if (!reply || fsm_decode(leader->deps.fsm, payload, len, &command) != 0) {
        /* The next attempt runs on the event loop, without a child, and finds the error. */
        call->judged_aside = FORKED_ATTEMPTS_MAX;
        call_again(call, 0);
        return;
    }
    call->judged_aside++;
    call->note.changes = (struct value *)value_get(reply->result, "changes");
    call->note.wait = (struct value *)value_get(reply->result, "wait");
    /* The command names the revision on which it is based. If that has changed, the call starts over. */
    submit_command(leader, call, &command);
}

static bool needs_forked_child(const struct call_leader *leader, const struct call *call)
{
    bool is_large = call->len > LARGE_REQUEST_BYTES || leader->context->table->vips_end > LARGE_TABLE_VIPS;
    bool is_slow = is_large && call->judged_aside < FORKED_ATTEMPTS_MAX;

    if (api_has_document(call->request.op)) {
        return call->request.dry_run || is_slow;
    }
    /* A guarded change of a service saves all VIPs for a rollback too. */
    return is_slow && streq(call->request.op, "service.set");
}

/* Forks a child that builds the command or answers the dry run. Returns false if the fork has failed. */
static bool fork_child_for_change_request(struct call_leader *leader, struct call *call,
                                          const struct api_view *view)
{
    static const struct call_child_ops DRY_RUN = {.make = answer_dry_run_in_child};
    static const struct call_child_ops CHANGE = {.make = make_command_in_child,
                                                 .receive = submit_command_from_child};

    if (call->request.dry_run) {
        return call_fork(leader->deps.answerer, call, view, &DRY_RUN, leader);
    }
    if (!call_fork(leader->deps.answerer, call, view, &CHANGE, leader)) {
        return false;
    }
    fsm_prefault_for_command(leader->deps.fsm,
                             call->len); /* This follows the fork, which makes all pages copy-on-write. */
    return true;
}

static void process_change_without_fork(struct call_leader *leader, struct call *call,
                                        const struct api_view *view)
{
    CALL_ARENA(arena);
    AUTO_FREE void *notes = NULL;
    struct control_reply reply = {0};
    struct command command;

    if (make_command(call, view, &arena, &command, &reply) != 0) {
        if (reply.retry && !call->request.dry_run && call_is_patient(call)) {
            call_watch(call, call->begun_ms +
                                 CALL_CHANGE_PATIENCE_MS); /* The change may be possible in a moment. */
        } else if (call_confirm(call)) {
            call_finish(call, &reply);
        }
        return;
    }
    add_request_to_command(call, &command, &notes);
    size_t len;
    (void)encode_to_fit(&command, NULL, 0, &len); /* Any other error recurs when the command is proposed. */
    if (call->request.dry_run) {
        /* A real change can still fail when it is applied, so a dry run applies it to a copy of the table. */
        call->note.effects = api_trial(view, &command, &call->note_arena, &call->trial);
    }
    /*
     * A dry run shows the VIP moves that the planner would make. If the planner is still waiting for a
     * node's first check and probe results, the dry run waits for them too.
     */
    if (call->note.effects.moves && view->scratch->plan.awaits &&
        daemon_now_ms() < call->begun_ms + FIRST_RESULTS_MS) {
        call_watch(call, call->begun_ms + FIRST_RESULTS_MS);
    } else {
        submit_command(leader, call, &command);
    }
}

static void handle_change_request(struct call_leader *leader, struct call *call)
{
    bool uses_child = needs_forked_child(leader, call);

    if (call_read_document(leader->deps.parser, call)) {
        return;
    }
    if (uses_child && !call_confirm(call)) {
        return;
    }
    struct api_view view = call_view(call, false);
    if (uses_child && fork_child_for_change_request(leader, call, &view)) {
        return;
    }
    process_change_without_fork(leader, call, &view);
}

/* --------------------------------------------------------------- Reads, waits and transfers of leadership */

/* Starts a transfer of leadership. control/requests.c answers the call when this node no longer leads. */
static void handle_leadership_transfer(struct call_leader *leader, struct call *call)
{
    CALL_ARENA(arena);
    struct control_reply reply = {0};
    struct api_view view = view_make(leader->deps.view, false);
    uint64_t target = 0;

    if (api_transfer(&view, &call->request, &arena, &target, &reply) != 0) {
        call_finish(call, &reply);
        return;
    }
    if (call->request.dry_run) {
        call->note.effects.would_change = true;
        call_outcome(call, &(struct outcome){.code = OUTCOME_DONE});
        return;
    }
    int result = consensus_transfer(raft_node_consensus(leader->deps.raft), target, daemon_now_ms());
    if (result == 0) {
        call->index |= 1; /* This marks the transfer as begun. */
        /*
         * A transfer attempt blocks changes for one election timeout. The next attempt comes after two, so
         * that changes can be made in between.
         */
        call_again(call, 2 * fsm_replica(leader->deps.fsm)->timing.election_ms);
    } else {
        call_again(call, CALL_AGAIN_MS); /* This node no longer leads, or the target is not ready. */
    }
    raft_node_fail_on_error(leader->deps.raft, result, "transfer");
}

static void handle_read_request(struct call_leader *leader, struct call *call)
{
    if (api_has_survey(call->request.op) && daemon_now_ms() < call->begun_ms + SURVEY_TIMEOUT_MS) {
        struct api_view view = view_make(leader->deps.view, false);
        if (!view_advance_failure_analysis(leader->deps.view, &view, SURVEY_BUDGET_MS)) {
            call_again(call, CALL_AGAIN_MS / 2);
            return;
        }
    }
    if (call_confirm(call)) {
        call_answer(leader->deps.answerer, call, false);
    }
}

static void handle_wait_request(struct call_leader *leader, struct call *call)
{
    struct api_view view = view_make(leader->deps.view, false);
    bool has_bad_arguments = false;

    if (call->wait_until_ms == 0) {
        uint32_t wait_ms = api_wait_ms(&call->request);
        if (!call->local) {
            wait_ms -=
                wait_ms / 4; /* The reason for a timeout must arrive before the forwarding node gives up. */
        }
        call->wait_until_ms = MIN(daemon_now_ms() + wait_ms, call->until_ms);
    }
    if (api_settled(&view, &call->request, &has_bad_arguments)) {
        if (call_confirm(call)) { /* A deposed leader's view may be stale. */
            call_answer(leader->deps.answerer, call, false);
        }
    } else if (has_bad_arguments || daemon_now_ms() >= call->wait_until_ms) {
        call_answer(leader->deps.answerer, call, false);
    } else {
        call->confirmed = false;
        call_watch(call, call->wait_until_ms);
    }
}

void call_leader_handle(struct call_leader *leader, struct call *call)
{
    switch (call->kind) {
    case API_READ:
        handle_read_request(leader, call);
        break;
    case API_WAIT:
        handle_wait_request(leader, call);
        break;
    case API_CHANGE:
        handle_change_request(leader, call);
        break;
    case API_DAEMON:
        handle_leadership_transfer(leader, call);
        break;
    case API_UNKNOWN:
    case API_OWN:
    case API_NODE:
    case API_EVENTS:
    case API_HOLDER:
    case API_REPORT:
        abort(); /* These kinds are not dispatched to the leader. */
    }
}
