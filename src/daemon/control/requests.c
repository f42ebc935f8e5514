/* Clients' requests: answered here, or passed on to the leader and answered with its reply.
 *
 * Happy path: a request comes from the control socket; on the leader a change becomes a command, is proposed, and is
 * answered when its entry has been applied; elsewhere it goes to the leader over the peer connection and the
 * reply comes back the same way. Failure modes: no leader (waited for a moment, then exit code 4; what
 * is only read is answered from this node's own view); the leader changes half way (a question goes to the next one; of a change the client is told
 * `unknown`, and repeats it with the same id, so that it is done once); a decision went stale (made anew on the new table); the client went away (the
 * reply is dropped by the control socket). */

#include "base/big_endian.h"
#include "daemon/control/call.h"
#include "daemon/services/services.h"
#include "io/process/aside.h"
#include "io/process/pages.h"

#define STALL_MS 50 /* so late the calls are looked after only where the process stood still */
#define TURN_MS 5   /* for all calls together, then the loop turns */
#define REST_MS 1000
#define TIMEOUT_MS 10000u /* when the client does not say */

/* ---------------------------------------------------------------- where it is answered */

/* The leadership went from the leader that was asked to hand it over: a change without an entry of its own. */
static void handed_over(struct daemon *d, struct call *call)
{
    call_outcome(d, call, &(struct outcome){.code = OUTCOME_DONE, .index = d->table->applied});
}

static void to_leader(struct daemon *d, struct call *call)
{
    /* others may lead by now: the refusal of a change would speak of an old table */
    bool leads = core_is_leader(d->core) && (call->kind != API_CHANGE || core_speaks(d->core, daemon_now()));

    if (call->kind == API_DAEMON && call->index && (!leads || core_leader(d->core) != d->self)) {
        handed_over(d, call);
    } else if (leads) {
        call_lead(d, call);
    } else if (!call->local && !call->guest) {
        call_no_quorum(d, call); /* the node that asked finds the new leader */
    } else {
        if (call_is(call, "doctor")) {
            reports_tell(d); /* it arrives first */
        }
        if (call_forward(d, call, requests_leader(d), NULL)) {
            return;
        }
        if (call_is_patient(call) || (call->kind != API_READ && call->kind != API_CHANGE)) {
            call_again(call, CALL_AGAIN_MS);
        } else if (call->kind == API_READ) {
            call_answer(d, call, true);
        } else {
            call_no_quorum(d, call);
        }
    }
}

static void dispatch(struct daemon *d, struct call *call)
{
    call->crowded = false;
    if (call->kind == API_OWN || call->kind == API_UNKNOWN || (call->kind == API_REPORT && call->local)) {
        call_answer(d, call, false);
    } else if (call->kind == API_REPORT) {
        if (call_is(call, "node.report")) {
            reports_take(d, call);
        } else {
            (call_is(call, "notify.report") ? notices_reported : backends_reported)(d, call->from, &call->request);
        }
        call->state = CALL_DONE;
    } else if (call->kind == API_NODE) {
        (call_is(call, "invite") ? call_invite : call_key)(d, call);
    } else {
        (call->kind == API_HOLDER ? call_announce : call->kind == API_EVENTS ? call_follow : to_leader)(d, call);
    }
}

/* Its time is up, or that for what it waits for. */
static void give_up(struct daemon *d, struct call *call, uint64_t now)
{
    if (call->crowded) {
        call_finish(d, call, &(struct control_reply){.code = CONTROL_TIMEOUT, .error = "other documents are being looked at", .hint = "try again", .retry = true});
    } else if (call->kind == API_EVENTS && now < call->until_ms) {
        call_again(call, 0); /* it follows them without the leader's word */
    } else if (call->kind == API_EVENTS || (call->kind == API_READ && call->local)) {
        call_answer(d, call, true);
    } else if (call->kind == API_NODE || call->kind == API_HOLDER) {
        call_no_node(d, call);
    } else {
        call_no_quorum(d, call);
    }
}

/* ---------------------------------------------------------------- a new call */

static bool in_group(void *ud, gid_t group)
{
    return control_in_group(ud, group);
}

/* NULL: it may be done for this client. The node that took a request from its client judged it already. */
static const char *refusal(const struct daemon *d, const struct call *call, bool changes, const char **ret_hint)
{
    return call->local ? access_refusal(&d->requests->access, call->uid, in_group, call->local, changes, ret_hint) : NULL;
}

static void judge(struct daemon *d, struct call *call)
{
    const char *hint = NULL;

    call->judged = true;
    call->until_ms = call->begun_ms + (call->request.timeout_ms ? call->request.timeout_ms : TIMEOUT_MS);
    call->kind = api_kind(call->request.op);
    call->favoured = call->local ? !refusal(d, call, true, &hint) : call->favoured;
    bool changes = ((call->kind == API_CHANGE || call->kind == API_HOLDER) && !call->request.dry_run) || call->kind == API_DAEMON ||
                   (call_is(call, "export") && value_get_bool(call->request.args, "secrets", false)) ||
                   (call->kind == API_NODE && !call_is(call, "key.show"));
    const char *why = refusal(d, call, changes, &hint);
    if (why) {
        call_refuse(d, call, CONTROL_FAILED, hint, "%s", why);
    } else if (call->kind == API_CHANGE && !call->request.id) {
        call_refuse(d, call, CONTROL_USAGE, NULL, "a change needs an id, so that it is done once");
    } else if (call->kind == API_CHANGE && call->local && !call->request.has_since && d->replica.caught_up &&
               control_request_date(&call->bytes, &call->len, d->table->applied) == 0) {
        /* A client's first attempt may come without an index of before it (client/ask.c). Should it reach the leader after a repetition that was done
         * and is forgotten, it is known by this one. */
        call->request.has_since = true;
        call->request.since = d->table->applied;
    }
}

/* Reads what is asked, and whether it may be done. False: the call waits for room, or was refused. */
static bool read_request(struct daemon *d, struct call *call)
{
    const char *why = NULL;

    if (call_open(d, call, &why)) {
        if (!call->judged) {
            judge(d, call);
        }
    } else if (why) {
        call_refuse(d, call, call->arena.starved ? CONTROL_FAILED : CONTROL_USAGE, NULL, "%s", why);
    } else if (daemon_now_ms() < call->until_ms) {
        call->soonest_ms = call->latest_ms = daemon_now_ms() + CALL_AGAIN_MS;
    } else if (call->judged) {
        call_no_quorum(d, call); /* it was passed on before */
    } else {
        call_refuse(d, call, CONTROL_TIMEOUT, "try again", "other large requests take the room of this one; nothing was changed");
    }
    return call->open && call->state != CALL_DONE;
}

void call_begin(struct daemon *d, struct call *call)
{
    struct requests *r = d->requests;

    call->token = ++r->tokens;
    call->begun_ms = daemon_now_ms();
    call->until_ms = call->begun_ms + TIMEOUT_MS;
    call->next = r->calls;
    r->calls = call;
    r->n++;
    (void)read_request(d, call);
    requests_poll(d);
}

static void on_request(void *ud, struct control_call *local, const void *bytes, size_t len, uid_t uid)
{
    struct call *call = call_new(ud, true, bytes, len);

    if (!call) {
        control_reply(local, NULL, 0);
        return;
    }
    call->local = local;
    call->uid = uid;
    call_begin(ud, call);
}

void requests_forwarded(struct daemon *d, uint64_t from, const void *data, size_t len)
{
    if (len < CALL_FORWARD_HEAD) {
        d->counters.malformed++;
        return;
    }
    uint64_t number = big_endian_get(data, 8);
    uint32_t uid = (uint32_t)big_endian_get((const uint8_t *)data + 8, 4);
    bool favoured = uid == 0 || (number & CALL_FAVOURED);
    struct call *call = call_new(d, favoured, (const uint8_t *)data + CALL_FORWARD_HEAD, len - CALL_FORWARD_HEAD);
    if (call) {
        call->from = from;
        call->corr = number;
        call->uid = uid;
        call->favoured = favoured;
        call_begin(d, call);
    }
}

/* ---------------------------------------------------------------- each turn of the loop in which something has happened */

static uint64_t due_ms(const struct call *call)
{
    return call->state >= CALL_WORKING ? UINT64_MAX : MIN(call->latest_ms, call->until_ms);
}

static void poll_call(struct daemon *d, struct call *call, uint64_t now)
{
    if (call->state == CALL_CONFIRMING && call->round && call->round <= d->requests->confirmed && d->table->applied >= call->index) {
        call->confirmed = true;
        call->index = 0;
        call->state = CALL_WAITS;
        call->soonest_ms = 0;
    }
    bool is_due = now >= due_ms(call);
    if (call->state == CALL_WAITS && now < call->soonest_ms && !is_due) {
        call->latest_ms = MIN(call->soonest_ms, call->latest_ms);
    } else if ((call->state == CALL_WAITS || is_due) && read_request(d, call)) {
        if (call->state == CALL_WAITS) {
            dispatch(d, call);
            is_due = call->state < CALL_WORKING && now >= call->until_ms;
        }
        if (is_due) {
            give_up(d, call, now);
        }
    }
}

/* Every call of one class once, those that were not reached the last time first; false: there was no time for some of them. What a user may ask for
 * takes up to some milliseconds each, and the loop has heartbeats to send. Administrators have half of the time, however many others there are. */
static bool poll_calls(struct daemon *d, uint64_t now, bool favoured)
{
    uint64_t end = daemon_now_ms() + TURN_MS / 2, *next = &d->requests->next[favoured], from = *next;

    for (int round = 0; round < 2; round++) {
        FOR_CALLS(call, d) {
            if (call->state == CALL_DONE || call->favoured != favoured || (call->token <= from) != (round == 0)) {
                continue;
            }
            if (daemon_now_ms() >= end) {
                *next = call->token;
                return false;
            }
            poll_call(d, call, now);
        }
    }
    *next = UINT64_MAX;
    return true;
}

/* What was answered needed the scratch memory, some of it a lot: at rest it takes no room. */
static void on_rest(struct daemon *d)
{
    pages_give_back(&d->requests->scratch, sizeof d->requests->scratch);
}

/* Frees those that are done; returns when the next one is due though nothing happens. */
static uint64_t sweep(struct daemon *d)
{
    uint64_t first_ms = UINT64_MAX;

    for (struct call **at = &d->requests->calls, *call; (call = *at);) {
        first_ms = MIN(first_ms, due_ms(call));
        if (call->state != CALL_DONE) {
            at = &call->next;
            continue;
        }
        *at = call->next;
        d->requests->n--;
        value_arena_close(&call->arena);
        value_arena_close(&call->note_arena);
        call_free_document(d, call->document);
        free(call->bytes);
        free(call);
        timer_within(d, &d->requests->rest, on_rest, REST_MS); /* not for each answer: its pages would have to be made anew for the next */
    }
    return first_ms;
}

/* Once in a turn of the loop, whatever happened in it: so answers have a share of the loop's time, and all calls that want to know whether
 * this node still leads share a question. */
static void on_turn(struct daemon *d)
{
    struct requests *r = d->requests;
    uint64_t now = daemon_now_ms();

    /* While this process stood still nobody's answer could be read, and on a host that did, others could not answer: each call waits anew. */
    for (struct call *call = now - STALL_MS >= r->look_ms ? r->calls : NULL; call; call = call->next) {
        call->begun_ms = now;
        call->latest_ms = call->state == CALL_WAITS ? call->latest_ms : MAX(call->latest_ms, now + CALL_READ_PATIENCE_MS);
    }
    bool in_time = poll_calls(d, now, true);
    in_time &= poll_calls(d, now, false);
    bool can_go_on = call_begin_rounds(d);
    uint64_t next_ms = sweep(d);
    r->look_ms = !in_time || can_go_on ? now : MAX(next_ms, now);
    if (r->look_ms != UINT64_MAX && !uv_is_active((uv_handle_t *)&r->timer.idle)) {
        timer_start(d, &r->timer, on_turn, r->look_ms > now ? r->look_ms - now : NEXT_TURN);
    }
}

void requests_poll(struct daemon *d)
{
    if (d->requests->calls) {
        timer_start(d, &d->requests->timer, on_turn, NEXT_TURN);
    }
}

/* ---------------------------------------------------------------- what happens while calls are under way */

void requests_reply(struct daemon *d, uint64_t from, const void *data, size_t len)
{
    if (len < CALL_REPLY_HEAD + CONTROL_FRAME_SIZE) {
        d->counters.malformed++;
        return;
    }
    struct call *call = call_find(d, big_endian_get(data, 8) & ~CALL_FAVOURED);
    if (!call || call->state != CALL_FORWARDED || call->leader != from) {
        return; /* it was given up, or asked elsewhere, meanwhile */
    }
    const uint8_t *frame = (const uint8_t *)data + CALL_REPLY_HEAD;
    AUTO_ARENA(arena, 1 << 16);
    struct control_reply reply;
    len -= CALL_REPLY_HEAD;
    bool is_read = (len <= 4096 || call->kind == API_EVENTS) && !control_reply_decode_frame(&arena, frame, len, &reply);
    if (call->kind == API_EVENTS) { /* it has asked how far the leader is */
        call->confirmed = is_read && reply.code == CONTROL_DONE && !reply.local;
        call->needed = call->confirmed ? reply.index : 0;
        call_again(call, call->confirmed ? 0 : CALL_AGAIN_MS);
    } else if (is_read && reply.code == CONTROL_NO_QUORUM) { /* that node leads no more, and has done nothing */
        call_again(call, CALL_AGAIN_MS);
    } else {
        call_send(d, call, frame, len);
    }
    requests_poll(d);
}

/* The leader that has it leads no more, or is gone, and what it did with it is not known. */
static void unanswered(struct daemon *d, struct call *call)
{
    uint64_t leader = leader_by_raft(d);
    const char *to = call_open(d, call, NULL) ? value_get_string(call->request.args, "node", NULL) : NULL;

    if (call->kind == API_DAEMON && leader != call->leader && (!to || (leader && streq(members_name(d, leader), to)))) {
        handed_over(d, call); /* asking the new leader would hand the leadership over once more */
    } else if (call->kind == API_CHANGE && !call->request.dry_run) {
        call_no_quorum(d, call);
    } else {
        call_again(call, 0);
    }
}

void requests_disconnected(struct daemon *d, uint64_t id)
{
    FOR_CALLS(call, d) {
        call->from = call->from == id ? 0 : call->from;
        if (call->state == CALL_FORWARDED && call->leader == id) {
            unanswered(d, call);
        }
    }
    requests_poll(d);
}

void requests_role(struct daemon *d)
{
    uint64_t leader = leader_by_raft(d);
    bool leads = d->consensus && consensus_is_leader(d->consensus);

    FOR_CALLS(call, d) {
        bool elects = !leader && call->kind == API_DAEMON; /* then it is known soon whom the leadership went to */
        bool is_for_leader = call->kind != API_NODE && call->kind != API_HOLDER;
        if (call->state == CALL_CONFIRMING) {
            call->index = 0;
            call_again(call, 0); /* another term: the round that it waits for is of this one */
        } else if (call->state == CALL_WAITS && call->kind == API_DAEMON && call->index && !leads) {
            handed_over(d, call);
        } else if (call->state == CALL_PROPOSED ? !leads : call->state == CALL_FORWARDED && is_for_leader && leader != call->leader && !elects) {
            unanswered(d, call);
        }
    }
}

void requests_proposed(struct daemon *d, uint64_t token, uint64_t index)
{
    struct call *call = call_find(d, token);

    if (call && index) {
        call->state = CALL_PROPOSED;
        call->index = index;
        call->latest_ms = call->until_ms;
    }
}

void requests_outcome(struct daemon *d, uint64_t token, const struct outcome *outcome)
{
    struct call *call = call_find(d, token);

    if (call && outcome->code == OUTCOME_NO_QUORUM && !call_is_patient(call)) {
        call_no_quorum(d, call);
    } else if (call && outcome->code != OUTCOME_STALE && outcome->code != OUTCOME_NO_QUORUM && call_confirm(call)) {
        call_outcome(d, call, outcome->code == OUTCOME_DONE && call->request.dry_run ? &call->trial : outcome);
    }
}

void requests_applied(struct daemon *d, uint64_t index, uint64_t request, const struct outcome *outcome)
{
    FOR_CALLS(call, d) {
        if (call->state != CALL_PROPOSED || call->index != index) {
            continue;
        }
        if (call->request.id != request || outcome->code == OUTCOME_STALE) {
            call_again(call, 0); /* another leader's entry took the place, or the decision went stale: nothing was done */
        } else {
            call_outcome(d, call, outcome);
        }
    }
}

void requests_confirmed(void *d, uint64_t round)
{
    ((struct daemon *)d)->requests->confirmed = round;
    requests_poll(d);
}

/* Whoever waits here for this very node's removal: the leader would say that it is done, but speaks to this node no more. */
void requests_gone(struct daemon *d)
{
    FOR_CALLS(call, d) {
        if (call->state < CALL_WORKING && call_open(d, call, NULL) && api_awaits_removal(d->table, &call->request, d->self)) {
            call_finish(d, call, &(struct control_reply){.result = value_row(&call->arena, "settled %d?", true)});
        }
    }
}

/* ---------------------------------------------------------------- begin and end */

void requests_open(struct daemon *d)
{
    d->requests = parts_memory(d, sizeof *d->requests);
    d->requests->look_ms = UINT64_MAX;
}

int requests_listen(struct daemon *d, const struct control_ops *ops)
{
    static const struct control_ops OPS = {.request = on_request};
    struct access *access = &d->requests->access;

    *access = (struct access){.control = access_group(d->config->control_group), .admin = access_group(d->config->admin_group)};
    int rv = control_open(&d->control, &d->loop, d->config->control, access->control, ops ? ops : &OPS, d);
    if (!rv) {
        control_favour(d->control, access->admin);
    } else {
        log_write(LOG_FATAL, "what=\"control socket %s\" error=\"%s\"", d->config->control,
                  rv == -ENOTSOCK ? "there is something else of that name: remove it, or change control: in the node's file" : strerror(-rv));
    }
    return rv;
}

void requests_close(struct daemon *d)
{
    struct requests *r = d->requests;

    control_close(d->control);
    FOR_ALL(answering, r->answering) {
        aside_abandon(answering->aside);
    }
    FOR_CALLS(call, d) {
        call_send(d, call, NULL, 0);
    }
    (void)sweep(d);
    FOR_ALL(report, r->reports) {
        value_arena_close(&report->arena);
        report->args = NULL;
    }
    if (d->workers[WORKER_DOCUMENTS]) {
        (void)worker_await(d->workers[WORKER_DOCUMENTS], -1);
    }
}
