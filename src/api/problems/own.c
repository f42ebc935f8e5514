/*
 * The diagnostics that a node runs on itself.
 *
 * They cover what only this node can know: its kernel, its files and its runs of health checks. The node
 * sends the results to the leader.
 */

#include "api/problems/own.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/problems/hook.h"
#include "api/problems/keeping_report.h"
#include "api/problems/service_limits.h"
#include "api/problems/without_quorum.h"
#include "api/request/call.h"
#include "ownership/core.h"
#include "table/format.h"
#include "table/vip_texts.h"
#include "wire/value.h"

/*
 * Less free disk space than FREE_DISK_MIN_BYTES is always a problem; a node's data takes about 14 MiB. Less
 * than FREE_DISK_AMPLE_BYTES is a problem if it is also less than a twentieth of the disk.
 */
#define FREE_DISK_MIN_BYTES ((uint64_t)16 << 20)
#define FREE_DISK_AMPLE_BYTES ((uint64_t)256 << 20)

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

/* Checks the address at which this node listens. If the node has no quorum, also adds problems that say why,
 * and which nodes it cannot reach. The other nodes may still hold every VIP. */
static void diagnose_lost_quorum(const struct api_call *call)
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

/*
 * Adds problems for IP addresses and rules on the host that interfere with vipd, and for load-balancing
 * services that cannot run.
 */
static void diagnose_host_network(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;

    if (daemon->off_address != NULL) {
        api_add_problem(
            call, "address", PROBLEM_LISTEN_ADDRESS,
            "add the address again, or change the node's address (see docs/operate/operations.md)",
            "this node's listen address %s is not on any interface, so other nodes cannot reach it",
            daemon->off_address);
    } else if (daemon->taken_address != NULL) {
        api_add_problem(call, "address", PROBLEM_LISTEN_ADDRESS,
                        "remove the address from the other host; then delete it from this node's interface "
                        "and add it again",
                        "another host has this node's listen address %s, so the kernel has disabled it and "
                        "other nodes cannot reach this node",
                        daemon->taken_address);
    }
    if (daemon->intruder != NULL) {
        const char *effect = NULL;
        if (daemon->bare_link != NULL) {
            effect = api_format(call, "%s has no address of its own now", daemon->bare_link);
        }
        api_add_finding(
            call,
            api_format(call, "another program put %s of node %s at %s; vipd has removed the address",
                       daemon->intruder, daemon->node, CLOCK_TEXT(daemon->intruder_ms, "%T")),
            &(struct finding){
                .check = "intruder",
                .cause = PROBLEM_ADDRESS_ADDED_EXTERNALLY,
                .since_ms = daemon->intruder_ms,
                .advice = "look for a tool or DHCP server that has the address in its configuration",
                .effect = effect,
            });
    }
    if (daemon->lacks_rule != NULL) {
        api_add_problem(
            call, "rules", PROBLEM_RULE_MISSING,
            "run ip rule on that node to see the rule; give the VIP its own rule with vipctl vip set --rule",
            "%s", daemon->lacks_rule);
    }
    if (daemon->services_why != NULL && call->table->services_end > 0) {
        api_add_problem(call, "services", PROBLEM_SERVICES_UNAVAILABLE,
                        "run vipctl service list to see the affected services",
                        "services do not work on this node: %s", daemon->services_why);
    }
}

/* Adds a problem if another host keeps sending this node the packets of a VIP that it does not hold. */
static void diagnose_dropped_vip_packets(const struct api_call *call)
{
    const struct addr *vip = call->daemon->dropped_vip;

    if (vip == NULL) {
        return;
    }
    const char *address = vip->family != 0 ? api_format(call, "%s", ADDR_TEXT(vip)) : "a VIP";
    api_add_finding(
        call,
        api_format(call, "node %s keeps dropping packets for %s, which it does not hold", call->daemon->node,
                   address),
        &(struct finding){
            .check = "fence",
            .cause = PROBLEM_VIP_PACKETS_DROPPED,
            .effect = "the senders get no reply, even if the node has a redirect or DNAT rule for the VIP",
            .advice = "If the node is a backend of another load balancer with direct server return, add the "
                      "VIP to its lo "
                      "(see docs/configure/firewalls.md). Otherwise, look for a router or client with an "
                      "outdated neighbour entry or route.",
        });
}

/* Returns the advice for a node whose kernel has refused each packet fence that `configured` permits. */
static const char *advise_on_missing_fence(enum config_fence configured)
{
    switch (configured) {
    case CONFIG_FENCE_KERNEL:
        return "remove `fence: kernel` from the node configuration file, so that vipd may use nftables; or "
               "boot a kernel that supports the eBPF packet fence";
    case CONFIG_FENCE_NFTABLES:
        return "remove `fence: nftables` from the node configuration file, so that vipd may use eBPF; or "
               "boot a kernel that supports nftables";
    case CONFIG_FENCE_AUTO:
    case CONFIG_FENCE_ADDRESSES:
        break;
    }
    return "vipd can use neither eBPF nor nftables: boot a kernel that supports one of them, or, in a "
           "container, allow vipd to use one";
}

static void diagnose_packet_fence(const struct api_call *call)
{
    const char *why = call->daemon->fence_why;

    if (streq(call->daemon->fence, "none")) {
        bool is_witness = core_report(call->core)->witness;
        api_add_finding(
            call, why,
            &(struct finding){
                .check = "fence",
                .cause = is_witness ? PROBLEM_OK : PROBLEM_PACKET_FENCE,
                .ok = is_witness,
                .effect = is_witness ? "a witness does not need a packet fence"
                                     : "the node votes, but holds no VIP",
                .advice = is_witness ? NULL : advise_on_missing_fence(call->daemon->configured_fence),
            });
    } else if (streq(call->daemon->fence, "nftables") && call->daemon->fence_error[0] != '\0') {
        api_add_problem(call, "fence", PROBLEM_PACKET_FENCE,
                        "vipd retries every second; run nft list tables to see its tables", "%s",
                        call->daemon->fence_error);
    } else if (streq(call->daemon->fence, "nftables")) {
        api_add_ok_finding(call, "fence", "the packet fence uses nftables (%s)", why);
    } else if (streq(call->daemon->fence, "kernel") && why == NULL) {
        api_add_ok_finding(call, "fence", "the packet fence is active");
    } else {
        api_add_problem(call, "fence", PROBLEM_PACKET_FENCE,
                        "if vipd hangs, its VIPs stay up until their address lifetime (valid_lft) expires; "
                        "remove `fence: addresses` from the node configuration file, or find the program "
                        "that detached the packet fence",
                        "the packet fence is not active%s%s", why != NULL ? ": " : "",
                        why != NULL ? why : "");
    }
}

/* Adds a problem if this node may hold a VIP whose ports it cannot close. */
static void diagnose_unclosed_ports(const struct api_call *call)
{
    int self = table_node_by_id(call->table, call->daemon->id);

    if (!streq(call->daemon->fence, "addresses") || self == SLOT_NONE || core_report(call->core)->witness) {
        return;
    }
    FOR_VIPS(slot, vip, call->table) {
        bool is_allowed = vip->settings.nodes == 0 || has_bit(vip->settings.nodes, self);

        if (is_allowed && table_get_vip_string(call->table, vip, VIP_SET_PORTS)[0] != '\0') {
            api_add_finding(call,
                            api_format(call,
                                       "node %s has no packet fence, so it cannot close the ports of VIP %s",
                                       call->daemon->node, vip->name),
                            &(struct finding){
                                .check = "ports",
                                .cause = PROBLEM_PORTS_NOT_CLOSED,
                                .effect = "while the node holds a VIP, all of that VIP's ports are open",
                                .advice = "remove `fence: addresses` from the node configuration file, or "
                                          "keep the VIP on other nodes with vipctl vip set --nodes",
                            });
            return;
        }
    }
}

/*
 * Adds a problem for each interface that the node's configuration names and that is down or missing.
 * Otherwise a mistyped name would be noticed only when the other nodes have failed.
 *
 * `report` has the interfaces as the local kernel sees them. The replicated table may be stale, because a
 * node without a quorum cannot update it.
 */
static void diagnose_configured_interfaces(const struct api_call *call, const struct report *report)
{
    const struct api_daemon *daemon = call->daemon;

    if (!daemon->names_interfaces) {
        return;
    }
    FOR_FIRST(link, report->links, report->n_links) {
        bool is_already_reported =
            daemon->dead_link != NULL && !api_has_quorum(call->view) && streq(daemon->dead_link, link->name);

        if (!link->up && !is_already_reported) {
            api_add_finding(
                call,
                api_format(call, "interface %s is down or does not exist, so it cannot carry VIPs",
                           link->name),
                &(struct finding){
                    .check = "interfaces",
                    .cause = PROBLEM_INTERFACE_UNUSABLE,
                    .command = api_format(call, "ip link show %s", link->name),
                    .advice =
                        "bring the interface up, or correct `interfaces:` in the node configuration file",
                });
        }
    }
}

/* Adds a problem if the node has more interfaces than fit into its health report to the leader. */
static void diagnose_too_many_interfaces(const struct api_call *call, const struct report *report)
{
    if (!report->links_full) {
        return;
    }
    if (call->table->format >= MORE_LINKS_FORMAT) {
        /*
         * A configuration cannot name more than LINKS_MAX interfaces. So if it names any, all of those fit
         * into the report, and there is no problem.
         */
        if (!call->daemon->names_interfaces) {
            api_add_problem(call, "interfaces", PROBLEM_INTERFACE_UNUSABLE, LINK_LIMIT_ADVICE,
                            "this node has more than %d interfaces: only %d can carry VIPs (interfaces with "
                            "a subnet are chosen first, then the oldest)",
                            LINKS_MAX, LINKS_MAX);
        }
        return;
    }

    unsigned n_with_subnet = 0;
    FOR_FIRST(link, report->links, report->n_links) {
        if (link_has_subnet(link)) {
            n_with_subnet++;
        }
    }
    /*
     * Older versions ignore interfaces without a subnet. It is no problem if only such interfaces are left
     * out, and reporting one would hold up an upgrade.
     */
    if (call->daemon->names_interfaces || n_with_subnet == LINKS_MAX_FORMAT_5) {
        api_add_problem(call, "interfaces", PROBLEM_INTERFACE_UNUSABLE, OLD_LINK_LIMIT_ADVICE,
                        "only %d interfaces of this node can carry VIPs while the cluster uses format %u",
                        LINKS_MAX_FORMAT_5, call->table->format);
    }
}

static void diagnose_interfaces(const struct api_call *call)
{
    const struct report *report = core_report(call->core);

    if (node_faults_include_packet_fence(&report->faults)) {
        return; /* Without the packet fence, every interface is reported as down. */
    }
    diagnose_configured_interfaces(call, report);
    diagnose_too_many_interfaces(call, report);
}

/* Adds a finding about the free space for the data directory. The daemon exits when its disk is full. */
static void diagnose_disk_space(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    uint64_t free_bytes = daemon->free_bytes;

    if (daemon->data == NULL) {
        return;
    }

    if (free_bytes < FREE_DISK_MIN_BYTES ||
        (free_bytes < FREE_DISK_AMPLE_BYTES && free_bytes < daemon->disk_bytes / 20)) {
        api_add_finding(call,
                        api_format(call, "the disk is almost full: %ju MB are left for %s", free_bytes >> 20,
                                   daemon->data),
                        &(struct finding){
                            .check = "room",
                            .cause = PROBLEM_DISK_FULL,
                            .effect = "vipd exits if it cannot write its data",
                            .command = api_format(call, "df -h %s", daemon->data),
                        });
    } else {
        api_add_ok_finding(call, "room", "the disk has enough free space for %s", daemon->data);
    }
}

/* Adds a problem if a rotation of the cluster's key was started and not finished. */
static void diagnose_unfinished_key_rotation(const struct api_call *call)
{
    if (call->daemon->n_keys > 1) {
        api_add_problem(call, "key", PROBLEM_KEY_ROTATION_UNFINISHED,
                        "vipctl key list shows which key each node uses; finish the rotation with vipctl key "
                        "rotate, then remove the old key from the key file on every node",
                        "this node accepts two cluster keys");
    } else {
        api_add_ok_finding(call, "key", "this node accepts one cluster key");
    }
}

/*
 * If any VIP is configured to reset its connections on a planned move, adds a diagnostic result that says
 * whether this node is able to reset connections.
 */
static void diagnose_connection_reset_support(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.no_reset) {
            continue;
        }
        if (call->daemon->no_reset == NULL) {
            api_add_ok_finding(call, "connections",
                               "this node can reset a VIP's connections in a planned move");
        } else {
            api_add_problem(call, "connections", PROBLEM_RESET_UNSUPPORTED,
                            api_format(call,
                                       "run modprobe tcp_diag and restart vipd, use a kernel with "
                                       "CONFIG_INET_DIAG_DESTROY, or run vipctl vip set %s "
                                       "--reset-connections no",
                                       vip->name),
                            "this node cannot reset a VIP's connections in a planned move (%s), so clients "
                            "hang until they time out",
                            call->daemon->no_reset);
        }
        return;
    }
}

static void diagnose_arp_limit(const struct api_call *call)
{
    if (!call->daemon->suspects_arp_limit) {
        return;
    }
    api_add_finding(
        call, "many VIPs have lately replied to this node only late, probably because a switch limits ARP",
        &(struct finding){.check = "reach",
                          .cause = PROBLEM_ARP_LIMITED,
                          .ok = true,
                          .advice = "clients may need some seconds more after a failover; raise the switch's "
                                    "limit for the nodes' ports"});
}

/* Returns a map from the name of each health check that fails on this node to the check's last output. */
static struct value *collect_failing_check_outputs(const struct api_call *call)
{
    struct value *failing = value_map(call->arena);

    if (call->daemon->checks == NULL) {
        return failing;
    }

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        bool fails = call->daemon->checks[slot].runs && core_own_check(call->core, slot) == DAMPING_FAILS;
        if (fails || has_bit(call->daemon->units.failed_checks, slot)) {
            value_put_string(call->arena, failing, call->table->checks[slot].spec.name,
                             call->daemon->checks[slot].detail);
        }
    }
    return failing;
}

struct value *api_own_report(const struct api_view *view, struct value_arena *arena)
{
    struct api_call call = API_INTERNAL_CALL(view, arena);
    struct value *rows = value_array(arena);

    call.findings = &(struct findings){0};
    if (view->table->cluster_id != 0) {
        diagnose_lost_quorum(&call);
    }
    diagnose_host_network(&call);
    api_diagnose_service_limits(&call);
    diagnose_packet_fence(&call);
    diagnose_unclosed_ports(&call);
    diagnose_dropped_vip_packets(&call);
    diagnose_arp_limit(&call);
    diagnose_disk_space(&call);
    diagnose_unfinished_key_rotation(&call);
    diagnose_interfaces(&call);
    api_add_hook_findings(&call);
    api_add_own_unit_findings(&call);
    api_add_arbiter_finding(&call);
    diagnose_connection_reset_support(&call);
    api_diagnose_keeping(&call);
    api_append_finding_rows(&call, api_take_findings(&call, false), rows);
    api_append_finding_rows(&call, api_take_findings(&call, true), rows);

    struct value *report = value_row(arena, "rows %p, checks %p", rows, collect_failing_check_outputs(&call));
    api_put_own_arbiter_trial(&call, report);
    return report;
}

const struct value *api_get_node_self_diagnostics(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (node == table_node_by_name(call->table, daemon->node)) {
        return api_own_report(call->view, call->arena);
    }
    if (node == SLOT_NONE || daemon->report == NULL || !call->table->nodes[node].used) {
        return NULL;
    }

    return daemon->report(daemon->reports_ud, node);
}
