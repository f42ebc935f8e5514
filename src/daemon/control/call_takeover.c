/* Handles an administrator's takeover; see call_takeover.h. */

#include "daemon/control/call_takeover.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "base/heap.h"
#include "daemon/cluster/forward.h"
#include "daemon/control/liveness.h"
#include "daemon/pair/peer.h"
#include "table/timing.h"
#include "table/vip/stateless.h"

#define POLL_MS 100
/* A takeover request waits this long for the first result of the arbiter program. A node that has just
 * started runs the program by itself within this time. */
#define PROGRAM_WAIT_MS 4000
#define DECIDED_BY_SIZE 64
#define REPORT_WAIT_MS 3000u /* how long a running member may take to report */
#define PROBE_ROUNDS_MIN 2   /* so that one lost frame hides no running host */
#define REPORT_ARENA_BYTES 8192
#define NAMES_SIZE (NODES_MAX * NAME_SIZE)

/* What a running member reports of itself. */
struct member_report
{
    uint64_t term;
    uint64_t last_term, last_index;
    bool is_changing_epoch; /* It depends on the nodes of an unfinished takeover. */
};

struct call_takeover
{
    const struct context *context;
    struct call_takeover_deps deps;

    /* The following fields are about the call that is being handled. Sets and arrays are by slot. */
    uint64_t token;
    struct liveness_test test;
    /* The takeover number of the pair's terms, if those cover the request, or else 0. Both logs of such a
     * pair have every committed entry, so no reports are needed. */
    uint64_t pair_number;
    uint64_t reported;
    bool has_taken_over;
    uint32_t epoch; /* the epoch that this node has begun, unless the pair's terms cover the request */
    int64_t last_event_ms;
    struct member_report reports[NODES_MAX];
};

struct call_takeover *call_takeover_new(const struct context *context, const struct call_takeover_deps *deps)
{
    struct call_takeover *handler = daemon_alloc(sizeof *handler);

    handler->context = context;
    handler->deps = *deps;
    return handler;
}

static void end_request(struct call_takeover *handler)
{
    liveness_end(&handler->test);
    handler->token = 0;
}

void call_takeover_free(struct call_takeover *handler)
{
    end_request(handler);
    free(handler);
}

static uint64_t get_members(const struct table *table)
{
    uint64_t members = 0;

    FOR_NODES(slot, table) {
        members |= 1ull << slot;
    }
    return members;
}

static const char *join_names(const struct table *table, uint64_t nodes, char ret[NAMES_SIZE])
{
    struct buffer text = buffer_from_array(ret, NAMES_SIZE);

    FOR_BITS(slot, nodes) {
        buffer_print(&text, "%s%s", text.used > 0 ? " " : "", table->nodes[slot].name);
    }
    return ret;
}

/* ---------------------------------------------------------------- The reports of the running members */

static struct member_report make_own_report(const struct call_takeover *handler)
{
    const struct consensus *consensus = raft_node_consensus(handler->deps.raft);
    const struct replica *replica = fsm_replica(handler->deps.fsm);

    if (consensus == NULL) {
        return (struct member_report){0};
    }
    return (struct member_report){
        .term = consensus_term(consensus),
        .last_term = replica->last_term,
        .last_index = replica->last_index,
        .is_changing_epoch =
            consensus_is_between_epochs(consensus) || handler->context->table->epoch.awaited != 0,
    };
}

static void request_reports(const struct call_takeover *handler, const struct table *table)
{
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args = value_row(&arena, "query %d", true);

    FOR_EACH_NODE(slot, node, table) {
        /* A member that cannot be reached is noticed by its missing report. */
        (void)forward_notify_node(handler->deps.members, node->id, "takeover.report", args, &arena);
    }
}

static void send_report(const struct call_takeover *handler, uint64_t to)
{
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    struct member_report own = make_own_report(handler);
    const struct value *args = value_row(&arena, "term %ju, last_term %ju, last_index %ju, changing %d",
                                         own.term, own.last_term, own.last_index, own.is_changing_epoch);

    /* The other node repeats its query. */
    (void)forward_notify_node(handler->deps.members, to, "takeover.report", args, &arena);
}

void call_takeover_receive_report(struct call_takeover *handler, const struct call *call)
{
    const struct value *args = call->request.args;

    if (value_get_bool(args, "query", false)) {
        send_report(handler, call->from);
        return;
    }
    int slot = table_node_by_id(fsm_get_stored_table(handler->deps.fsm), call->from);
    if (slot == SLOT_NONE) {
        return;
    }
    handler->reported |= 1ull << slot;
    handler->reports[slot] = (struct member_report){
        .term = value_get_uint(args, "term", 0),
        .last_term = value_get_uint(args, "last_term", 0),
        .last_index = value_get_uint(args, "last_index", 0),
        .is_changing_epoch = value_get_bool(args, "changing", false),
    };
}

/* Returns the slot of the member with the newest log. Among equals, that is `self`. */
static int find_newest_log(const struct call_takeover *handler, int self)
{
    int newest = self;

    FOR_BITS(slot, handler->reported) {
        const struct member_report *report = &handler->reports[slot];
        const struct member_report *best = &handler->reports[newest];
        if (report->last_term > best->last_term ||
            (report->last_term == best->last_term && report->last_index > best->last_index)) {
            newest = slot;
        }
    }
    return newest;
}

/* ---------------------------------------------------------------- The tests before a takeover */

/* Probes the named members in turn. Returns whether all have been silent for long enough. A sign of life
 * rejects the request. */
static bool test_named_members(struct call_takeover *handler, const struct table *table, struct call *call)
{
    uint64_t running = handler->test.named & handler->reported;

    if (running != 0) {
        liveness_refuse_running_daemon(call, table->nodes[__builtin_ctzll(running)].name);
        return false;
    }
    if (!liveness_advance(&handler->test, handler->deps.members, handler->deps.presence, call)) {
        return false;
    }
    /* A host whose daemon has just died keeps its VIPs for the rest of its lease. */
    uint64_t promise_ms = timing_get_effective(table).promise_ms;
    return handler->test.n_rounds >= PROBE_ROUNDS_MIN &&
           daemon_now_ms() >= handler->test.begun_ms + promise_ms;
}

/* Returns whether all members that were not named have reported. If one stays silent, the request is
 * rejected. */
static bool test_other_members(const struct call_takeover *handler, const struct table *table,
                               struct call *call)
{
    uint64_t missing = get_members(table) & ~handler->test.named & ~handler->reported;
    char names[NAMES_SIZE];

    if (missing != 0 && daemon_now_ms() >= handler->test.begun_ms + REPORT_WAIT_MS) {
        call_refuse(call, ERROR_UNSAFE, "start every node that is not off, and name all the others",
                    "these nodes do not respond either, and may hold VIPs: %s",
                    join_names(table, missing, names));
    }
    return missing == 0;
}

/* Returns whether a node is connected that the new configuration would not have, and would not wait for. */
static bool is_unlisted_member_connected(const struct call_takeover *handler, const struct table *table)
{
    size_t n_ids = 0;
    const uint64_t *ids = members_unlisted(handler->deps.members, &n_ids);

    FOR_FIRST(id, ids, n_ids) {
        if (table_node_by_id(table, *id) == SLOT_NONE &&
            peers_is_connected(members_peers(handler->deps.members), *id)) {
            return true;
        }
    }
    FOR_BITS(slot, handler->reported) {
        if (!table->nodes[slot].listed) {
            return true;
        }
    }
    return false;
}

/* Returns whether the running members can elect a leader by themselves. */
static bool can_continue_unaided(const struct call_takeover *handler, const struct table *table)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n_servers =
        consensus_servers(raft_node_consensus(handler->deps.raft), servers, CONSENSUS_SERVERS_MAX);
    unsigned n_voters = 0;
    unsigned n_running = 0;

    FOR_FIRST(server, servers, MIN(n_servers, CONSENSUS_SERVERS_MAX)) {
        int slot = table_node_by_id(table, server->id);
        bool is_running = slot != SLOT_NONE && has_bit(handler->reported, slot) &&
                          !handler->reports[slot].is_changing_epoch;
        if (server->role == CONSENSUS_VOTER) {
            n_voters++;
            n_running += is_running;
        }
    }
    return n_running > n_voters / 2;
}

/* ---------------------------------------------------------------- The takeover */

static struct value *make_result(const struct call_takeover *handler, struct value_arena *arena,
                                 const struct call *call, const char *peer, bool has_changed)
{
    struct value *result =
        value_row(arena, "changed %d, node %s, peer %s", has_changed, handler->context->name, peer);

    if (call->request.dry_run) {
        value_fill(arena, result, "dry_run %d, would_change %d", true, has_changed);
    }
    return result;
}

static void reply_with_success(const struct call_takeover *handler, struct call *call, bool has_changed)
{
    const struct liveness_test *test = &handler->test;
    CALL_ARENA(arena);
    struct value *result =
        make_result(handler, &arena, call, test->nodes[__builtin_ctzll(test->named)].name, has_changed);

    if (handler->pair_number == 0) {
        struct value *peers = value_array(&arena);
        FOR_BITS(slot, test->named) {
            value_push(&arena, peers, value_string(&arena, test->nodes[slot].name));
        }
        value_fill(&arena, result, "peers %p, last_event_ms %jd", peers, handler->last_event_ms);
    }
    call_finish(call, &(struct control_reply){.result = result});
}

static void take_over_here(struct call_takeover *handler, const struct table *table, struct call *call)
{
    char names[NAMES_SIZE];
    uint64_t highest_term = 0;

    if (can_continue_unaided(handler, table)) {
        call_refuse(call, ERROR_UNSAFE, "vipctl status shows what they are waiting for",
                    "the running nodes are a majority of the voters, so there is nothing to take over");
        return;
    }
    if (is_unlisted_member_connected(handler, table)) {
        call_refuse(call, ERROR_UNSAFE,
                    "run the command on the node that was added last, or switch that node off",
                    "a running node was added after the end of the log of %s", handler->context->name);
        return;
    }
    handler->last_event_ms = table->history[(table->n_history - 1) % HISTORY_MAX].at_ms;
    if (call->request.dry_run) {
        reply_with_success(handler, call, true);
        return;
    }
    FOR_BITS(slot, handler->reported) {
        highest_term = MAX(highest_term, handler->reports[slot].term);
    }
    join_names(table, handler->test.named, names);
    arbiter_owe_claim(handler->deps.arbiter, table, handler->test.named);
    handler->epoch = raft_node_begin_epoch(handler->deps.raft, table, handler->test.named, highest_term,
                                           call->request.force);
    if (handler->epoch == 0) {
        call_refuse(call, ERROR_UNSAFE, "run the command on another node, or see docs/repair/quorum.md",
                    "node %s cannot become a voter now", handler->context->name);
        return;
    }
    handler->has_taken_over = true;
    log_write(LOG_TAKEOVER, "from=\"%s\" epoch=%u by=\"vipctl takeover of uid %u\"", names, handler->epoch,
              call->uid);
}

static void advance_in_cluster(struct call_takeover *handler, const struct table *table, struct call *call)
{
    const struct context *context = handler->context;
    int self = table_node_by_id(table, context->self);

    if (self == SLOT_NONE) {
        call_refuse(call, ERROR_UNSAFE, "run the command on another node", "node %s has been removed",
                    context->name);
        return;
    }
    if (handler->has_taken_over) {
        if (context->table->epoch.number == handler->epoch && core_has_quorum(context->core, daemon_now())) {
            reply_with_success(handler, call, true);
        }
        return;
    }
    request_reports(handler, table);
    handler->reports[self] = make_own_report(handler);
    handler->reported |= 1ull << self;
    if (!test_named_members(handler, table, call) || !test_other_members(handler, table, call)) {
        return;
    }
    int newest = find_newest_log(handler, self);
    if (newest == self) {
        take_over_here(handler, table, call);
    } else if (!call->local || !call_forward(call, table->nodes[newest].id, NULL)) {
        call_refuse(call, ERROR_UNSAFE, "run the command there", "node %s has a newer log",
                    table->nodes[newest].name);
    }
}

/* ---------------------------------------------------------------- A pair with takeover terms */

static bool is_leader_and_only_voter(const struct context *context)
{
    int self = context_own_slot(context);

    return self != SLOT_NONE && core_is_leader(context->core) && context->table->voters == 1ull << self;
}

/* Takes over from the other node of the pair, which has stayed silent. If the arbiter is a program, this
 * function first waits up to PROGRAM_WAIT_MS for its result. If the program refuses, the request is rejected
 * unless it has --force. */
static void take_over_unless_arbiter_refuses(struct call_takeover *handler, const struct table *table,
                                             struct call *call)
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
        reply_with_success(handler, call, true);
        return;
    }
    TEXT_PRINT(decided_by, "vipctl takeover of uid %u", call->uid);
    handler->has_taken_over = arbiter_take_over_by_hand(handler->deps.arbiter, handler->pair_number,
                                                        decided_by, table, call->request.force);
    if (!handler->has_taken_over) {
        call_refuse(call, ERROR_PEER_ALIVE, "vipctl status shows whether that node is back",
                    "the Raft log changed during the test, so node %s may still be running", pair.peer);
    }
}

static void advance_in_pair(struct call_takeover *handler, const struct table *table, struct call *call)
{
    struct pair_peer peer;

    /* The terms leave the log when this request or the arbiter has taken over, or when the other node is
     * back. */
    if (pair_peer_find(handler->context, handler->deps.raft, &peer) &&
        peer.id == handler->test.nodes[handler->test.probed].id) {
        if (liveness_advance(&handler->test, handler->deps.members, handler->deps.presence, call)) {
            take_over_unless_arbiter_refuses(handler, table, call);
        }
    } else if (is_leader_and_only_voter(handler->context)) {
        reply_with_success(handler, call, handler->has_taken_over);
    } else if (!handler->has_taken_over) {
        (void)liveness_refuse_if_alive(&handler->test, handler->deps.members, handler->deps.presence, call);
    }
}

/* ---------------------------------------------------------------- A new request */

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

/* Adds the member `name` to the set. Returns false if it has rejected the request. */
static bool add_named_member(const struct table *table, const char *name, struct call *call, uint64_t *named)
{
    int slot = table_node_find(table, name);

    if (slot == SLOT_NONE) {
        call_refuse(call, ERROR_NOT_FOUND, "vipctl node list shows the nodes", "there is no node %.63s",
                    name);
        return false;
    }
    *named |= 1ull << slot;
    return true;
}

/* Returns the members that the request names, or 0 if it has rejected the request. */
static uint64_t parse_named_members(const struct table *table, struct call *call)
{
    uint64_t named = 0;

    if (!add_named_member(table, value_get_string(call->request.args, "peer", ""), call, &named)) {
        return 0;
    }
    FOR_ITEMS(item, value_get(call->request.args, "peers")) {
        if (!add_named_member(table, value_as_string(item, ""), call, &named)) {
            return 0;
        }
    }
    return named;
}

/* A quorum outlasts the failure of the voters by one lease. */
static bool is_quorum_lost_without(const struct context *context, const struct table *table, uint64_t named)
{
    return !core_has_quorum(context->core, daemon_now()) ||
           __builtin_popcountll(table->voters & ~named) < majority_of(table->voters);
}

/* Replies if this node has neither lost its quorum nor is one of a pair. The request is rejected, unless this
 * node is already the only voter and the named node is not up. */
static void reply_without_takeover(const struct call_takeover *handler, struct call *call, const char *name)
{
    const struct context *context = handler->context;
    int named = table_node_find(context->table, name);

    if (context->caught_up && named == SLOT_NONE) {
        call_refuse(call, ERROR_NOT_FOUND, "vipctl node list shows the nodes", "there is no node %.63s",
                    name);
    } else if (is_leader_and_only_voter(context) &&
               core_node_state(context->core, named, daemon_now()) != NODE_STATE_UP) {
        CALL_ARENA(arena);
        call_finish(call,
                    &(struct control_reply){.result = make_result(handler, &arena, call,
                                                                  context->table->nodes[named].name, false)});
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

static void begin_test(struct call_takeover *handler, const struct table *table, const struct call *call,
                       uint64_t named)
{
    end_request(handler);
    *handler =
        (struct call_takeover){.context = handler->context, .deps = handler->deps, .token = call->token};
    liveness_begin(&handler->test, handler->deps.members, table, named);
}

/* Handles a request that only the terms of a pair can justify. `peer` is null if the log has none. */
static void begin_in_pair(struct call_takeover *handler, const struct table *table, struct call *call,
                          const struct pair_peer *peer)
{
    const char *name = value_get_string(call->request.args, "peer", "");
    int slot = table_node_find(table, name);

    if (value_get(call->request.args, "peers") != NULL && handler->context->table->pair.number != 0) {
        call_refuse(call, ERROR_INVALID_ARGUMENT, "vipctl status shows the command",
                    "name only the node that the cluster is waiting for");
    } else if (!call->local) {
        call_refuse(call, ERROR_UNSAFE, "vipctl status shows the state",
                    "the cluster is not waiting for node %.63s", name);
    } else if (peer == nullptr) {
        reply_without_takeover(handler, call, name);
    } else if (slot == SLOT_NONE || table->nodes[slot].id != peer->id) {
        call_refuse(call, ERROR_NOT_FOUND,
                    "run the command on the surviving node, and name the node that is powered off",
                    "the other node of this pair is %s, not %.63s", peer->name, name);
    } else {
        begin_test(handler, table, call, 1ull << slot);
        handler->pair_number = peer->terms.number;
        handler->test.probed = slot; /* The arbiter's own probes are for this node too. */
    }
}

/* Either replies to a new request, or begins the test of the nodes that it names. */
static void begin_request(struct call_takeover *handler, const struct table *table, struct call *call)
{
    const struct context *context = handler->context;
    struct pair_peer peer;
    bool has_terms = pair_peer_find(context, handler->deps.raft, &peer);

    /* A program that cannot know that the named nodes are off sets `only_stateless`. It sees neither the
     * entries that this node has yet to apply, nor the log of a node to which the request is forwarded. */
    if (value_get_bool(call->request.args, "only_stateless", false) &&
        !log_has_only_stateless_vips(handler->deps.fsm)) {
        call_refuse(call, ERROR_UNSAFE, "make sure that the nodes are off, and run vipctl takeover",
                    "the log of %s may have an exclusive VIP", context->name);
        return;
    }
    if (table_node_by_id(table, context->self) != SLOT_NONE) {
        uint64_t named = parse_named_members(table, call);
        if (named == 0) {
            return;
        }
        bool is_pair = has_terms && __builtin_popcountll(get_members(table)) == 2;
        if (!is_pair && is_quorum_lost_without(context, table, named)) {
            begin_test(handler, table, call, named);
            return;
        }
    }
    begin_in_pair(handler, table, call, has_terms ? &peer : nullptr);
}

void call_takeover_handle(struct call_takeover *handler, struct call *call)
{
    const struct call *current = call_find(call->calls, handler->token);

    call_again(call, POLL_MS);
    if (current != NULL && current != call && current->state != CALL_DONE) {
        return; /* Takeover requests are handled one at a time. */
    }
    const struct table *table = fsm_get_stored_table(handler->deps.fsm);
    if (handler->token != call->token) {
        begin_request(handler, table, call);
    }
    if (handler->token != call->token) {
        return;
    }
    if (handler->pair_number != 0) {
        advance_in_pair(handler, table, call);
    } else {
        advance_in_cluster(handler, table, call);
    }
    if (call->state != CALL_WAITS) {
        end_request(handler);
    }
}

void call_takeover_time_out(struct call_takeover *handler, struct call *call)
{
    bool may_have_begun = call->state == CALL_FORWARDED;

    if (handler->token == call->token) {
        may_have_begun = handler->has_taken_over;
        end_request(handler);
    }
    if (may_have_begun) {
        call_refuse(call, ERROR_TIMEOUT, "vipctl status shows the state",
                    "the takeover has not finished in time, but may still do so");
        return;
    }
    call_refuse(call, ERROR_TIMEOUT, "vipctl status shows the state; --timeout allows more time",
                "the test that the other node is powered off did not finish in time; nothing was changed");
}
