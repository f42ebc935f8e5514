/* Diagnoses why this node has no quorum. */

#include "api/problems/own_quorum.h"

#include "api/problems/finding.h"
#include "api/problems/without_quorum.h"
#include "table/vip/stateless.h"

#define LISTED_SILENT_NODES_MAX 8
#define SUGGESTED_NODES_MAX 2

/* Why this node has no quorum. */
enum loss_kind
{
    LOSS_PEER_SILENT,
    LOSS_TAKEOVER_UNFINISHED,
    LOSS_ELECTION_STUCK,
    LOSS_NOT_ACKNOWLEDGED,
    LOSS_MISCONFIGURED, /* The node listens at the wrong address, or only UDP is blocked. */
    LOSS_VOTERS_SILENT,
};

struct loss
{
    enum loss_kind kind;
    uint64_t others; /* all other nodes */
    uint64_t silent; /* the voters among them whose heartbeats do not arrive */
    uint64_t absent; /* the nodes that a takeover must name */
    int n_voters;
    int n_reached;
    int n_needed;
};

/* Returns whether this node listens at a different address from the one that the cluster has on record. */
static bool has_wrong_address(const struct api_call *call)
{
    const struct endpoint *here = call->daemon->listen;
    int self = table_node_by_id(call->table, call->daemon->id);

    return here != NULL && self != SLOT_NONE && core_caught_up(call->core) &&
           !endpoint_equal(here, &call->table->nodes[self].at);
}

static void add_wrong_address_problem(const struct api_call *call)
{
    const struct endpoint *here = call->daemon->listen;
    const struct node *self = &call->table->nodes[table_node_by_id(call->table, call->daemon->id)];

    api_add_problem(
        call, PROBLEM_LISTEN_ADDRESS,
        api_format(
            call,
            "stop vipd on %s, run vipctl node set %s --address %s on another node, then start vipd again",
            self->name, self->name, ENDPOINT_TEXT(here)),
        "node %s listens at %s, but the cluster expects it at %s, so other nodes cannot reach it", self->name,
        ENDPOINT_TEXT(here), ENDPOINT_TEXT(&self->at));
}

/* Returns whether this node would have a quorum if the voters that it reaches only by TCP could also be
 * reached by UDP. */
static bool is_quorum_blocked_by_udp(const struct api_call *call, uint64_t silent, int n_needed)
{
    uint64_t maybe_down = silent & ~call->daemon->connected;

    return __builtin_popcountll(call->table->voters & ~maybe_down) >= n_needed;
}

/* Returns whether the running nodes elect no leader, although this node's table makes them a majority. The
 * voters may have changed while this node was away. */
static bool is_election_stuck(const struct api_call *call, uint64_t others)
{
    const struct api_daemon *daemon = call->daemon;
    uint64_t absent = daemon->unconnected | (others & ~daemon->heard & ~daemon->connected);

    return daemon->is_election_overdue && daemon->unconnected != 0 &&
           __builtin_popcountll(call->table->voters & ~absent) >= majority_of(call->table->voters);
}

static struct loss analyse_loss(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    struct loss loss = {.absent = daemon->unconnected};

    FOR_EACH_NODE(slot, node, call->table) {
        if (!streq(node->name, daemon->node)) {
            loss.others |= 1ull << slot;
        }
    }
    loss.silent = call->table->voters & loss.others & ~daemon->heard;
    loss.n_voters = __builtin_popcountll(call->table->voters);
    loss.n_reached = loss.n_voters - __builtin_popcountll(loss.silent);
    loss.n_needed = loss.n_voters / 2 + 1;

    if (api_is_pair_peer_silent(call)) {
        loss.kind = LOSS_PEER_SILENT;
    } else if ((call->table->epoch.awaited & daemon->unconnected) != 0) {
        loss.kind = LOSS_TAKEOVER_UNFINISHED;
    } else if (!has_wrong_address(call) && is_election_stuck(call, loss.others)) {
        loss.kind = LOSS_ELECTION_STUCK;
    } else if (loss.n_reached >= loss.n_needed) {
        loss.kind = LOSS_NOT_ACKNOWLEDGED;
    } else if (has_wrong_address(call) || is_quorum_blocked_by_udp(call, loss.silent, loss.n_needed)) {
        loss.kind = LOSS_MISCONFIGURED;
    } else {
        loss.kind = LOSS_VOTERS_SILENT;
        loss.absent |= loss.silent & ~daemon->connected;
    }
    return loss;
}

struct quorum_wait api_find_quorum_wait(const struct api_call *call)
{
    const struct loss loss = analyse_loss(call);
    int peer = table_node_by_id(call->table, call->daemon->pair.peer_id);
    uint64_t awaited = call->table->epoch.awaited & loss.absent;

    switch (loss.kind) {
    case LOSS_PEER_SILENT:
        if (peer == SLOT_NONE) {
            break;
        }
        return (struct quorum_wait){1ull << peer, 1, api_format_takeover_from_peer(call)};
    case LOSS_TAKEOVER_UNFINISHED:
        return (struct quorum_wait){awaited, __builtin_popcountll(awaited),
                                    api_format_takeover_command(call, loss.absent)};
    case LOSS_ELECTION_STUCK:
        return (struct quorum_wait){loss.absent, __builtin_popcountll(loss.absent),
                                    api_format_takeover_command(call, loss.absent)};
    case LOSS_VOTERS_SILENT:
        return (struct quorum_wait){loss.silent, loss.n_needed - loss.n_reached,
                                    api_format_takeover_command(call, loss.absent)};
    case LOSS_NOT_ACKNOWLEDGED:
    case LOSS_MISCONFIGURED:
        break;
    }
    return (struct quorum_wait){0};
}

/* Returns the sentence that says which nodes to start, or why that cannot help. */
static const char *advise_on_starting_nodes(const struct api_call *call, const struct quorum_wait *wait)
{
    const char *const *refusals = call->daemon->refusals;
    uint64_t startable = wait->missing;
    int rejected = SLOT_NONE;

    FOR_BITS(slot, wait->missing) {
        if (refusals != NULL && refusals[slot] != NULL) {
            startable &= ~(1ull << slot);
            rejected = slot;
        }
    }
    int n_startable = __builtin_popcountll(startable);
    if (rejected != SLOT_NONE && n_startable < wait->n_needed) {
        return api_format(call, "Node %s cannot rejoin: %s.", call->table->nodes[rejected].name,
                          refusals[rejected]);
    }
    if (wait->n_needed == 1) {
        return api_format(call, "Start %s.",
                          api_join_alternative_nodes(call, startable, LISTED_SILENT_NODES_MAX));
    }
    const char *nodes = api_join_node_names(call, startable, LISTED_SILENT_NODES_MAX);
    if (wait->n_needed < n_startable) {
        return api_format(call, "Start %d of %s.", wait->n_needed, nodes);
    }
    return api_format(call, "Start %s.", nodes);
}

/* Returns the missing nodes whose hosts are running, unless the cluster refuses them. */
static uint64_t find_running_hosts(const struct api_call *call, const struct quorum_wait *wait)
{
    const char *const *refusals = call->daemon->refusals;
    uint64_t nodes = 0;

    FOR_BITS(slot, wait->missing & call->daemon->running_hosts) {
        if (refusals == NULL || refusals[slot] == NULL) {
            nodes |= 1ull << slot;
        }
    }
    return nodes;
}

static struct quorum_remedy advise_on_running_hosts(const struct api_call *call, uint64_t running)
{
    const struct node *first = &call->table->nodes[__builtin_ctzll(running)];
    bool is_one = __builtin_popcountll(running) == 1;

    return (struct quorum_remedy){
        .advice =
            api_format(call,
                       "%s %s %s switched on, so either vipd is not running there, or a firewall blocks "
                       "port %u (TCP and UDP). Next, run:",
                       is_one ? "Host" : "Hosts", api_join_node_names(call, running, LISTED_SILENT_NODES_MAX),
                       is_one ? "is" : "are", first->at.port),
        .command = api_format(call, "systemctl status vipd  # on %s", first->name),
    };
}

struct quorum_remedy api_advise_on_quorum_wait(const struct api_call *call, const struct quorum_wait *wait,
                                               bool is_only_for_changes)
{
    uint64_t running = find_running_hosts(call, wait);

    if (running != 0 && __builtin_popcountll(running) >= wait->n_needed) {
        return advise_on_running_hosts(call, running);
    }
    const char *start = advise_on_starting_nodes(call, wait);
    if (wait->takeover == NULL) {
        return (struct quorum_remedy){.advice = start};
    }
    return (struct quorum_remedy){
        .advice = api_format(call, "%s If %s switched off%s, run:", start,
                             __builtin_popcountll(wait->missing) == 1 ? "it is" : "they are all",
                             is_only_for_changes ? " and you need to make changes" : ""),
        .command = wait->takeover,
    };
}

/* Says what the loss of the quorum means for the VIPs that need one. Unless it is connected to them by TCP,
 * this node cannot tell whether the silent voters are down or only unreachable. */
static const char *describe_effect_of_silent_voters(const struct api_call *call, const struct loss *loss)
{
    int n_silent = __builtin_popcountll(loss->silent);
    const char *names = api_join_node_names(call, loss->silent, LISTED_SILENT_NODES_MAX);
    const char *vip = api_name_vip_that_needs_quorum(call);

    if (n_silent < loss->n_needed) {
        return api_format(call, "All %ss may be down, because no quorum is possible without %s.", vip, names);
    }
    if (is_quorum_blocked_by_udp(call, loss->silent, loss->n_needed)) {
        uint64_t running = loss->silent & call->daemon->connected;
        return api_format(call, "The %ss may be up elsewhere, because %s %s running.", vip,
                          api_join_node_names(call, running, LISTED_SILENT_NODES_MAX),
                          __builtin_popcountll(running) == 1 ? "is" : "are");
    }
    return api_format(
        call,
        "If %s %s down, all %ss are down. If only the network to %s has failed, the VIPs may be up there.",
        names, n_silent == 1 ? "is" : "are", vip, n_silent == 1 ? "it" : "them");
}

/* Adds the command that ends the wait for the absent nodes, and what it may cost. */
static void advise_takeover(const struct api_call *call, const struct loss *loss, struct finding *finding)
{
    const char *command = api_format_takeover_command(call, loss->absent);

    finding->command = api_format(call, "%s  # only if switched off", command);
    finding->advice = api_format(
        call, "%s A takeover %s without these nodes, but loses the changes that only they have stored.",
        finding->advice, stateless_covers_all_vips(call->table) ? "allows changes" : "brings the VIPs up");
}

static void add_unfinished_takeover_problem(const struct api_call *call, const struct loss *loss,
                                            struct finding *finding)
{
    finding->effect = api_format(call, "All %ss are down.", api_name_vip_that_needs_quorum(call));
    finding->advice = "Start the nodes that are down, or repair the network.";
    advise_takeover(call, loss, finding);
    api_add_quorum_finding(call,
                           api_format(call, "%s has no quorum: a takeover is waiting for %s",
                                      call->daemon->node,
                                      api_join_node_names(call, call->table->epoch.awaited & loss->absent,
                                                          LISTED_SILENT_NODES_MAX)),
                           finding);
}

static void add_stuck_election_problem(const struct api_call *call, const struct loss *loss,
                                       struct finding *finding)
{
    const char *names = api_join_node_names(call, loss->absent, LISTED_SILENT_NODES_MAX);

    finding->effect = api_format(call, "All %ss may be down. This node's list of voters may be outdated.",
                                 api_name_vip_that_needs_quorum(call));
    finding->advice = "Start the nodes that are down, or repair the network.";
    advise_takeover(call, loss, finding);
    api_add_quorum_finding(call,
                           api_format(call, "%s has no quorum%s: it finds no leader, and does not reach %s",
                                      call->daemon->node, api_format_since_time(call, finding->since_ms),
                                      names),
                           finding);
}

static void add_unacknowledged_problem(const struct api_call *call, const struct loss *loss,
                                       struct finding *finding)
{
    const char *vip = api_name_vip_that_needs_quorum(call);

    finding->cause = PROBLEM_NOT_ACKNOWLEDGED;
    if (core_is_leased(call->core, call->now)) {
        finding->effect = api_format(
            call, "This node keeps its lease for now. The %ss of the other nodes may be down.", vip);
    } else {
        finding->effect = api_format(
            call, "This node holds no %s. If the other nodes have no quorum either, all %ss are down.", vip,
            vip);
    }
    finding->command = api_format(call, "vipctl status  # on %s",
                                  api_join_node_names(call, loss->others, SUGGESTED_NODES_MAX));
    api_add_quorum_finding(call,
                           api_format(call,
                                      "%s has no quorum%s: it reaches %d of %d voters, but too few of them "
                                      "acknowledge its heartbeats",
                                      call->daemon->node, api_format_since_time(call, finding->since_ms),
                                      loss->n_reached, loss->n_voters),
                           finding);
}

/* If this node is misconfigured, another problem already gives the remedy. */
static void add_silent_voters_problem(const struct api_call *call, const struct loss *loss,
                                      struct finding *finding)
{
    finding->effect = describe_effect_of_silent_voters(call, loss);
    finding->command = api_format(call, "vipctl status  # on %s",
                                  api_join_node_names(call, loss->silent, SUGGESTED_NODES_MAX));
    if (loss->kind == LOSS_VOTERS_SILENT) {
        finding->advice = "Start the voters that are down, or repair the network: firewalls must allow TCP "
                          "and UDP to vipd's port (7400 by default).";
        advise_takeover(call, loss, finding);
    }
    api_add_quorum_finding(call,
                           api_format(call, "%s has no quorum%s: it reaches %d of %d voters, and needs %d",
                                      call->daemon->node, api_format_since_time(call, finding->since_ms),
                                      loss->n_reached, loss->n_voters, loss->n_needed),
                           finding);
}

/* Adds the problem that this node has no quorum: which voters are missing, what that means for the VIPs, and
 * the way out. */
static void add_no_quorum_problem(const struct api_call *call, const struct loss *loss, int64_t since_ms)
{
    struct finding finding = {.cause = PROBLEM_NO_QUORUM, .since_ms = since_ms};

    switch (loss->kind) {
    case LOSS_PEER_SILENT:
        api_add_silent_peer_problem(call, since_ms);
        break;
    case LOSS_TAKEOVER_UNFINISHED:
        add_unfinished_takeover_problem(call, loss, &finding);
        break;
    case LOSS_ELECTION_STUCK:
        add_stuck_election_problem(call, loss, &finding);
        break;
    case LOSS_NOT_ACKNOWLEDGED:
        add_unacknowledged_problem(call, loss, &finding);
        break;
    case LOSS_MISCONFIGURED:
    case LOSS_VOTERS_SILENT:
        add_silent_voters_problem(call, loss, &finding);
        break;
    }
}

static void add_cluster_link_problem(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    const char *message = api_format(call, "interface %s of %s is down", daemon->dead_link, daemon->node);
    struct finding finding = {
        .cause = PROBLEM_CLUSTER_LINK_DOWN,
        .effect = "this node needs the interface to reach the other nodes",
        .command = api_format(call, "ip link set %s up", daemon->dead_link),
    };

    if (daemon->lacks_carrier) {
        message = api_format(call, "%s: it has no carrier", message);
        finding.command = api_format(call, "ip link show %s", daemon->dead_link);
        finding.advice = "check the cable, and the switch port or host at its other end";
    }
    api_add_finding(call, message, &finding);
}

/* Returns the Unix time since which this node has had no quorum. The end of its lease shows that time, so the
 * result is 0 while the lease continues. */
static int64_t estimate_loss_of_quorum_ms(const struct api_call *call)
{
    if (core_is_leased(call->core, call->now)) {
        return 0;
    }
    if (!core_caught_up(call->core)) {
        return call->daemon->started_ms;
    }
    return call->view->wall_ms - (int64_t)core_get_ms_without_lease(call->core, call->now);
}

void api_diagnose_lost_quorum(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;

    if (has_wrong_address(call)) {
        add_wrong_address_problem(call);
    }
    if (api_has_quorum(call->view)) {
        return;
    }
    const struct loss loss = analyse_loss(call);
    /* A node that has had no leader since its start sends no heartbeats, whatever the firewalls allow. */
    if (!has_wrong_address(call) && !is_election_stuck(call, loss.others)) {
        FOR_BITS(slot, loss.others & daemon->connected) {
            api_add_problem(call, PROBLEM_UDP_BLOCKED,
                            "allow UDP to vipd's port (7400 by default); check this node's firewall first",
                            "node %s is connected by TCP, but its UDP heartbeats do not arrive",
                            call->table->nodes[slot].name);
        }
    }
    if (daemon->dead_link != NULL) {
        add_cluster_link_problem(call);
    }
    add_no_quorum_problem(call, &loss, estimate_loss_of_quorum_ms(call));
}

void api_name_missing_nodes(const struct api_view *view, struct value_arena *arena,
                            struct control_reply *refusal)
{
    const struct api_call call = API_INTERNAL_CALL(view, arena);

    if (view->table->cluster_id == 0 || api_has_quorum(view) ||
        core_leader_of_others(view->core, view->now) != 0) {
        return;
    }
    const struct quorum_wait wait = api_find_quorum_wait(&call);
    if (wait.missing == 0) {
        return;
    }
    refusal->error = api_format(&call, "no quorum: %s %s unreachable, so nothing can be changed now",
                                api_join_node_names(&call, wait.missing, LISTED_SILENT_NODES_MAX),
                                __builtin_popcountll(wait.missing) == 1 ? "is" : "are");
    const struct quorum_remedy remedy = api_advise_on_quorum_wait(&call, &wait, false);
    refusal->hint = remedy.advice;
    if (remedy.command != NULL) {
        refusal->hint = api_format(&call, "%s %s", remedy.advice, remedy.command);
    }
}

void api_refuse_before_format_switch(const struct api_view *view, struct value_arena *arena,
                                     struct control_reply *ret)
{
    const struct api_call call = API_INTERNAL_CALL(view, arena);
    const char *voters = api_join_node_names(&call, view->table->voters, LISTED_SILENT_NODES_MAX);

    api_refuse(arena, ret, ERROR_NO_QUORUM, "upgrade and start the voters (docs/operate/upgrading.md)",
               "this node's data is from an earlier vipd, and is opened only when a majority of the voters "
               "(%s) runs vipd " VIPD_VERSION,
               voters);
    ret->retry = true;
}
