/* Diagnoses why this node has no quorum. */

#include "api/problems/own_quorum.h"

#include "api/problems/finding.h"
#include "api/problems/without_quorum.h"
#include "table/format.h"

#define LISTED_SILENT_NODES_MAX 8
#define SUGGESTED_NODES_MAX 2

/*
 * Adds a problem if this node listens at a different address from the one that the cluster has on record for
 * it. `self` is this node's index in the node table. Returns whether a problem was added.
 */
static bool diagnose_listen_address_mismatch(const struct api_call *call, int self)
{
    const struct endpoint *here = call->daemon->listen;
    const struct endpoint *known = self == SLOT_NONE ? here : &call->table->nodes[self].at;

    if (here == NULL || !core_caught_up(call->core) || endpoint_equal(here, known)) {
        return false;
    }
    const char *name = call->table->nodes[self].name;
    api_add_problem(
        call, "address", PROBLEM_LISTEN_ADDRESS,
        api_format(
            call,
            "stop vipd on %s, run vipctl node set %s --address %s on another node, then start vipd again",
            name, name, ENDPOINT_TEXT(here)),
        "node %s listens at %s, but the cluster expects it at %s, so other nodes cannot reach it", name,
        ENDPOINT_TEXT(here), ENDPOINT_TEXT(known));
    return true;
}

/* Returns whether this node would have a quorum if the voters that it reaches only by TCP could also be
 * reached by UDP. */
static bool is_quorum_blocked_by_udp(const struct api_call *call, uint64_t silent, int n_needed)
{
    uint64_t maybe_down = silent & ~call->daemon->connected;

    return __builtin_popcountll(call->table->voters & ~maybe_down) >= n_needed;
}

/* Says what the loss of the quorum means for the VIPs. Unless it is connected to them by TCP, this node
 * cannot tell whether the `silent` voters are down or only unreachable. */
static const char *describe_effect_of_silent_voters(const struct api_call *call, uint64_t silent,
                                                    int n_needed)
{
    int n_silent = __builtin_popcountll(silent);
    const char *names = api_join_node_names(call, silent, LISTED_SILENT_NODES_MAX);

    uint32_t long_lease_ms = core_get_long_lease_ms(call->core, call->now);
    if (long_lease_ms > 0) {
        return api_format(call,
                          "This node keeps its VIPs for another %u s, because it has a long lease. Do not "
                          "restart vipd here, or they go down. The other VIPs may be down.",
                          long_lease_ms / 1000);
    }
    if (n_silent < n_needed) {
        return api_format(call, "All VIPs may be down, because no quorum is possible without %s.", names);
    }
    if (is_quorum_blocked_by_udp(call, silent, n_needed)) {
        uint64_t running = silent & call->daemon->connected;
        return api_format(call, "The VIPs may be up elsewhere, because %s %s running.",
                          api_join_node_names(call, running, LISTED_SILENT_NODES_MAX),
                          __builtin_popcountll(running) == 1 ? "is" : "are");
    }
    return api_format(
        call,
        "If %s %s down, all VIPs are down. If only the network to %s has failed, the VIPs may be up there.",
        names, n_silent == 1 ? "is" : "are", n_silent == 1 ? "it" : "them");
}

/* Adds the command that ends the wait for the `absent` nodes, and what it may cost. */
static void advise_takeover(const struct api_call *call, uint64_t absent, struct finding *finding)
{
    if (call->table->format < EPOCH_FORMAT) {
        return;
    }
    const char *command = api_format_takeover_command(call, absent);
    finding->command = api_format(call, "%s  # only if switched off", command);
    finding->advice = api_format(call,
                                 "%s A takeover brings the VIPs up without these nodes, but loses the "
                                 "changes that only they have stored.",
                                 finding->advice);
}

static void add_unfinished_takeover_problem(const struct api_call *call, struct finding *finding)
{
    finding->effect = "All VIPs are down.";
    finding->advice = "Start the nodes that are down, or repair the network.";
    advise_takeover(call, call->daemon->unconnected, finding);
    api_add_quorum_finding(
        call,
        api_format(call, "%s has no quorum: a takeover is waiting for %s", call->daemon->node,
                   api_join_node_names(call, call->table->epoch.awaited & call->daemon->unconnected,
                                       LISTED_SILENT_NODES_MAX)),
        finding);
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

static void add_stuck_election_problem(const struct api_call *call, struct finding *finding)
{
    const char *names = api_join_node_names(call, call->daemon->unconnected, LISTED_SILENT_NODES_MAX);

    finding->effect = "All VIPs may be down. This node's list of voters may be outdated.";
    finding->advice = "Start the nodes that are down, or repair the network.";
    advise_takeover(call, call->daemon->unconnected, finding);
    api_add_quorum_finding(call,
                           api_format(call, "%s has no quorum%s: it finds no leader, and does not reach %s",
                                      call->daemon->node, api_format_since_time(call, finding->since_ms),
                                      names),
                           finding);
}

/* Adds the problem that this node has no quorum: how many voters are missing, what that means for the VIPs,
 * and the way out. `others` are the slots of all other nodes. If this node listens at the wrong address, or
 * only UDP is blocked, another problem already gives the remedy. */
static void add_no_quorum_problem(const struct api_call *call, uint64_t others, int64_t since_ms,
                                  bool has_wrong_address)
{
    const struct api_daemon *daemon = call->daemon;
    uint64_t silent = call->table->voters & others & ~daemon->heard;
    int n_voters = __builtin_popcountll(call->table->voters);
    int n_reached = n_voters - __builtin_popcountll(silent);
    int n_needed = n_voters / 2 + 1;
    const char *since = api_format_since_time(call, since_ms);
    struct finding finding = {.check = "quorum", .cause = PROBLEM_NO_QUORUM, .since_ms = since_ms};

    if (api_is_pair_peer_silent(call)) {
        api_add_silent_peer_problem(call, since_ms);
        return;
    }
    if ((call->table->epoch.awaited & daemon->unconnected) != 0) {
        add_unfinished_takeover_problem(call, &finding);
        return;
    }
    if (!has_wrong_address && is_election_stuck(call, others)) {
        add_stuck_election_problem(call, &finding);
        return;
    }
    if (n_reached >= n_needed) {
        finding.cause = PROBLEM_NOT_ACKNOWLEDGED;
        finding.effect =
            core_is_leased(call->core, call->now)
                ? "This node keeps its lease for now. The VIPs of the other nodes may be down."
                : "This node holds no VIP. If the other nodes have no quorum either, all VIPs are down.";
        finding.command = api_format(call, "vipctl status  # on %s",
                                     api_join_node_names(call, others, SUGGESTED_NODES_MAX));
        api_add_quorum_finding(
            call,
            api_format(call,
                       "%s has no quorum%s: it reaches %d of %d voters, but too few of them "
                       "acknowledge its heartbeats",
                       daemon->node, since, n_reached, n_voters),
            &finding);
        return;
    }
    finding.effect = describe_effect_of_silent_voters(call, silent, n_needed);
    finding.command =
        api_format(call, "vipctl status  # on %s", api_join_node_names(call, silent, SUGGESTED_NODES_MAX));
    if (!has_wrong_address && !is_quorum_blocked_by_udp(call, silent, n_needed)) {
        finding.advice = "Start the voters that are down, or repair the network: firewalls must allow TCP "
                         "and UDP to vipd's port (7400 by default).";
        if (call->table->format < EPOCH_FORMAT) {
            finding.advice = api_format(call,
                                        "%s If the voters are lost for good, create a cluster of one node "
                                        "with vipd --recover (see docs/reference/without-quorum.md).",
                                        finding.advice);
        }
        advise_takeover(call, (silent & ~daemon->connected) | daemon->unconnected, &finding);
    }
    api_add_quorum_finding(call,
                           api_format(call, "%s has no quorum%s: it reaches %d of %d voters, and needs %d",
                                      daemon->node, since, n_reached, n_voters, n_needed),
                           &finding);
}

static void add_cluster_link_problem(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    const char *message = api_format(call, "interface %s of %s is down", daemon->dead_link, daemon->node);
    struct finding finding = {
        .check = "interfaces",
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
 * result is 0 while a long lease continues. */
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
    int self = table_node_by_name(call->table, daemon->node);
    bool has_wrong_address =
        diagnose_listen_address_mismatch(call, table_node_by_id(call->table, daemon->id));
    uint64_t others = 0;

    if (api_has_quorum(call->view)) {
        return;
    }
    FOR_NODES(slot, call->table) {
        if (slot != self) {
            others |= 1ull << slot;
        }
    }
    /* A node that has had no leader since its start sends no heartbeats, whatever the firewalls allow. */
    if (!has_wrong_address && !is_election_stuck(call, others)) {
        FOR_BITS(slot, others & daemon->connected) {
            api_add_problem(call, "node", PROBLEM_UDP_BLOCKED,
                            "allow UDP to vipd's port (7400 by default); check this node's firewall first",
                            "node %s is connected by TCP, but its UDP heartbeats do not arrive",
                            call->table->nodes[slot].name);
        }
    }
    if (daemon->dead_link != NULL) {
        add_cluster_link_problem(call);
    }
    add_no_quorum_problem(call, others, estimate_loss_of_quorum_ms(call), has_wrong_address);
}
