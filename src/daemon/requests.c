/* Clients' requests: answered here, or passed on to the leader and answered with its reply.
 *
 * Happy path: a request comes from the control socket; on the leader a change becomes a command, is proposed, and is
 * answered when its entry has been applied; elsewhere it goes to the leader over the peer connection and the
 * reply comes back the same way. Failure modes: no leader (waited for until the request's time is up, then exit code 4; what
 * is only read is answered from this node's own view); the leader changes half way (asked again: the request's id makes
 * sure that a change is done once); a decision went stale (made anew on the new table); the client went away (the
 * reply is dropped by the control socket). */

#include "daemon/call.h"
#include "daemon/backends.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/process/aside.h"
#include "io/process/pages.h"

#define STALL_MS 50 /* so late the calls are looked after only where the process stood still */
#define TURN_MS 5 /* for all calls together, then the loop turns */
#define REST_MS 1000
#define TIMEOUT_MS 10000u     /* for a leader, when the client does not say */

/* ---------------------------------------------------------------- where it is answered */

static bool in_group(void *ud, gid_t group)
{
    return control_in_group(ud, group);
}

static bool is_admins(const struct daemon *d, const struct call *call)
{
    const char *hint;
    return call->local ? access_refusal(&d->requests->access, call->uid, in_group, call->local, true, &hint) == NULL : call->favoured;
}

static void dispatch(struct daemon *d, struct call *call)
{
    bool leads = core_is_leader(d->core);
    if (call->kind == API_CHANGE && !core_speaks(d->core, daemon_now())) {
        leads = false; /* others may lead by now: a refusal would speak of an old table */
    }
    if (call->kind == API_OWN || call->kind == API_UNKNOWN || (call->kind == API_REPORT && call->local)) {
        call_answer(d, call, false);
        return;
    }
    if (call->kind == API_REPORT && !call->local) {
        if (strcmp(call->request.op, "node.report") == 0) {
            reports_take(d, call);
        } else {
            (strncmp(call->request.op, "notify.", 7) == 0 ? notices_reported : backends_reported)(d, call->from, &call->request);
        }
        call->state = CALL_DONE;
        return;
    }
    if (call->kind == API_NODE) {
        (strcmp(call->request.op, "invite") == 0 ? call_invite : call_key)(d, call);
        return;
    }
    if (call->kind == API_HOLDER) {
        call_announce(d, call);
        return;
    }
    if (call->kind == API_EVENTS) {
        call_follow(d, call);
        return;
    }
    if (leads && !(call->kind == API_DAEMON && call->index && core_leader(d->core) != d->self)) {
        call_lead(d, call);
        return;
    }
    if (call->kind == API_DAEMON && call->index) {
        struct outcome outcome = {.code = OUTCOME_DONE};
        call_outcome(d, call, &outcome); /* handed over */
        return;
    }
    if (!call->local && !call->guest) {
        call_no_quorum(d, call); /* the asker finds the new leader */
        return;
    }
    if (strcmp(call->request.op, "doctor") == 0) {
        reports_tell(d); /* it arrives first */
    }
    if (call_forward(d, call, core_leader(d->core))) {
        return;
    }
    uint64_t now = daemon_now_ms();
    if (call->kind == API_READ && !call_is_patient(call, now)) {
        call_answer_alone(d, call);
        return;
    }
    if (call->kind == API_CHANGE && !call->proposed && !call_is_patient(call, now)) {
        call_no_quorum(d, call);
        return;
    }
    call_again(call, CALL_RETRY_MS);
}

/* ---------------------------------------------------------------- time */

static void poll_waiting(struct daemon *d, struct call *call, uint64_t now)
{
    bool bad = false;
    struct api_view view = requests_view(d, false);
    call->hurried = now < call->retry_at_ms;
    if (call->hurried) {
        return;
    }
    call->retry_at_ms = now + 3 + (uint64_t)d->table->vips_end / 500; /* it looks at every VIP */
    if (!core_is_leader(d->core)) {
        call_again(call, 0);
    } else if (api_settled(&view, &call->request, &bad)) {
        if (call_confirm(d, call)) { /* what it has heard may be old, too */
            call_answer(d, call, false);
        }
    } else if (bad || now >= call->wait_until_ms) {
        call_answer(d, call, false);
    } else {
        call->confirmed = false;
    }
}

/* Nobody has confirmed that this node leads, or the leader has not said how far it is. */
static void poll_unconfirmed(struct daemon *d, struct call *call, uint64_t now)
{
    if (call->state == CALL_CONFIRMING) {
        call_look_at_round(d, call);
    }
    bool waits = call->state == CALL_CONFIRMING || (call->state == CALL_FORWARDED && call->kind == API_EVENTS);
    if (!waits || call->kind == API_WAIT || call_is_patient(call, now)) {
        return;
    }
    if (call->kind == API_EVENTS) {
        call_again(call, 0);
    } else if (call->kind == API_READ && call->local) {
        call_answer_alone(d, call);
    } else {
        call_no_quorum(d, call);
    }
}

static void judge(struct daemon *d, struct call *call);

static void poll_call(struct daemon *d, struct call *call, uint64_t now)
{
    if (!call->judged || (!call->open && (call->state != CALL_FORWARDED || now >= call->until_ms))) {
        judge(d, call);
        if (call->state == CALL_DONE || !call->open) {
            return;
        }
    }
    poll_unconfirmed(d, call, now);
    if (call->state == CALL_READY && now >= call->retry_at_ms) {
        call->crowded = false;
        dispatch(d, call);
    }
    if (call->state == CALL_WAITING) {
        poll_waiting(d, call, now);
    }
    if (call->state == CALL_FOLLOWING) {
        call_poll_events(d, call, now);
    }
    if (call->state != CALL_DONE && call->state != CALL_READING && now >= call->until_ms) {
        if (call->crowded) {
            struct control_reply reply = {.code = CONTROL_TIMEOUT, .error = "other documents are being looked at", .hint = "try again", .retry = true};
            call_finish(d, call, &reply);
        } else if (call->kind == API_READ || call->kind == API_EVENTS) {
            call_answer_alone(d, call);
        } else if (call->kind == API_NODE || call->kind == API_HOLDER) {
            call_no_node(d, call);
        } else if (call->state == CALL_WAITING) {
            call_answer(d, call, false);
        } else {
            call_no_quorum(d, call);
        }
    }
}

/* What was answered needed the scratch memory, some of it a lot: at rest it takes no room. */
static void on_rest(uv_timer_t *timer)
{
    struct requests *r = ((struct daemon *)timer->data)->requests;
    pages_give_back(&r->scratch, sizeof r->scratch);
}

static void sweep(struct daemon *d)
{
    struct requests *r = d->requests;
    unsigned before = r->n;
    for (struct call **at = &r->calls; *at;) {
        struct call *call = *at;
        if (call->state != CALL_DONE) {
            at = &call->next;
            continue;
        }
        *at = call->next;
        r->n--;
        value_arena_close(&call->arena);
        value_arena_close(&call->note_arena);
        call_free_document(d, call->document);
        free(call->bytes);
        free(call);
    }
    if (r->n < before && !uv_is_active((uv_handle_t *)&r->rest)) {
        uv_timer_start(&r->rest, on_rest, REST_MS, 0); /* not for each answer: its pages would have to be made anew for the next */
    }
}

static void on_timer(uv_timer_t *timer)
{
    requests_poll(timer->data);
}

/* When a call is to be looked after though nothing happens: its own times. Events, answers of others and committed entries each have
 * the calls looked after as they come. */
static uint64_t next_look_ms(const struct call *call, uint64_t now)
{
    uint64_t at = call->state == CALL_READING ? UINT64_MAX : call->until_ms;
    uint64_t patient = call->begun_ms + CALL_READ_PATIENCE_MS;
    if ((call->state == CALL_CONFIRMING || call->state == CALL_FORWARDED) && patient > now) {
        at = patient < at ? patient : at;
    } else if (call->state == CALL_READY) {
        at = call->retry_at_ms < at ? call->retry_at_ms : at;
    } else if (call->state == CALL_WAITING || call->state == CALL_FOLLOWING) {
        uint64_t own = call->hurried ? call->retry_at_ms : call->wait_until_ms;
        at = own < at ? own : at;
    }
    return at;
}

static uint64_t next_poll_ms(const struct requests *r, uint64_t now)
{
    uint64_t at = UINT64_MAX;
    for (const struct call *call = r->calls; call; call = call->next) {
        uint64_t own = next_look_ms(call, now);
        at = own < at ? own : at;
    }
    return at > now ? at - now : 0;
}

/* Every call once, those that were not reached the last time first; false: there was no time for some of them. What a user may
 * ask for takes up to some milliseconds each, and the loop has heartbeats to send. */
static bool poll_some(struct daemon *d, uint64_t now, bool favoured, uint64_t *next)
{
    uint64_t end = daemon_now_ms() + TURN_MS / 2, from = *next;
    for (int round = 0; round < 2; round++) {
        for (struct call *call = d->requests->calls; call; call = call->next) {
            if (call->state == CALL_DONE || call->favoured != favoured || (call->token <= from) != (round == 0)) {
                continue; /* calls stand with the newest first: what is left is older */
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

/* Those of administrators have half of the time for themselves, however many others there are. */
static bool poll_calls(struct daemon *d, uint64_t now)
{
    bool all = poll_some(d, now, true, &d->requests->next[0]);
    return poll_some(d, now, false, &d->requests->next[1]) && all;
}

/* While this process stood still nobody's answer could be read, and on a host that did, others could not answer: each call waits anew. */
static void excuse_stall(struct requests *r, uint64_t now)
{
    if (now - STALL_MS < r->look_ms) {
        return;
    }
    for (struct call *call = r->calls; call; call = call->next) {
        call->begun_ms = now;
    }
}

/* Once in a turn of the loop, whatever happened in it: so answers have a share of the loop's time, and all calls that want to know whether
 * this node still leads share a question. */
static void on_turn(uv_idle_t *idle)
{
    struct daemon *d = idle->data;
    struct requests *r = d->requests;
    uint64_t now = daemon_now_ms();
    uv_idle_stop(idle);
    excuse_stall(r, now);
    bool in_time = poll_calls(d, now), can_go_on = call_begin_rounds(d);
    sweep(d);
    r->look_ms = now;
    if (!in_time || can_go_on) {
        requests_poll(d);
    } else if (r->calls) {
        uint64_t wait_ms = next_poll_ms(r, now);
        r->look_ms += wait_ms;
        uv_timer_start(&r->timer, on_timer, wait_ms, 0);
    } else {
        r->look_ms = UINT64_MAX;
    }
}

void requests_poll(struct daemon *d)
{
    if (d->requests && d->requests->calls) {
        uv_idle_start(&d->requests->turn, on_turn);
    }
}

/* ---------------------------------------------------------------- a new call */

/* NULL: it may be done for this client. The node that took a request from its client judged it already. */
static const char *refusal(struct daemon *d, const struct call *call, const char **ret_hint)
{
    bool changes = ((call->kind == API_CHANGE || call->kind == API_HOLDER) && !call->request.dry_run) ||
                   call->kind == API_DAEMON ||
                   (strcmp(call->request.op, "export") == 0 && value_as_bool(value_get(call->request.args, "secrets"), false)) ||
                   (call->kind == API_NODE && strcmp(call->request.op, "key.show") != 0);

    return !call->local ? NULL
                        : access_refusal(&d->requests->access, call->uid, in_group, call->local, changes, ret_hint);
}

/* A client's first attempt may come without an index of before it (client/ask.c). Should it reach the leader after a repetition that was done and is
 * forgotten, it is known by this one. */
static void date(struct daemon *d, struct call *call)
{
    if (call->local && !call->request.has_since && d->replica.caught_up && control_request_date(&call->bytes, &call->len, d->table->applied) == 0) {
        call->request.has_since = true;
        call->request.since = d->table->applied;
    }
}

/* Reads what is asked, and whether it may be done; or the call waits for room, or is refused. */
static void judge(struct daemon *d, struct call *call)
{
    const char *why = NULL, *hint = NULL;
    if (!call_open(d, call, &why)) {
        if (why) {
            call_refuse(d, call, call->arena.starved ? CONTROL_FAILED : CONTROL_USAGE, why, NULL);
        } else if (call->judged && daemon_now_ms() >= call->until_ms) {
            call_no_quorum(d, call); /* it was passed on before */
        } else if (daemon_now_ms() >= call->until_ms) {
            call_refuse(d, call, CONTROL_TIMEOUT, "other large requests take the room of this one; nothing was changed", "try again");
        } else {
            call->retry_at_ms = daemon_now_ms() + CALL_RETRY_MS; /* 0: the timer would run without a pause */
        }
        return;
    }
    if (call->judged) {
        return;
    }
    call->judged = true;
    call->until_ms = call->begun_ms + (call->request.timeout_ms ? call->request.timeout_ms : TIMEOUT_MS);
    call->kind = api_kind(call->request.op);
    call->favoured = is_admins(d, call);
    why = refusal(d, call, &hint);
    if (why) {
        call_refuse(d, call, CONTROL_FAILED, why, hint);
    } else if (call->kind == API_CHANGE && !call->request.id) {
        call_refuse(d, call, CONTROL_USAGE, "a change needs an id, so that it is done once", NULL);
    } else if (call->kind == API_CHANGE) {
        date(d, call);
    }
}

void call_begin(struct daemon *d, struct call *call)
{
    struct requests *r = d->requests;
    call->token = ++r->tokens;
    call->begun_ms = daemon_now_ms();
    call->next = r->calls;
    r->calls = call;
    r->n++;
    call->until_ms = call->begun_ms + TIMEOUT_MS;
    judge(d, call);
    requests_poll(d);
}

static void on_request(void *ud, struct control_call *local, const void *bytes, size_t len, uid_t uid)
{
    struct daemon *d = ud;
    struct call *call = call_new(d, true, bytes, len);
    if (!call) {
        control_drop(local);
        return;
    }
    call->local = local;
    call->uid = uid;
    call_begin(d, call);
}

/* ---------------------------------------------------------------- begin and end */

int requests_open(struct daemon *d)
{
    static const struct control_ops OPS = {.request = on_request};
    d->requests = parts_memory(d, sizeof *d->requests);
    timer_open(d, &d->requests->timer, d);
    timer_open(d, &d->requests->rest, d);
    idle_open(d, &d->requests->turn);
    d->requests->access.control = access_group(d->config->control_group);
    d->requests->access.admin = access_group(d->config->admin_group);
    reports_open(d);
    int rv = control_open(&d->control, &d->loop, d->config->control, d->requests->access.control, &OPS, d);
    if (!rv) {
        control_favour(d->control, d->requests->access.admin);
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
    d->control = NULL;
    if (!r) {
        return;
    }
    for (struct call *call = r->calls; call; call = call->next) {
        if (call->local) {
            control_drop(call->local);
            call->local = NULL;
        }
        call->state = CALL_DONE;
    }
    sweep(d);
    reports_close(r->reports);
    aside_abandon(r->answering[0].aside);
    aside_abandon(r->answering[1].aside);
    r->answering[0].aside = r->answering[1].aside = NULL;
}
