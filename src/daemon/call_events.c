/* Clients that follow the events: each has a call that waits for the next ones. */

#include "daemon/call.h"

#define FOLLOWERS_MAX 16 /* each has one of the control socket's connections for as long as it follows */
#define FOLLOWERS_USER_MAX 12 /* of one user that only looks */
#define FOLLOWERS_ADMINS 4    /* of root and administrators, when there are as many as may be */

/* Whether this node first finds out how far it has to have applied the log, so that no event of before the question is missing. */
static bool catch_up(struct daemon *d, struct call *call)
{
    if (call->confirmed || !call_is_patient(call, daemon_now_ms())) {
        return false;
    }
    if (core_is_leader(d->core)) {
        return !call_confirm(d, call);
    }
    if (!call_ask_index(d, call)) {
        call_again(call, CALL_RETRY_MS);
    }
    return true;
}

/* NULL: it may follow. */
static const char *too_many_follow(const struct daemon *d, const struct call *call)
{
    unsigned n = 0, own = 0;
    for (const struct call *other = d->requests->calls; other; other = other->next) {
        n += other->state == CALL_FOLLOWING;
        own += other->state == CALL_FOLLOWING && other->uid == call->uid;
    }
    if (n >= FOLLOWERS_MAX + (call->favoured ? FOLLOWERS_ADMINS : 0)) {
        return call->favoured ? "20 clients follow the events of this node already" : "16 clients follow the events of this node already";
    }
    return !call->favoured && own >= FOLLOWERS_USER_MAX ? "12 clients of this user follow the events of this node already" : NULL;
}

void call_follow(struct daemon *d, struct call *call)
{
    const char *why = too_many_follow(d, call);
    if (why) {
        call_refuse(d, call, CONTROL_FAILED, why, "ask another node, or try again");
        return;
    }
    if (catch_up(d, call)) {
        return;
    }
    call->state = CALL_FOLLOWING;
    call->wait_until_ms = call->begun_ms + api_events_ms(&call->request);
}

void call_poll_events(struct daemon *d, struct call *call, uint64_t now)
{
    uint64_t seen = d->table->n_history + 1; /* call->index: as far as it was looked */
    if (now < call->wait_until_ms && (call->index == seen || d->table->applied < call->needed)) {
        return;
    }
    bool local = !call->confirmed || d->table->applied < call->needed;
    struct api_view view = requests_view(d, false);
    if (now >= call->wait_until_ms || api_events_due(&view, &call->request)) {
        call_answer(d, call, local);
    }
    call->index = seen;
}
