#include "daemon/control/lost_quorum.h"

#include <stdlib.h>

#include "base/buffer.h"
#include "daemon/cluster/forward.h"
#include "daemon/control/liveness.h"
#include "daemon/pair/peer.h"
#include "table/timing.h"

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

struct lost_quorum
{
    const struct context *context;
    struct lost_quorum_deps deps;

    /* The following fields are about the call that is being handled. Sets and arrays are by slot. */
    uint64_t token;
    uint64_t begun_ms;
    uint64_t named;
    uint64_t reported;
    uint64_t unprobed; /* the named members that this round of ARP or ND probes has not reached */
    unsigned n_rounds;
    int probed;     /* the member that was probed last, or SLOT_NONE */
    uint32_t epoch; /* the epoch that this node has begun, or 0 */
    int64_t last_event_ms;
    struct member_report reports[NODES_MAX];
    struct liveness_test tests[NODES_MAX];
};

struct lost_quorum *lost_quorum_new(const struct context *context, const struct lost_quorum_deps *deps)
{
    struct lost_quorum *handler = daemon_alloc(sizeof *handler);

    handler->context = context;
    handler->deps = *deps;
    return handler;
}

static void end_request(struct lost_quorum *handler)
{
    FOR_ALL(test, handler->tests) {
        liveness_end(test);
    }
    handler->token = 0;
}

void lost_quorum_free(struct lost_quorum *handler)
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

static struct member_report make_own_report(const struct lost_quorum *handler)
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

static void request_reports(const struct lost_quorum *handler, const struct table *table)
{
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args = value_row(&arena, "query %d", true);

    FOR_EACH_NODE(slot, node, table) {
        /* A member that cannot be reached is noticed by its missing report. */
        (void)forward_notify_node(handler->deps.members, node->id, "takeover.report", args, &arena);
    }
}

static void send_report(const struct lost_quorum *handler, uint64_t to)
{
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    struct member_report own = make_own_report(handler);
    const struct value *args = value_row(&arena, "term %ju, last_term %ju, last_index %ju, changing %d",
                                         own.term, own.last_term, own.last_index, own.is_changing_epoch);

    /* The other node repeats its query. */
    (void)forward_notify_node(handler->deps.members, to, "takeover.report", args, &arena);
}

void lost_quorum_receive_report(struct lost_quorum *handler, const struct call *call)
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
static int find_newest_log(const struct lost_quorum *handler, int self)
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

static void probe_next_member(struct lost_quorum *handler)
{
    if (!presence_is_test_round_due(handler->deps.presence)) {
        return;
    }
    if (handler->unprobed == 0) {
        handler->unprobed = handler->named;
        handler->n_rounds++;
    }
    handler->probed = bits_pop_lowest(&handler->unprobed);
    presence_solicit_peer_and_gateway(handler->deps.presence, handler->tests[handler->probed].id);
}

/* Probes the named members in turn. Returns whether all have been silent for long enough. A sign of life
 * rejects the request. */
static bool test_named_members(struct lost_quorum *handler, const struct table *table, struct call *call)
{
    uint64_t running = handler->named & handler->reported;

    if (running != 0) {
        liveness_refuse_running_daemon(call, table->nodes[__builtin_ctzll(running)].name);
        return false;
    }
    if (handler->probed != SLOT_NONE &&
        liveness_refuse_if_alive(&handler->tests[handler->probed], handler->deps.members,
                                 handler->deps.presence, call)) {
        return false;
    }
    probe_next_member(handler);

    /* All tests began together, so the first one counts the time for them. */
    if (!liveness_count_silence(&handler->tests[__builtin_ctzll(handler->named)])) {
        return false;
    }
    /* A host whose daemon has just died keeps its VIPs for the rest of its lease. */
    uint64_t promise_ms = timing_get_effective(table).promise_ms;
    return handler->n_rounds >= PROBE_ROUNDS_MIN && daemon_now_ms() >= handler->begun_ms + promise_ms;
}

/* Returns whether all members that were not named have reported. If one stays silent, the request is
 * rejected. */
static bool test_other_members(const struct lost_quorum *handler, const struct table *table,
                               struct call *call)
{
    uint64_t missing = get_members(table) & ~handler->named & ~handler->reported;
    char names[NAMES_SIZE];

    if (missing != 0 && daemon_now_ms() >= handler->begun_ms + REPORT_WAIT_MS) {
        call_refuse(call, ERROR_UNSAFE, "start every node that is not off, and name all the others",
                    "these nodes do not respond either, and may hold VIPs: %s",
                    join_names(table, missing, names));
    }
    return missing == 0;
}

/* Returns whether a node is connected that the new configuration would not have, and would not wait for. */
static bool is_unlisted_member_connected(const struct lost_quorum *handler, const struct table *table)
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
static bool can_continue_unaided(const struct lost_quorum *handler, const struct table *table)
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

static void reply_with_success(const struct lost_quorum *handler, const struct table *table,
                               struct call *call)
{
    CALL_ARENA(arena);
    struct value *peers = value_array(&arena);

    FOR_BITS(slot, handler->named) {
        value_push(&arena, peers, value_string(&arena, table->nodes[slot].name));
    }
    struct value *result = value_row(
        &arena, "changed %d, node %s, peer %s, peers %p, last_event_ms %jd", true, handler->context->name,
        table->nodes[__builtin_ctzll(handler->named)].name, peers, handler->last_event_ms);
    if (call->request.dry_run) {
        value_fill(&arena, result, "dry_run %d, would_change %d", true, true);
    }
    call_finish(call, &(struct control_reply){.result = result});
}

static void take_over_here(struct lost_quorum *handler, const struct table *table, struct call *call)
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
        reply_with_success(handler, table, call);
        return;
    }
    FOR_BITS(slot, handler->reported) {
        highest_term = MAX(highest_term, handler->reports[slot].term);
    }
    join_names(table, handler->named, names);
    arbiter_owe_claim(handler->deps.arbiter, table, handler->named);
    handler->epoch =
        raft_node_begin_epoch(handler->deps.raft, table, handler->named, highest_term, call->request.force);
    if (handler->epoch == 0) {
        call_refuse(call, ERROR_UNSAFE, "run the command on another node, or see docs/repair/quorum.md",
                    "node %s cannot become a voter now", handler->context->name);
        return;
    }
    log_write(LOG_TAKEOVER, "from=\"%s\" epoch=%u by=\"vipctl takeover of uid %u\"", names, handler->epoch,
              call->uid);
}

static void advance_request(struct lost_quorum *handler, const struct table *table, int self,
                            struct call *call)
{
    const struct context *context = handler->context;

    if (handler->epoch != 0) {
        if (context->table->epoch.number == handler->epoch && core_has_quorum(context->core, daemon_now())) {
            reply_with_success(handler, table, call);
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

/* ---------------------------------------------------------------- A new request */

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

static bool is_quorum_lost_without(const struct lost_quorum *handler, const struct table *table,
                                   uint64_t named)
{
    struct pair_peer peer;

    if (__builtin_popcountll(get_members(table)) == 2 &&
        pair_peer_find(handler->context, handler->deps.raft, &peer)) {
        return false; /* The pair's terms cover this case. */
    }
    /* A quorum outlasts the failure of the voters by one lease. */
    return !core_has_quorum(handler->context->core, daemon_now()) ||
           __builtin_popcountll(table->voters & ~named) < majority_of(table->voters);
}

static void begin_request(struct lost_quorum *handler, const struct table *table, const struct call *call,
                          uint64_t named)
{
    end_request(handler);
    *handler = (struct lost_quorum){
        .context = handler->context,
        .deps = handler->deps,
        .token = call->token,
        .begun_ms = daemon_now_ms(),
        .named = named,
        .unprobed = named,
        .probed = SLOT_NONE,
    };
    FOR_BITS(slot, named) {
        liveness_begin(&handler->tests[slot], handler->deps.members, table->nodes[slot].id,
                       table->nodes[slot].name);
    }
}

bool lost_quorum_is_busy(const struct lost_quorum *handler, const struct call *call)
{
    const struct call *current = call_find(call->calls, handler->token);

    return current != NULL && current != call && current->state != CALL_DONE;
}

bool lost_quorum_handle(struct lost_quorum *handler, struct call *call)
{
    const struct table *table = fsm_get_stored_table(handler->deps.fsm);
    int self = table_node_by_id(table, handler->context->self);

    if (self == SLOT_NONE) {
        return false;
    }
    if (handler->token != call->token) {
        uint64_t named = parse_named_members(table, call);
        if (named == 0) {
            return true;
        }
        if (!is_quorum_lost_without(handler, table, named)) {
            return false;
        }
        begin_request(handler, table, call, named);
    }
    advance_request(handler, table, self, call);
    if (call->state != CALL_WAITS) {
        end_request(handler);
    }
    return true;
}

bool lost_quorum_time_out(struct lost_quorum *handler, struct call *call)
{
    bool may_have_begun = call->state == CALL_FORWARDED;

    if (handler->token == call->token) {
        may_have_begun = handler->epoch != 0;
        end_request(handler);
    }
    if (may_have_begun) {
        call_refuse(call, ERROR_TIMEOUT, "vipctl status shows the state",
                    "the takeover has not finished in time, but may still do so");
    }
    return may_have_begun;
}
