/* The hellos of the mode --takeovers. Two processes exchange frames and datagrams only after each has
 * accepted the other's hello. This file replaces daemon/cluster/admission.c, branches.c and io/peers, and
 * calls the real rules. */

#include <string.h>

#include "daemon/cluster/admission_rules.h"
#include "ownership/holder/roll_call.h"
#include "ownership/pair/pair.h"
#include "ownership/lease/epoch.h"
#include "sim.h"
#include "table/format.h"

/* These times are the defaults of io/peers/open.c. */
#define RETRY_MIN_NS (50 * MS)
#define RETRY_MAX_NS (500 * MS)
#define USER_TIMEOUT_NS (1000 * MS)
#define HANDSHAKE_TIMEOUT_NS (5000 * MS)

#define POLL_NS (20 * MS)

enum stage_of_handshake
{
    HANDSHAKE_DIAL,
    HANDSHAKE_REPLY,
    HANDSHAKE_FINISH, /* Both have accepted. */
};

struct message
{
    enum stage_of_handshake stage;
    uint64_t dialled_at;
    struct hello hello;
};

/* What a process knows of another host. */
struct peer
{
    uint64_t run; /* the process with which it has a session for datagrams, which outlives the connection */
    bool is_connected;
    uint64_t working_at;    /* when the connection last worked */
    uint64_t doubted_until; /* Until then, a hello may be older than the last connection. */
    uint64_t dial_at, retry_ns;
    uint64_t closed_at; /* The handshakes that began before this time have ended. */
};

static struct
{
    struct peer peers[SIM_NODES];
    uint64_t excluders[EXCLUSIONS_N];
    uint64_t term; /* Raft's term at the last change of the role */
    bool needs_whole_log;
} processes[SIM_NODES];

void hello_start_mode(void)
{
    memset(processes, 0, sizeof processes);
    if (!world.takeovers) {
        return;
    }
    FOR_FIRST(node, world.nodes, world.n) {
        for (int host = 0; host < world.n && !node->out; host++) {
            node->disk.store.members[host] = world.nodes[host].id;
        }
    }
    world_at(world.now + POLL_NS, TIMER_HELLO, -1);
}

void hello_store_members(struct sim_node *node, const struct table *table)
{
    struct sim_store *store = &node->disk.store;

    if (table->cluster_id == 0) {
        return;
    }
    store->cluster_id = table->cluster_id;
    for (int host = 0; host < world.n; host++) {
        int slot = members_named(table, host);
        store->members[host] = slot != SLOT_NONE ? table->nodes[slot].id : 0;
    }
    if (!table_may_have(table, store->excluded_by)) {
        store->excluded_by = 0;
    }
}

bool hello_lists(int host, int other)
{
    uint64_t id = world.nodes[other].id;

    return id != 0 && world.nodes[host].disk.store.members[other] == id;
}

/* ---------------------------------------------------------------- Connections and sessions */

uint64_t hello_get_peer_run(int host, int peer)
{
    return processes[host].peers[peer].run;
}

bool hello_accepts_input(const struct sim_node *node, const struct input *input)
{
    const struct peer *peer = &processes[node->slot].peers[input->from];

    if (!world.takeovers) {
        return true;
    }
    if (input->to_run != node->run || input->from_run != peer->run) {
        return false;
    }
    return table_may_have(node->table, input->from_id) &&
           (input->kind == INPUT_DATAGRAM || peer->is_connected);
}

static void tell_of_connection(int host, int other, enum input_kind kind)
{
    struct sim_node *node = &world.nodes[host];

    node_input(node, &(struct input){.kind = kind,
                                     .from = other,
                                     .from_id = world.nodes[other].id,
                                     .to_id = node->id,
                                     .from_run = world.nodes[other].run,
                                     .to_run = node->run});
}

static void connect_end(int host, int other)
{
    processes[host].peers[other] =
        (struct peer){.run = world.nodes[other].run, .is_connected = true, .working_at = world.now};
    tell_of_connection(host, other, INPUT_REACHED);
}

static void disconnect_end(int host, int other)
{
    struct peer *peer = &processes[host].peers[other];

    if (peer->is_connected) {
        peer->is_connected = false;
        peer->doubted_until = world.now + HANDSHAKE_TIMEOUT_NS;
        tell_of_connection(host, other, INPUT_LOST);
    }
}

void hello_end_process(const struct sim_node *node)
{
    for (int other = 0; other < world.n; other++) {
        disconnect_end(other, node->slot);
    }
    memset(&processes[node->slot], 0, sizeof processes[node->slot]);
}

void hello_on_role_changed(const struct sim_node *node, uint64_t term, uint64_t leader_id)
{
    uint64_t previous = processes[node->slot].term;
    uint32_t epoch = epoch_from_term(term);

    processes[node->slot].term = term;
    if (previous == 0 || epoch_from_term(previous) == epoch || epoch_is_of_node(epoch, node->id)) {
        return;
    }
    for (int other = 0; other < world.n; other++) {
        if (world.nodes[other].id != leader_id) {
            disconnect_end(node->slot, other);
            disconnect_end(other, node->slot);
            processes[node->slot].peers[other].run = 0;
            processes[node->slot].peers[other].closed_at = world.now;
        }
    }
}

static bool is_running(const struct sim_node *node)
{
    return node->alive && node->consensus != NULL && !node->stopping && world.now >= node->stalled_until;
}

static void break_connection_if_due(const struct sim_node *node, int other)
{
    struct peer *peer = &processes[node->slot].peers[other];

    if (!peer->is_connected) {
        return;
    }
    if (net_carries_frames(node->slot, other) && is_running(&world.nodes[other])) {
        peer->working_at = world.now;
    }
    if (world.now > peer->working_at + USER_TIMEOUT_NS ||
        !table_may_have(node->table, world.nodes[other].id)) {
        disconnect_end(node->slot, other);
        disconnect_end(other, node->slot);
    }
}

/* ---------------------------------------------------------------- What a node says of itself */

static uint32_t get_epoch(const struct sim_node *node)
{
    return epoch_from_term(consensus_term(node->consensus));
}

static struct branch describe_branch(const struct sim_node *node)
{
    const struct table *table =
        processes[node->slot].needs_whole_log ? yield_get_stored_table(node) : node->table;
    struct branch branch = pair_describe_branch(node->core, table, get_epoch(node), clock_own(node));

    branch.is_dated = true; /* Every simulated cluster is founded in the newest format. */
    return branch;
}

static struct log_position get_heard_log(const struct sim_node *node, uint64_t id)
{
    struct log_position log;

    if (!core_heard_log(node->core, id, &log.incarnation, &log.term, &log.index)) {
        return (struct log_position){0};
    }
    return log;
}

static struct admission_self describe_self(const struct sim_node *node)
{
    bool has_leader = table_node_by_id(node->table, consensus_leader(node->consensus)) != SLOT_NONE;

    return (struct admission_self){
        .table = node->table,
        .name = node->name,
        .identity = node->identity,
        .cluster_id = node->disk.store.cluster_id,
        .log = {.incarnation = node->run,
                .term = MAX(node->replica.last_term, epoch_get_base_term(get_epoch(node))),
                .index = node->replica.last_index},
        .is_member = true,
        .has_founding_peers = !node->out && node->id == (uint64_t)node->slot + 1,
        .runs_raft = true,
        .knows_all_members = node->replica.caught_up && has_leader && !epoch_is_outdated(node->core),
        .may_lack_members = roll_call_may_lack_members(node->core),
        .ms_since_join = (world.now - node->started_at) / MS,
    };
}

static struct hello make_hello(const struct sim_node *node, uint64_t to)
{
    const struct admission_self self = describe_self(node);
    const struct log_position seen = get_heard_log(node, to);
    struct hello hello = {
        .protocol_min = FORMAT_FIRST,
        .protocol_max = FORMAT_LAST,
        .cluster_id = self.cluster_id,
        .from = node->id,
        .to = to,
        .identity = node->identity,
        .run = node->run,
        .founded = true,
        .last_term = self.log.term,
        .last_index = self.log.index,
        .branch = describe_branch(node),
        .seen_run = seen.incarnation,
        .seen_term = seen.term,
        .seen_index = seen.index,
    };

    TEXT_COPY(hello.name, node->name);
    return hello;
}

static void send_message(const struct sim_node *node, int to, const struct message *message)
{
    rivals_check_reach();
    net_send(node->slot, to, INPUT_HELLO, message, sizeof *message);
}

/* Returns the id under which the node dials the host, or 0. Until the node has a leader, its table may be as
 * old as its snapshot, and lack the voters that it needs for an election. */
static uint64_t find_id_to_dial(const struct sim_node *node, int host)
{
    struct consensus_server servers[CONSENSUS_SERVERS_MAX];
    unsigned n_servers =
        node->replica.caught_up ? 0 : consensus_servers(node->consensus, servers, countof(servers));

    FOR_FIRST(server, servers, n_servers) {
        if (streq(server->address, world.nodes[host].name)) {
            return server->id;
        }
    }
    return node->disk.store.members[host];
}

void hello_dial_members(struct sim_node *node)
{
    for (int other = 0; other < world.n && is_running(node); other++) {
        struct peer *peer = &processes[node->slot].peers[other];
        uint64_t id = find_id_to_dial(node, other);

        if (other == node->slot || id == 0 || peer->is_connected || world.now < peer->dial_at) {
            continue;
        }
        peer->retry_ns = MIN(MAX(2 * peer->retry_ns, RETRY_MIN_NS), RETRY_MAX_NS);
        peer->dial_at = world.now + peer->retry_ns - chance_below(&world.net, peer->retry_ns / 4);
        if (world.nodes[other].alive) {
            send_message(node, other,
                         &(struct message){.dialled_at = world.now, .hello = make_hello(node, id)});
        }
    }
}

void hello_handle_timer(void)
{
    rivals_check_reach();
    FOR_FIRST(node, world.nodes, world.n) {
        for (int other = 0; other < world.n; other++) {
            break_connection_if_due(node, other);
        }
        hello_dial_members(node);
    }
    world_at(world.now + POLL_NS, TIMER_HELLO, -1);
}

/* ---------------------------------------------------------------- What a node makes of a hello */

struct comparison
{
    struct branch own, other;
    enum meeting meeting;
    bool is_trusted;
};

static struct comparison compare_branches(const struct sim_node *node, int from, const struct hello *hello)
{
    struct comparison comparison = {.meeting = MEETING_SAME_BRANCH,
                                    .is_trusted = hello_lists(node->slot, from)};

    if (consensus_term(node->consensus) == 0 || hello->last_term == 0 ||
        hello->cluster_id != node->disk.store.cluster_id) {
        return comparison;
    }
    if (hello->branch.epoch != get_epoch(node) || hello->branch.takeover_number != 0) {
        processes[node->slot].needs_whole_log = true;
    }
    comparison.own = describe_branch(node);
    comparison.other = hello->branch;
    comparison.meeting = branch_meet(&comparison.own, &comparison.other);
    if (comparison.meeting != MEETING_SAME_BRANCH) {
        world_say(node->slot, "meets %s: meeting %d, epochs %u and %u, serves %d and %d, changes %d and %d%s",
                  hello->name, comparison.meeting, comparison.own.epoch, comparison.other.epoch,
                  comparison.own.serves, comparison.other.serves, comparison.own.has_changes,
                  comparison.other.has_changes, comparison.is_trusted ? "" : ", no member");
    }
    return comparison;
}

static void report_comparison(struct sim_node *node, int from, const struct comparison *comparison)
{
    const struct peer *peer = &processes[node->slot].peers[from];
    const struct branch *other = &comparison->other;
    struct event event = {.type = EV_EPOCH,
                          .epoch = {.number = other->epoch,
                                    .node = world.nodes[from].id,
                                    .takeover_number = other->takeover_number,
                                    .serves = other->serves}};

    if (!comparison->is_trusted) {
        return;
    }
    switch (comparison->meeting) {
    case MEETING_SAME_BRANCH:
        return;
    case MEETING_LEAD:
    case MEETING_REFUSE:
        if (!branch_wins(&comparison->own, other)) {
            return;
        }
        event.epoch.news = EPOCH_RIVAL_REFUSED;
        break;
    case MEETING_FOLLOW:
        event.epoch.news = EPOCH_HIGHER_WINS;
        rivals_check_defeat(node, &comparison->own, other);
        break;
    case MEETING_YIELD:
        if (peer->is_connected || world.now < peer->doubted_until) {
            return;
        }
        event.epoch.news =
            branch_may_win_later(&comparison->own, other) ? EPOCH_LOSES_FOR_NOW : EPOCH_MUST_YIELD;
        rivals_check_defeat(node, &comparison->own, other);
        break;
    }
    node_event(node, &event);
}

static void stop_for_good(struct sim_node *node, const struct hello *hello, enum exclusion exclusion)
{
    world_note("is excluded", node->slot, hello->from, exclusion);
    world.stats->stops++;
    node->disk.store.excluded_by = hello->from;
    node->gone = true;
    node_stop(node);
}

static void count_exclusion_claim(struct sim_node *node, int from, const struct hello *hello,
                                  enum exclusion exclusion)
{
    uint64_t *excluders = &processes[node->slot].excluders[exclusion];

    if (hello_lists(node->slot, from) &&
        admission_count_exclusion_claim(node->table, node->id, hello, excluders)) {
        stop_for_good(node, hello, exclusion);
    }
}

static void handle_refusal(struct sim_node *node, int from, const struct hello *reply)
{
    const struct comparison comparison = compare_branches(node, from, reply);

    if (!reply->gone) {
        report_comparison(node, from, &comparison);
    } else if (comparison.meeting == MEETING_SAME_BRANCH) {
        count_exclusion_claim(node, from, reply, EXCLUSION_REMOVED);
    } else if (comparison.is_trusted && branch_accepts_removal(&comparison.own, &comparison.other)) {
        rivals_check_defeat(node, &comparison.own, &comparison.other);
        stop_for_good(node, reply, EXCLUSION_REMOVED);
    }
}

static bool is_admitted(struct sim_node *node, int from, const struct hello *hello)
{
    const struct admission_self self = describe_self(node);
    int slot = table_node_by_id(node->table, hello->from);
    struct comparison comparison = compare_branches(node, from, hello);
    const struct admission_peer peer = {.name = slot != SLOT_NONE ? node->table->nodes[slot].name : "?",
                                        .log = get_heard_log(node, hello->from),
                                        .matches_credential = true,
                                        .is_unknown = !hello_lists(node->slot, from),
                                        .has_winning_branch = branch_is_defeat(comparison.meeting)};

    if (hello->to != node->id) {
        return false;
    }
    const struct admission_decision decision = admission_decide_for_member(&self, &peer, hello);
    if (decision.exclusion != EXCLUSION_NONE) {
        count_exclusion_claim(node, from, hello, decision.exclusion);
    }
    if (!decision.is_admitted) {
        world_say(node->slot, "refuses %s: %s", hello->name, decision.reason);
        return false;
    }
    comparison.is_trusted |= decision.is_believed_stranger;
    report_comparison(node, from, &comparison);
    return comparison.meeting != MEETING_REFUSE && comparison.meeting != MEETING_YIELD;
}

static bool is_sender_gone(const struct sim_node *node, int from, const struct hello *hello)
{
    if (admission_was_sender_removed(node->table, hello)) {
        return true;
    }
    const struct comparison comparison = compare_branches(node, from, hello);
    if (comparison.meeting == MEETING_SAME_BRANCH || !branch_wins(&comparison.own, &comparison.other)) {
        return false;
    }
    if (branch_is_receiving_log(&comparison.other)) {
        return false;
    }
    return describe_self(node).knows_all_members && node->table->epoch.number == comparison.own.epoch &&
           table_node_by_id(node->table, hello->from) == SLOT_NONE;
}

static void report_loser_that_stops(struct sim_node *node, int from, const struct hello *hello)
{
    const struct comparison comparison = compare_branches(node, from, hello);

    if (comparison.meeting != MEETING_SAME_BRANCH && branch_wins(&comparison.own, &comparison.other)) {
        node_event(node, &(struct event){.type = EV_EPOCH, .epoch.news = EPOCH_RIVAL_REFUSED});
    }
}

static void reply_to_hello(struct sim_node *node, int from, const struct message *message)
{
    const struct hello *hello = &message->hello;
    bool is_refused = !is_admitted(node, from, hello);
    bool is_gone = is_refused && is_sender_gone(node, from, hello);
    struct message reply = {.stage = message->stage == HANDSHAKE_DIAL ? HANDSHAKE_REPLY : HANDSHAKE_FINISH,
                            .dialled_at = message->dialled_at,
                            .hello = make_hello(node, hello->from)};

    if (!is_refused && hello->from == node->disk.store.excluded_by) {
        node->disk.store.excluded_by = 0;
    }
    if (is_gone) {
        report_loser_that_stops(node, from, hello);
    }
    reply.hello.refused = is_refused;
    reply.hello.gone = is_gone;
    send_message(node, from, &reply);
}

static bool has_closed(const struct sim_node *node, int other, const struct message *message)
{
    return message->dialled_at < MAX(node->started_at, processes[node->slot].peers[other].closed_at);
}

void hello_receive(struct sim_node *node, const struct input *input)
{
    const struct message *message = input->data;
    const struct sim_node *sender = &world.nodes[input->from];

    if (node->consensus == NULL || world.now > message->dialled_at + HANDSHAKE_TIMEOUT_NS ||
        has_closed(node, input->from, message) || message->hello.from != sender->id) {
        return; /* The connection has ended. */
    }
    if (message->hello.refused) {
        handle_refusal(node, input->from, &message->hello);
    } else if (message->stage != HANDSHAKE_FINISH) {
        reply_to_hello(node, input->from, message);
    } else if (sender->alive && !has_closed(sender, node->slot, message)) {
        world_note("connects", node->slot, sender->id, 0);
        connect_end(node->slot, sender->slot);
        connect_end(sender->slot, node->slot);
    }
}
