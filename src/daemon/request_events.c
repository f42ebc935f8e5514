/* What happens while clients' requests are under way: answers of other nodes, entries that are applied, another leader. */

#include "daemon/call.h"

#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"

void requests_forwarded(struct daemon *d, uint64_t from, const void *data, size_t len)
{
    if (len < CALL_FORWARD_HEAD) {
        d->counters.malformed++;
        return;
    }
    uint64_t number = big_endian_get(data, 8);
    uint32_t uid = (uint32_t)big_endian_get((const uint8_t *)data + 8, 4);
    bool favoured = uid == 0 || (number & CALL_FAVOURED) != 0;
    struct call *call = call_new(d, favoured, (const uint8_t *)data + CALL_FORWARD_HEAD, len - CALL_FORWARD_HEAD);
    if (!call) {
        return;
    }
    call->from = from;
    call->corr = number;
    call->uid = uid;
    call->favoured = favoured;
    call_begin(d, call);
}

/* The leader's reply says that it leads no more: the small reply is looked into. */
static bool says_no_quorum(const uint8_t *frame, size_t len)
{
    struct value_arena arena;
    struct control_reply reply;
    if (len <= CONTROL_FRAME_SIZE || len > 4096) {
        return false;
    }
    value_arena_init(&arena, 1 << 16);
    bool no = !control_reply_decode(&arena, frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, &reply) &&
              reply.code == CONTROL_NO_QUORUM;
    value_arena_close(&arena);
    return no;
}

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
    if (call->kind == API_EVENTS) {
        call_take_index(call, frame, len - CALL_REPLY_HEAD);
    } else if (says_no_quorum(frame, len - CALL_REPLY_HEAD)) {
        call_again(call, CALL_RETRY_MS);
    } else {
        call_send(d, call, frame, len - CALL_REPLY_HEAD);
    }
    requests_poll(d);
}

/* The leadership went from the leader that was asked to hand it over. */
static void handed_over(struct daemon *d, struct call *call)
{
    struct outcome outcome = {.code = OUTCOME_DONE, .index = d->table->applied}; /* a change without an entry of its own */
    call_outcome(d, call, &outcome);
}

/* The leader that it was forwarded to leads no more, or is gone, and what it did with it is not known. */
static void unanswered(struct daemon *d, struct call *call)
{
    uint64_t leader = d->consensus ? consensus_leader(d->consensus) : 0;
    call_reopen(d, call);
    if (call->kind == API_DAEMON && leader != call->leader) {
        const char *to = value_as_string(value_get(call->request.args, "node"), NULL);
        if (!to || (leader && strcmp(members_name(d, leader), to) == 0)) {
            handed_over(d, call); /* asking the new leader would hand the leadership over once more */
            return;
        }
    }
    call->proposed = call->proposed || call->kind == API_CHANGE;
    call_again(call, 0);
}

void requests_disconnected(struct daemon *d, uint64_t id)
{
    for (struct call *call = d->requests ? d->requests->calls : NULL; call; call = call->next) {
        if (call->state == CALL_FORWARDED && call->leader == id) {
            unanswered(d, call);
        }
        if (!call->local && call->from == id) {
            call->from = 0;
        }
    }
    requests_poll(d);
}

void requests_proposed(struct daemon *d, uint64_t token, uint64_t index)
{
    struct call *call = call_find(d, token);
    if (!call) {
        return;
    }
    if (index) {
        call->state = CALL_PROPOSED;
        call->index = index;
        call->proposed = true;
    } else {
        call_again(call, CALL_RETRY_MS);
    }
}

void requests_outcome(struct daemon *d, uint64_t token, const struct outcome *outcome)
{
    struct call *call = call_find(d, token);
    if (!call) {
        return;
    }
    bool late = daemon_now_ms() >= call->begun_ms + CALL_CHANGE_PATIENCE_MS;
    if (outcome->code == OUTCOME_NO_QUORUM && late) {
        call_no_quorum(d, call);
    } else if (outcome->code == OUTCOME_STALE || outcome->code == OUTCOME_NO_QUORUM) {
        call_again(call, CALL_RETRY_MS);
    } else if (call_confirm(d, call)) {
        call_outcome(d, call, outcome->code == OUTCOME_DONE && call->request.dry_run ? &call->trial : outcome);
    }
}

void requests_applied(struct daemon *d, uint64_t index, uint64_t request, const struct outcome *outcome)
{
    for (struct call *call = d->requests ? d->requests->calls : NULL; call; call = call->next) {
        if (call->state == CALL_READY && call->stalled) {
            call->retry_at_ms = 0;
        }
        if (call->state != CALL_PROPOSED || call->index != index) {
            continue;
        }
        if (call->request.id != request || outcome->code == OUTCOME_STALE) {
            call->index = 0;
            call_again(call, 0); /* another leader's entry took the place, or the decision went stale: decide anew */
        } else {
            call_outcome(d, call, outcome);
        }
    }
}

void requests_role(struct daemon *d)
{
    bool leads = d->consensus && consensus_is_leader(d->consensus);
    uint64_t leader = d->consensus ? consensus_leader(d->consensus) : 0;
    for (struct call *call = d->requests ? d->requests->calls : NULL; call; call = call->next) {
        if (call->state == CALL_CONFIRMING) {
            call_again(call, 0); /* another term: the round that it waits for is of this one */
        }
        if (call->state == CALL_PROPOSED && !leads) {
            call->index = 0;
            call_again(call, 0);
        }
        if (call->kind == API_DAEMON && call->state == CALL_READY && call->index && !leads) {
            handed_over(d, call);
        }
        bool elects = !leader && call->kind == API_DAEMON; /* then it is known soon whom the leadership went to */
        if (call->state == CALL_FORWARDED && call->kind != API_NODE && call->kind != API_HOLDER && d->consensus && leader != call->leader && !elects) {
            unanswered(d, call);
        }
    }
}

void requests_confirmed(struct daemon *d, uint64_t round)
{
    if (d->requests) {
        d->requests->confirmed = round;
        requests_poll(d);
    }
}

/* Whoever waits here for this very node's removal: the leader would say that it is done, but speaks to this node no more. */
void requests_gone(struct daemon *d)
{
    for (struct call *call = d->requests ? d->requests->calls : NULL; call; call = call->next) {
        call_reopen(d, call);
        if (call->state != CALL_DONE && api_awaits_removal(d->table, &call->request, d->self)) {
            struct value *result = value_map(&call->arena);
            struct control_reply reply = {.result = result};
            value_put_bool(&call->arena, result, "settled", true);
            call_finish(d, call, &reply);
        }
    }
}
