/* Clients' requests: answered here, or passed on to the leader and answered with its reply.
 *
 * Happy path: a request comes from the control socket; on the leader a change becomes a command, is proposed, and is
 * answered when its entry has been applied; elsewhere it goes to the leader over the peer connection and the
 * reply comes back the same way. Failure modes: no leader (waited for a moment, then exit code 4; what
 * is only read is answered from this node's own view); the leader changes half way (a question goes to the next one; of a change the client is told
 * `unknown`, and repeats it with the same id, so that it is done once); a decision went stale (made anew on the new table); the client went away (the
 * reply is dropped by the control socket). */

#include "daemon/control/requests.h"

#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"
#include "daemon/cluster/forward.h"
#include "daemon/control/call.h"
#include "daemon/control/call_answer.h"
#include "daemon/control/call_document.h"
#include "daemon/control/call_lead.h"
#include "daemon/control/call_node.h"
#include "daemon/control/call_takeover.h"
#include "daemon/control/invite.h"
#include "daemon/control/undo.h"
#include "daemon/timer.h"
#include "io/control/access.h"

#define STALL_MS 50 /* so late the calls are looked after only where the process stood still */
#define TURN_MS 5   /* for all calls together, then the loop turns */
#define REST_MS 1000
#define JOINING_MESSAGE_SIZE 512

struct requests
{
    const struct context *context;
    struct requests_deps deps;
    struct calls *calls;
    struct document_parser *parser;
    struct call_answerer *answerer;
    struct call_leader *leader;
    struct call_node *node;
    struct call_takeover *takeover;
    struct invites *invites;
    struct undo *undo;
    struct control *control;
    struct access access;
    uint64_t next[2]; /* tokens of the calls to begin with, of others and of administrators: there was no time for them */
    uint64_t look_ms; /* when the calls are looked after next, at the latest */
    struct timer timer;
    struct timer rest; /* until the scratch memory is given back */
};

/* ---------------------------------------------------------------- where it is answered */

/* The leadership went from the leader that was asked to hand it over: a change without an entry of its own. */
static void handed_over(struct requests *r, struct call *call)
{
    call_outcome(call, &(struct outcome){.code = OUTCOME_DONE, .index = r->context->table->applied});
}

static void to_leader(struct requests *r, struct call *call)
{
    /* others may lead by now: the refusal of a change would speak of an old table */
    bool leads = core_is_leader(r->context->core) && (call->kind != API_CHANGE || core_speaks(r->context->core, daemon_now()));

    if (call->kind == API_DAEMON && call->index && (!leads || core_leader(r->context->core) != r->context->self)) {
        handed_over(r, call);
    } else if (leads) {
        call_leader_handle(r->leader, call);
    } else if (!call->local && !call->guest) {
        call_no_quorum(call); /* the node that asked finds the new leader */
    } else {
        if (call_is(call, "doctor")) {
            view_send_report(r->deps.view); /* it arrives first */
        }
        if (call_forward_to_leader(call, NULL)) {
            return;
        }
        if (call_is_patient(call) || (call->kind != API_READ && call->kind != API_CHANGE)) {
            call_again(call, CALL_AGAIN_MS);
        } else if (call->kind == API_READ) {
            call_answer(r->answerer, call, true);
        } else {
            call_no_quorum(call);
        }
    }
}

static void receive_report(struct requests *r, struct call *call)
{
    if (call->local) {
        call_answer(r->answerer, call, false);
        return;
    }
    if (call_is(call, "node.report")) {
        view_store_report(r->deps.view, call->from, call->bytes, call->len);
    } else if (call_is(call, "takeover.report")) {
        call_takeover_receive_report(r->takeover, call);
    } else if (call_is(call, "notify.report")) {
        notifications_receive_report(r->deps.notifications, call->from, &call->request);
    } else if (call_is(call, "uptime.report")) {
        uptime_reports_receive(r->deps.uptime_reports, call->from, call->request.args);
    } else if (!port_watch_receive(r->deps.port_watch, call->from, &call->request)) {
        backends_report_receive(r->deps.backends_report, call->from, &call->request);
    }
    call->state = CALL_DONE;
}

static void refuse_before_format_switch(struct requests *r, struct call *call)
{
    struct api_view view = view_make(r->deps.view, false);
    struct control_reply reply;
    CALL_ARENA(arena);

    view.table = fsm_get_stored_table(r->deps.fsm);
    api_refuse_before_format_switch(&view, &arena, &reply);
    call_finish(call, &reply);
}

static void dispatch(struct requests *r, struct call *call)
{
    call->crowded = false;
    if (fsm_awaits_format_switch(r->deps.fsm)) {
        refuse_before_format_switch(r, call);
        return;
    }
    if (call->from && call_wait_for_connection(call, call->from)) {
        return;
    }
    switch (call->kind) {
    case API_OWN:
    case API_UNKNOWN:
        call_answer(r->answerer, call, false);
        break;
    case API_REPORT:
        receive_report(r, call);
        break;
    case API_NODE:
        if (call_is(call, "invite")) {
            invites_create(r->invites, call);
        } else if (call_is(call, "takeover")) {
            call_takeover_handle(r->takeover, call);
        } else {
            call_node_handle_key(r->node, call);
        }
        break;
    case API_HOLDER:
        call_node_handle_announce(r->node, call);
        break;
    case API_EVENTS:
        call_node_handle_events(r->node, call);
        break;
    case API_READ:
    case API_WAIT:
    case API_CHANGE:
    case API_DAEMON:
        to_leader(r, call);
        break;
    }
}

static void refuse_as_overloaded(struct call *call)
{
    struct control_reply reply = control_make_error(ERROR_OVERLOADED, "the daemon is busy with other large requests; nothing was changed", "try again");

    reply.retry = true;
    call_finish(call, &reply);
}

/* Its time is up, or that for what it waits for. */
static void give_up(struct requests *r, struct call *call, uint64_t now)
{
    /* An answer from this node's table would wait for the parser, and the call would then be forwarded again. */
    bool is_forwarded_diff = call->state == CALL_FORWARDED && call_is(call, "diff");

    if (call->crowded || is_forwarded_diff) {
        refuse_as_overloaded(call);
        return;
    }
    switch (call->kind) {
    case API_EVENTS:
        if (now < call->until_ms) {
            call_again(call, 0); /* it follows them without the leader's word */
        } else {
            call_answer(r->answerer, call, true);
        }
        break;
    case API_READ:
        if (call->local) {
            call_answer(r->answerer, call, true);
        } else {
            call_no_quorum(call);
        }
        break;
    case API_NODE:
    case API_HOLDER:
        if (call_is(call, "takeover")) {
            call_takeover_time_out(r->takeover, call);
        } else {
            call_node_time_out(r->node, call);
        }
        break;
    case API_UNKNOWN:
    case API_OWN:
    case API_WAIT:
    case API_CHANGE:
    case API_DAEMON:
    case API_REPORT:
        call_no_quorum(call);
        break;
    }
}

/* ---------------------------------------------------------------- a new call */

static bool in_group(void *ud, gid_t group)
{
    return control_in_group(ud, group);
}

/* NULL: it may be done for this client. The node that took a request from its client judged it already. */
static const char *refusal(const struct requests *r, const struct call *call, bool changes, const char **ret_hint)
{
    return call->local ? access_refusal(&r->access, call->uid, in_group, call->local, changes, ret_hint) : NULL;
}

/* Returns whether only an administrator may make this call. */
static bool needs_admin(const struct call *call)
{
    if (call_is(call, "export") && value_get_bool(call->request.args, "secrets", false)) {
        return true;
    }
    switch (call->kind) {
    case API_CHANGE:
    case API_HOLDER:
        return !call->request.dry_run;
    case API_DAEMON:
        return true;
    case API_NODE:
        return !call_is(call, "key.show");
    case API_UNKNOWN:
    case API_READ:
    case API_OWN:
    case API_WAIT:
    case API_EVENTS:
    case API_REPORT:
        return false;
    }
    abort();
}

/* Returns whether the call removes this node from the cluster, or waits for that. */
static bool concerns_own_removal(const struct context *context, const struct call *call)
{
    const struct value *args = call->request.args;
    const char *op = call->kind == API_WAIT ? value_get_string(args, "until", "") : call->request.op;

    if (!streq(op, "node.remove")) {
        return false;
    }
    int slot = table_node_find(context->table, value_get_string(args, "node", ""));
    return slot != SLOT_NONE && context->table->nodes[slot].id == context->self;
}

static void judge(struct requests *r, struct call *call)
{
    const char *hint = NULL;

    call->judged = true;
    call->until_ms = call->begun_ms + (call->request.timeout_ms ? call->request.timeout_ms : CALL_TIMEOUT_MS);
    call->kind = api_kind(call->request.op);
    if (call->local && concerns_own_removal(r->context, call)) {
        control_mark_client(call->local);
    }
    const char *why = refusal(r, call, needs_admin(call), &hint);
    if (why) {
        call_refuse(call, ERROR_NOT_ALLOWED, hint, "%s", why);
    } else if (call->kind == API_CHANGE && !call->request.id) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, NULL, "a change request needs an id, so that it is applied only once");
    } else if (call->kind == API_CHANGE && call->local && !call->request.has_since && r->context->caught_up &&
               control_request_date(&call->bytes, &call->len, r->context->table->applied) == 0) {
        /* A client's first attempt may come without an index of before it (client/ask.c). Should it reach the leader after a repetition that was done
         * and is forgotten, it is known by this one. */
        call->request.has_since = true;
        call->request.since = r->context->table->applied;
    }
}

/* Reads what is asked, and whether it may be done. False: the call waits for room, or was refused. */
static bool read_request(struct requests *r, struct call *call)
{
    const char *why = NULL;

    if (call_open(call, &why)) {
        if (!call->judged) {
            judge(r, call);
        }
    } else if (why) {
        call_refuse(call, call->arena.starved ? ERROR_OUT_OF_MEMORY : ERROR_INVALID_ARGUMENT, NULL, "%s", why);
    } else if (daemon_now_ms() < call->until_ms) {
        call->soonest_ms = call->latest_ms = daemon_now_ms() + CALL_AGAIN_MS;
    } else if (call->state == CALL_FORWARDED && call->kind != API_READ) {
        call_no_quorum(call); /* The leader may have made the change. */
    } else {
        refuse_as_overloaded(call);
    }
    return call->open && call->state != CALL_DONE;
}

static void call_begin(struct requests *r, struct call *call)
{
    call_enlist(call);
    (void)read_request(r, call);
    requests_poll(r);
}

static void on_request(void *ud, struct control_call *local, const void *bytes, size_t len, uid_t uid)
{
    struct requests *r = ud;
    const char *hint;
    bool is_admin = access_refusal(&r->access, uid, in_group, local, true, &hint) == NULL;
    struct call *call = call_new(r->calls, is_admin, false, bytes, len);

    if (!call) {
        control_reply(local, NULL, 0);
        return;
    }
    call->local = local;
    call->uid = uid;
    call_begin(r, call);
}

void requests_handle_forwarded(struct requests *r, uint64_t from, const void *data, size_t len)
{
    if (len < FORWARD_REQUEST_HEADER_SIZE) {
        r->context->counters->malformed++;
        return;
    }
    uint64_t number = big_endian_get(data, 8);
    uint32_t uid = (uint32_t)big_endian_get((const uint8_t *)data + 8, 4);
    bool favoured = uid == 0 || (number & CALL_FAVOURED);
    struct call *call = call_new(r->calls, favoured, true, (const uint8_t *)data + FORWARD_REQUEST_HEADER_SIZE, len - FORWARD_REQUEST_HEADER_SIZE);
    if (call) {
        call->from = from;
        call->corr = number;
        call->uid = uid;
        call_begin(r, call);
    }
}

void requests_handle_join_request(struct requests *r, uint64_t guest, const struct addr *from, uint64_t until_s, const void *data, size_t len)
{
    struct call *call = invites_handle_join_request(r->invites, guest, from, until_s, data, len);

    if (call) {
        call_begin(r, call);
    }
}

/* There is nothing else to tell yet. */
static void on_request_while_joining(void *ud, struct control_call *call, const void *bytes, size_t len, uid_t uid)
{
    struct requests *r = ud;
    char why[JOINING_MESSAGE_SIZE];
    const struct control_reply reply = control_make_error(ERROR_NOT_A_MEMBER, bootstrap_describe_wait(r->deps.bootstrap, why, sizeof why),
                                        "this node's log shows the replies of the other nodes");
    AUTO_FREE void *frame = NULL;

    (void)!control_reply_encode(&reply, &frame, &len); /* without memory there is none */
    control_reply(call, frame, len);
}

/* ---------------------------------------------------------------- each turn of the loop in which something has happened */

static uint64_t due_ms(const struct call *call)
{
    return call->state >= CALL_WORKING ? UINT64_MAX : MIN(call->latest_ms, call->until_ms);
}

static void poll_call(struct requests *r, struct call *call, uint64_t now)
{
    if (call_leader_is_read_confirmed(r->leader, call)) {
        call->confirmed = true;
        call->index = 0;
        call->state = CALL_WAITS;
        call->soonest_ms = 0;
    }
    bool is_due = now >= due_ms(call);
    if (call->state == CALL_WAITS && now < call->soonest_ms && !is_due) {
        call->latest_ms = MIN(call->soonest_ms, call->latest_ms);
    } else if ((call->state == CALL_WAITS || is_due) && read_request(r, call)) {
        if (call->state == CALL_WAITS) {
            dispatch(r, call);
            /* A call that was just forwarded has no arguments until the next turn reads them again. */
            is_due = call->state < CALL_FORWARDED && now >= call->until_ms;
        }
        if (is_due) {
            give_up(r, call, now);
        }
    }
}

/* Every call of one class once, those that were not reached the last time first; false: there was no time for some of them. What a user may ask for
 * takes up to some milliseconds each, and the loop has heartbeats to send. Administrators have half of the time, however many others there are. */
static bool poll_calls(struct requests *r, uint64_t now, bool favoured)
{
    uint64_t end = daemon_now_ms() + TURN_MS / 2, *next = &r->next[favoured], from = *next;

    for (int round = 0; round < 2; round++) {
        FOR_CALLS(call, r->calls) {
            if (call->state == CALL_DONE || call->favoured != favoured || (call->token <= from) != (round == 0)) {
                continue;
            }
            if (daemon_now_ms() >= end) {
                *next = call->token;
                return false;
            }
            poll_call(r, call, now);
        }
    }
    *next = UINT64_MAX;
    return true;
}

/* What was answered needed the scratch memory, some of it a lot: at rest it takes no room. */
static void on_rest(void *ud)
{
    struct requests *r = ud;

    view_release_scratch(r->deps.view);
}

static void release_call(void *ud, struct call *call)
{
    struct requests *r = ud;

    call_free_document(r->parser, call);
    timer_start_unless_due_sooner(&r->rest, on_rest, REST_MS); /* not for each answer: its pages would have to be made anew for the next */
}

/* Frees those that are done; returns when the next one is due though nothing happens. */
static uint64_t sweep(struct requests *r)
{
    uint64_t first_ms = UINT64_MAX;

    calls_free_done(r->calls, release_call, r);
    FOR_CALLS(call, r->calls) {
        first_ms = MIN(first_ms, due_ms(call));
    }
    return first_ms;
}

/* Once in a turn of the loop, whatever happened in it: so answers have a share of the loop's time, and all calls that want to know whether
 * this node still leads share a question. */
static void on_turn(void *ud)
{
    struct requests *r = ud;
    uint64_t now = daemon_now_ms();

    /* While this process stood still nobody's answer could be read, and on a host that did, others could not answer: each call waits anew. */
    if (now - STALL_MS >= r->look_ms) {
        FOR_CALLS(call, r->calls) {
            call->begun_ms = now;
            call->latest_ms = call->state == CALL_WAITS ? call->latest_ms : MAX(call->latest_ms, now + CALL_READ_PATIENCE_MS);
        }
    }
    bool in_time = poll_calls(r, now, true);
    in_time &= poll_calls(r, now, false);
    bool can_go_on = call_leader_begin_read_round(r->leader);
    uint64_t next_ms = sweep(r);
    r->look_ms = !in_time || can_go_on ? now : MAX(next_ms, now);
    if (r->look_ms != UINT64_MAX && !timer_is_due_next_turn(&r->timer)) {
        timer_start(&r->timer, on_turn, r->look_ms > now ? r->look_ms - now : NEXT_TURN);
    }
}

void requests_poll(struct requests *r)
{
    undo_poll(r->undo);
    if (calls_first(r->calls)) {
        timer_start(&r->timer, on_turn, NEXT_TURN);
    }
}

/* ---------------------------------------------------------------- what happens while calls are under way */

void requests_reply_received(struct requests *r, uint64_t from, const void *data, size_t len)
{
    if (len < FORWARD_REPLY_HEADER_SIZE + CONTROL_FRAME_SIZE) {
        r->context->counters->malformed++;
        return;
    }
    struct call *call = call_find(r->calls, big_endian_get(data, 8) & ~CALL_FAVOURED);
    if (!call || call->state != CALL_FORWARDED || call->leader != from) {
        return; /* it was given up, or asked elsewhere, meanwhile */
    }
    const uint8_t *frame = (const uint8_t *)data + FORWARD_REPLY_HEADER_SIZE;
    AUTO_ARENA(arena, 1 << 16);
    struct control_reply reply;
    len -= FORWARD_REPLY_HEADER_SIZE;
    bool is_read = (len <= 4096 || call->kind == API_EVENTS) && !control_reply_decode_frame(&arena, frame, len, &reply);
    if (call->kind == API_EVENTS) { /* it has asked how far the leader is */
        call->confirmed = is_read && reply.code == CONTROL_DONE && !reply.local;
        call->needed = call->confirmed ? reply.index : 0;
        call_again(call, call->confirmed ? 0 : CALL_AGAIN_MS);
    } else if (is_read && reply.code == CONTROL_NO_QUORUM) { /* that node leads no more, and has done nothing */
        call_again(call, CALL_AGAIN_MS);
    } else {
        call_send(call, frame, len);
    }
    requests_poll(r);
}

/* The leader that has it leads no more, or is gone, and what it did with it is not known. */
static void unanswered(struct requests *r, struct call *call)
{
    uint64_t leader = raft_node_leader(r->deps.raft);
    const char *to = call_open(call, NULL) ? value_get_string(call->request.args, "node", NULL) : NULL;

    if (call->kind == API_DAEMON && leader != call->leader && (!to || (leader && streq(context_node_name(r->context, leader), to)))) {
        handed_over(r, call); /* asking the new leader would hand the leadership over once more */
    } else if (call->kind == API_CHANGE && !call->request.dry_run) {
        call_no_quorum(call);
    } else {
        call_again(call, 0);
    }
}

void requests_peer_disconnected(struct requests *r, uint64_t id)
{
    FOR_CALLS(call, r->calls) {
        call->from = call->from == id ? 0 : call->from;
        if (call->state == CALL_FORWARDED && call->leader == id) {
            unanswered(r, call);
        }
    }
    requests_poll(r);
}

void requests_leader_changed(struct requests *r)
{
    uint64_t leader = raft_node_leader(r->deps.raft);
    bool leads = raft_node_is_leader(r->deps.raft);

    FOR_CALLS(call, r->calls) {
        bool elects = !leader && call->kind == API_DAEMON; /* then it is known soon whom the leadership went to */
        bool is_for_leader = call->kind != API_NODE && call->kind != API_HOLDER;
        if (call->state == CALL_CONFIRMING) {
            call->index = 0;
            call_again(call, 0); /* another term: the round that it waits for is of this one */
        } else if (call->state == CALL_WAITS && call->kind == API_DAEMON && call->index && !leads) {
            handed_over(r, call);
        } else if (call->state == CALL_PROPOSED ? !leads : call->state == CALL_FORWARDED && is_for_leader && leader != call->leader && !elects) {
            unanswered(r, call);
        }
    }
}

void requests_record_proposal_index(struct requests *r, uint64_t token, uint64_t index)
{
    struct call *call = call_find(r->calls, token);

    if (call && index) {
        call->state = CALL_PROPOSED;
        call->index = index;
        call->latest_ms = call->until_ms;
    }
}

void requests_answer_without_log_entry(struct requests *r, uint64_t token, const struct outcome *outcome)
{
    struct call *call = call_find(r->calls, token);

    if (call && outcome->code == OUTCOME_NO_QUORUM && !call_is_patient(call)) {
        call_no_quorum(call);
    } else if (call && outcome->code != OUTCOME_STALE && outcome->code != OUTCOME_NO_QUORUM && call_confirm(call)) {
        call_outcome(call, outcome->code == OUTCOME_DONE && call->request.dry_run ? &call->trial : outcome);
    }
}

void requests_answer_applied_entry(struct requests *r, uint64_t index, uint64_t request, const struct outcome *outcome)
{
    FOR_CALLS(call, r->calls) {
        if (call->state != CALL_PROPOSED || call->index != index) {
            continue;
        }
        if (call->request.id != request || outcome->code == OUTCOME_STALE) {
            call_again(call, 0); /* another leader's entry took the place, or the decision went stale: nothing was done */
        } else {
            call_outcome(call, outcome);
        }
    }
}

void requests_round_confirmed(struct requests *r, uint64_t round)
{
    call_leader_confirm_rounds(r->leader, round);
    requests_poll(r);
}

/* A client that waits for this node's removal may be between two requests, and its next one would find no daemon. The reply is an error,
 * because that request may also be another one. */
static void announce_removal_to_idle_clients(struct requests *r)
{
    AUTO_ARENA(arena, 1 << 12);
    AUTO_FREE void *frame = NULL;
    size_t len;
    struct control_reply reply = control_make_error(ERROR_NOT_A_MEMBER, "this node was removed from the cluster, and its daemon has exited",
                                                    "run the command on a member of the cluster");

    reply.result = value_row(&arena, "settled %d?", true);
    if (r->control != NULL && control_reply_encode(&reply, &frame, &len) == 0) {
        control_answer_marked_clients(r->control, frame, len);
    }
}

/* Whoever waits here for this very node's removal: the leader would say that it is done, but speaks to this node no more. */
void requests_node_removed(struct requests *r)
{
    announce_removal_to_idle_clients(r);
    FOR_CALLS(call, r->calls) {
        if (call->state < CALL_WORKING && call_open(call, NULL) && api_awaits_removal(r->context->table, &call->request, r->context->self)) {
            call_finish(call, &(struct control_reply){.result = value_row(&call->arena, "settled %d?", true)});
        }
    }
}

/* ---------------------------------------------------------------- begin and end */

static void on_wake(void *ud)
{
    requests_poll(ud);
}

static void on_guest_answered(void *ud, const struct call *call, const void *frame, size_t len)
{
    struct requests *r = ud;

    invites_answer_joining_host(r->invites, call, frame, len);
}

struct requests *requests_new(const struct context *context, const struct requests_deps *deps)
{
    static const struct calls_ops CALLS_OPS = {.wake = on_wake, .guest_answered = on_guest_answered};
    struct requests *r = daemon_alloc(sizeof *r);

    r->context = context;
    r->deps = *deps;
    r->look_ms = UINT64_MAX;
    timer_init(&r->timer, context, r);
    timer_init(&r->rest, context, r);
    r->calls = calls_new(context, deps->members, deps->view, &CALLS_OPS, r);
    r->parser = document_parser_new(context, r->calls, deps->view);
    r->answerer = call_answerer_new(context, r->parser, raft_node_command_buffer(deps->raft));
    r->leader = call_leader_new(context, &(struct call_leader_deps){.raft = deps->raft, .fsm = deps->fsm, .view = deps->view, .calls = r->calls,
                                                                    .parser = r->parser, .answerer = r->answerer});
    r->node = call_node_new(context, &(struct call_node_deps){.members = deps->members, .keys = deps->keys, .addresses = deps->addresses,
                                                              .view = deps->view, .answerer = r->answerer});
    r->takeover = call_takeover_new(context, &(struct call_takeover_deps){.raft = deps->raft, .fsm = deps->fsm, .members = deps->members, .presence = deps->presence,
                                                                          .arbiter = deps->arbiter});
    r->invites = invites_new(context, &(struct invites_deps){.credentials = deps->credentials, .members = deps->members, .keys = deps->keys,
                                                             .calls = r->calls});
    r->undo = undo_new(context, deps->raft, deps->view, r->calls);
    return r;
}

void requests_free(struct requests *r)
{
    undo_free(r->undo);
    invites_free(r->invites);
    call_takeover_free(r->takeover);
    call_node_free(r->node);
    call_leader_free(r->leader);
    call_answerer_free(r->answerer);
    document_parser_free(r->parser);
    calls_free(r->calls);
    free(r);
}

int requests_listen(struct requests *r)
{
    static const struct control_ops OPS = {.request = on_request};
    static const struct control_ops JOINING = {.request = on_request_while_joining};
    struct access *access = &r->access;

    *access = (struct access){.control = access_group(r->context->config->control_group), .admin = access_group(r->context->config->admin_group)};
    int rv = control_open(&r->control, r->context->loop, r->context->config->control, access->control, r->context->self != 0 ? &OPS : &JOINING, r);
    if (!rv) {
        control_favour(r->control, access->admin);
    } else {
        log_write(LOG_FATAL, "what=\"control socket %s\" error=\"%s\"", r->context->config->control,
                  rv == -ENOTSOCK ? "another file exists at that path: remove it, or change 'control' in the node configuration file" : strerror(-rv));
    }
    return rv;
}

void requests_stop_listening(struct requests *r)
{
    control_close(r->control);
    r->control = NULL;
}

void requests_close(struct requests *r)
{
    requests_stop_listening(r);
    call_answerer_close(r->answerer);
    FOR_CALLS(call, r->calls) {
        call_send(call, NULL, 0);
    }
    (void)sweep(r);
    document_parser_close(r->parser);
}
