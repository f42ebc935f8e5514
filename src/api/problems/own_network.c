/* Diagnoses this node's addresses, rules and interfaces. */

#include "api/problems/own_network.h"

#include "api/problems/finding.h"
#include "api/problems/own.h"

void api_diagnose_host_network(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;

    if (daemon->off_address != NULL) {
        api_add_problem(
            call, PROBLEM_LISTEN_ADDRESS,
            "add the address again, or change the node's address (see docs/operate/operations.md)",
            "this node's listen address %s is not on any interface, so other nodes cannot reach it",
            daemon->off_address);
    } else if (daemon->taken_address != NULL) {
        api_add_problem(call, PROBLEM_LISTEN_ADDRESS,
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
                .cause = PROBLEM_ADDRESS_ADDED_EXTERNALLY,
                .since_ms = daemon->intruder_ms,
                .advice = "look for a tool or DHCP server that has the address in its configuration",
                .effect = effect,
            });
    }
    if (daemon->lacks_rule != NULL) {
        api_add_problem(
            call, PROBLEM_RULE_MISSING,
            "run ip rule on that node to see the rule; give the VIP its own rule with vipctl vip set --rule",
            "%s", daemon->lacks_rule);
    }
    if (daemon->services_why != NULL && call->table->services_end > 0) {
        api_add_problem(call, PROBLEM_SERVICES_UNAVAILABLE,
                        "run vipctl service list to see the affected services",
                        "services do not work on this node: %s", daemon->services_why);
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
    /* A configuration cannot name more than LINKS_MAX interfaces. So if it names any, all of those fit into
     * the report. */
    if (!report->links_full || call->daemon->names_interfaces) {
        return;
    }
    api_add_problem(call, PROBLEM_INTERFACE_UNUSABLE, LINK_LIMIT_ADVICE,
                    "this node has more than %d interfaces: only %d can carry VIPs (interfaces with "
                    "a subnet are chosen first, then the oldest)",
                    LINKS_MAX, LINKS_MAX);
}

void api_diagnose_interfaces(const struct api_call *call)
{
    const struct report *report = core_report(call->core);

    if (node_faults_include_packet_fence(&report->faults)) {
        return; /* Without the packet fence, every interface is reported as down. */
    }
    diagnose_configured_interfaces(call, report);
    diagnose_too_many_interfaces(call, report);
}

void api_diagnose_arp_limit(const struct api_call *call)
{
    if (!call->daemon->suspects_arp_limit) {
        return;
    }
    api_add_finding(
        call, "ARP requests of this node have lately got lost, probably because a switch limits ARP",
        &(struct finding){.cause = PROBLEM_ARP_LIMITED,
                          .ok = true,
                          .advice = "clients may need some seconds more after a failover; raise the switch's "
                                    "limit for the nodes' ports"});
}
