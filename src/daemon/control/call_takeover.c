#include "daemon/control/call_takeover.h"

#include <stdlib.h>

#include "base/heap.h"
#include "daemon/control/liveness.h"
#include "daemon/control/lost_quorum.h"
#include "daemon/pair/peer.h"
#include "table/vip/stateless.h"

#define POLL_MS 100
/* A takeover request waits this long for the first result of the arbiter program. A node that has just
 * started runs the program by itself within this time. */
#define PROGRAM_WAIT_MS 4000
#define DECIDED_BY_SIZE 64

struct call_takeover
{
    const struct context *context;
    struct call_takeover_deps deps;
    struct lost_quorum *lost_quorum;
    uint64_t stateless_token; /* the last call for which the log had only stateless VIPs */

    /* The following fields are about the call that is being handled. */
    uint64_t token;
    struct liveness_test test;
    bool has_taken_over;
    struct pair_peer peer;
};

struct call_takeover *call_takeover_new(const struct context *context, const struct call_takeover_deps *deps)
{
    struct call_takeover *handler = daemon_alloc(sizeof *handler);

    handler->context = context;
    handler->deps = *deps;
    handler->lost_quorum = lost_quorum_new(context, &(struct lost_quorum_deps){.raft = deps->raft,
                                                                               .fsm = deps->fsm,
                                                                               .members = deps->members,
                                                                               .presence = deps->presence,
                                                                               .arbiter = deps->arbiter});
    return handler;
}

void call_takeover_free(struct call_takeover *handler)
{
    liveness_end(&handler->test);
    lost_quorum_free(handler->lost_quorum);
    free(handler);
}

static void reply_to_takeover_request(const struct call_takeover *handler, struct call *call,
                                      const char *peer, bool has_changed)
{
    CALL_ARENA(arena);
    struct value *result =
        value_row(&arena, "changed %d, node %s, peer %s", has_changed, handler->context->name, peer);

    if (call->request.dry_run) {
        value_put_bool(&arena, result, "dry_run", true);
        value_put_bool(&arena, result, "would_change", has_changed);
    }
    call_finish(call, &(struct control_reply){.result = result});
}

static bool is_leader_and_only_voter(const struct context *context)
{
    int self = context_own_slot(context);

    return self != SLOT_NONE && core_is_leader(context->core) && context->table->voters == 1ull << self;
}

/* Replies to a takeover request on a node whose Raft log has no takeover terms of a pair. The request is
 * rejected, unless this node is already the only voter and the named node is not up. */
static void reply_to_takeover_outside_pair(const struct call_takeover *handler, struct call *call,
                                           const char *name)
{
    const struct context *context = handler->context;
    int named = table_node_find(context->table, name);

    if (context->caught_up && named == SLOT_NONE) {
        call_refuse(call, ERROR_NOT_FOUND, "vipctl node list shows the nodes", "there is no node %.63s",
                    name);
    } else if (is_leader_and_only_voter(context) &&
               core_node_state(context->core, named, daemon_now()) != NODE_STATE_UP) {
        reply_to_takeover_request(handler, call, context->table->nodes[named].name, false);
    } else if (core_has_quorum(context->core, daemon_now())) {
        call_refuse(
            call, ERROR_UNSAFE,
            "to move the VIPs off a running node, use vipctl drain; if a disk hangs, see vipctl status",
            "node %s has a quorum, so there is nothing to take over", context->name);
    } else {
        call_refuse(call, ERROR_UNSAFE,
                    "start the voters that are down; if they are lost for good, see docs/repair/quorum.md",
                    "node %s is not one of the two voters of a pair, so it may lack acknowledged changes",
                    context->name);
    }
}

static bool is_name_of_peer(const struct context *context, const struct pair_peer *peer, const char *name)
{
    int named = table_node_find(context->table, name);

    return named != SLOT_NONE ? context->table->nodes[named].id == peer->id : streq(name, peer->name);
}

static void begin_peer_liveness_test(struct call_takeover *handler, const struct call *call,
                                     const struct pair_peer *peer)
{
    handler->token = call->token;
    handler->has_taken_over = false;
    handler->peer = *peer;
    liveness_begin(&handler->test, handler->deps.members, peer->id, peer->name);
}

static bool refuse_if_peer_answers(struct call_takeover *handler, struct call *call)
{
    return liveness_refuse_if_alive(&handler->test, handler->deps.members, handler->deps.presence, call);
}

/* Takes over from the other node of the pair, which has stayed silent. If the arbiter is a program, this
 * function first waits up to PROGRAM_WAIT_MS for its result. If the program refuses, the request is rejected
 * unless it has --force. */
static void take_over_unless_arbiter_refuses(struct call_takeover *handler, struct call *call)
{
    struct api_pair pair = arbiter_get_state(handler->deps.arbiter);
    bool has_program = pair_get_arbiter_kind(&pair.terms) == ARBITER_PROGRAM;
    char decided_by[DECIDED_BY_SIZE];

    if (has_program && pair.state == API_ARBITER_IDLE &&
        daemon_now_ms() < handler->test.begun_ms + PROGRAM_WAIT_MS) {
        return;
    }
    if (has_program && pair.state == API_ARBITER_REFUSED && !call->request.force) {
        call_refuse(
            call, ERROR_PEER_ALIVE,
            "start that node; or use --force to take over anyway, which loses the changes that it made since",
            "the arbiter %s refuses: node %s may have taken over before it failed", pair.terms.arbiter,
            pair.peer);
        return;
    }
    if (call->request.dry_run) {
        reply_to_takeover_request(handler, call, pair.peer, true);
        return;
    }
    TEXT_PRINT(decided_by, "vipctl takeover of uid %u", call->uid);
    handler->has_taken_over =
        arbiter_take_over_by_hand(handler->deps.arbiter, handler->peer.terms.number, decided_by,
                                  fsm_get_stored_table(handler->deps.fsm), call->request.force);
    if (!handler->has_taken_over) {
        call_refuse(call, ERROR_PEER_ALIVE, "vipctl status shows whether that node is back",
                    "the Raft log changed during the test, so node %s may still be running",
                    handler->peer.name);
    }
}

static bool log_has_only_stateless_vips(struct fsm *fsm)
{
    AUTO_FREE struct table *table = fsm_build_stored_table(fsm);

    if (table == NULL) {
        return false;
    }
    FOR_USED_VIPS(slot, vip, table) {
        if (!stateless_applies_to_vip(table, vip)) {
            return false;
        }
    }
    return true;
}

/* A program that cannot know that the named nodes are off sets `only_stateless`. It sees neither the entries
 * that this node has yet to apply, nor the log of a node to which the request is forwarded. */
static bool refuse_if_vip_is_exclusive(struct call_takeover *handler, struct call *call)
{
    if (handler->stateless_token == call->token ||
        !value_get_bool(call->request.args, "only_stateless", false)) {
        return false;
    }
    if (log_has_only_stateless_vips(handler->deps.fsm)) {
        handler->stateless_token = call->token;
        return false;
    }
    call_refuse(call, ERROR_UNSAFE, "make sure that the nodes are off, and run vipctl takeover",
                "the log of %s may have an exclusive VIP", handler->context->name);
    return true;
}

static void advance_takeover_request(struct call_takeover *handler, struct call *call)
{
    const char *name = value_get_string(call->request.args, "peer", "");
    bool is_begun = handler->token == call->token;
    struct pair_peer peer;

    if (refuse_if_vip_is_exclusive(handler, call)) {
        return;
    }
    if (!is_begun && lost_quorum_handle(handler->lost_quorum, call)) {
        return;
    }
    if (value_get(call->request.args, "peers") != NULL && handler->context->table->pair.number != 0) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, "vipctl status shows the command",
                    "name only the node that the cluster is waiting for");
        return;
    }
    if (!call->local && !is_begun) {
        call_refuse(call, ERROR_UNSAFE, "vipctl status shows the state",
                    "the cluster is not waiting for node %.63s", name);
        return;
    }
    /* The pair's takeover terms disappear from the log when this request or the arbiter has taken over, or
     * when the other node is back. */
    if (!pair_peer_find(handler->context, handler->deps.raft, &peer)) {
        if (!is_begun) {
            reply_to_takeover_outside_pair(handler, call, name);
        } else if (is_leader_and_only_voter(handler->context)) {
            reply_to_takeover_request(handler, call, handler->peer.name, handler->has_taken_over);
        } else if (!handler->has_taken_over) {
            (void)refuse_if_peer_answers(handler, call);
        }
        return;
    }
    if (!is_name_of_peer(handler->context, &peer, name)) {
        call_refuse(call, ERROR_NOT_FOUND,
                    "run the command on the surviving node, and name the node that is powered off",
                    "the other node of this pair is %s, not %.63s", peer.name, name);
        return;
    }
    if (!is_begun) {
        begin_peer_liveness_test(handler, call, &peer);
    }
    if (refuse_if_peer_answers(handler, call)) {
        return;
    }
    if (liveness_count_silence(&handler->test)) {
        take_over_unless_arbiter_refuses(handler, call);
    }
    if (presence_is_test_round_due(handler->deps.presence)) {
        presence_solicit_peer_and_gateway(handler->deps.presence, peer.id);
    }
}

void call_takeover_handle(struct call_takeover *handler, struct call *call)
{
    const struct call *current = call_find(call->calls, handler->token);

    call_again(call, POLL_MS);
    if ((current != NULL && current != call && current->state != CALL_DONE) ||
        lost_quorum_is_busy(handler->lost_quorum, call)) {
        return; /* Takeover requests are handled one at a time. */
    }
    advance_takeover_request(handler, call);
    if (call->state == CALL_DONE) {
        liveness_end(&handler->test);
    }
}

void call_takeover_receive_report(struct call_takeover *handler, const struct call *call)
{
    lost_quorum_receive_report(handler->lost_quorum, call);
}

void call_takeover_time_out(struct call_takeover *handler, struct call *call)
{
    bool has_taken_over = handler->token == call->token && handler->has_taken_over;

    if (lost_quorum_time_out(handler->lost_quorum, call)) {
        return;
    }
    call_refuse(
        call, ERROR_TIMEOUT, "vipctl status shows the state; --timeout allows more time", "%s",
        has_taken_over
            ? "this node is taking over, but has not yet written that to its disk"
            : "the test that the other node is powered off did not finish in time; nothing was changed");
}
