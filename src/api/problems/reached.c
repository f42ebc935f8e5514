/*
 * Reports whether the VIPs that a node holds respond to the probes of other nodes, and the likely cause if
 * they do not.
 */

#include "api/problems/reached.h"

#include <stdio.h>

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "ownership/core.h"
#include "placement/plan.h"
#include "wire/value.h"

/*
 * An interface counts as dead if no other host replies on it. One that has just come up has had no reply
 * yet, so an interface is reported as dead only after this time.
 */
#define DEAD_LINK_GRACE_MS 5000

/* This advice is for a node that cannot reach a VIP which other nodes reach. */
#define LOCAL_FAULT_ADVICE "check ip neigh and ip route there for a wrong entry"

/* Returns the printf() format that explains why `vip` is unreachable. The format's first argument is the name
 * of the VIP's owner, and its second the owner's interface. */
static const char *get_unreachable_message_format(const struct vip *vip, enum reach cause)
{
    if (vip->settings.bgp) {
        return "unreachable: the router of %.63s refuses its route, or a firewall drops its packets: only "
               "the node's own address gets replies on %.15s";
    }
    switch (cause) {
    case REACH_NO_NEIGHBOUR:
        return "unreachable: ARP or neighbour discovery gets no reply; check the link of %.63s on %.15s";
    case REACH_NO_ROUTE:
        return "unreachable: %.63s has no route back to the VIP's subnet; check ip route and ip rule, or use "
               "the VIP's --route and --rule";
    case REACH_ALONE:
        return "unreachable: no host in the subnet answers %.63s; check the cable and switch port of %.15s";
    case REACH_NO_ARP:
        return "unreachable: %.63s ignores ARP requests on %.15s; set arp_ignore to 1 for it and for "
               "\"all\", and clear its NOARP flag";
    case REACH_DROPPED:
        return "unreachable: %.63s drops packets on %.15s because the return path differs; set "
               "net.ipv4.conf.all.rp_filter=2";
    case REACH_MUTE:
        return "unreachable: a firewall on %.63s drops the VIP's replies; check the output rules in nft list "
               "ruleset";
    case REACH_OTHER_MAC:
        return "unreachable: the VIP resolves to a MAC address that is not on %.63s; look for another host "
               "or a wrong entry in ip neigh";
    case REACH_SILENT:
        return "unreachable: %.63s has stopped answering; check the link on %.15s, the return route and the "
               "node's firewall";
    case REACH_NOT_PASSED:
        return "unreachable: the switch or a firewall passes %.63s's own address on %.15s, but not the "
               "VIP";
    case REACH_CLOSED:
        return "unreachable: the VIP answered on its last node, but on %.63s only the node's own address "
               "answers; check its firewall";
    case REACH_NO_GATEWAY:
        return "unreachable from other subnets: %.63s has no route to them, unlike other nodes; check ip "
               "route show default and ip neigh";
    case REACH_GATEWAY_SILENT:
        return "unreachable from other subnets: the gateway of %.63s does not respond; check ip route and ip "
               "neigh";
    case REACH_UNKNOWN:
    case REACH_ANSWERED:
    case REACH_ANSWERED_FAR:
    case REACH_FILTERED:
        break;
    }
    return "unreachable";
}

enum reached api_get_vip_reachability(const struct api_call *call, int slot, enum vip_state state,
                                      char ret_why[API_EXPLANATION_SIZE])
{
    if (state != VIP_HELD) {
        return REACHED_UNKNOWN;
    }

    enum reach cause = REACH_UNKNOWN;
    enum reached reached = core_get_vip_reachability(call->core, slot, &cause);
    if (reached == REACHED_NO) {
        const struct vip *vip = &call->table->vips[slot];
        const struct link *link = table_link_for(call->table, vip->owner, vip);

        snprintf(ret_why, API_EXPLANATION_SIZE, get_unreachable_message_format(vip, cause),
                 call->table->nodes[vip->owner].name, link != NULL ? link->name : "its interface");
    }
    return reached;
}

/*
 * Returns the bit set of the nodes that cannot reach the VIP with the index `slot` although other nodes can.
 * Returns 0 if no node holds the VIP, because the probe results are stale after the VIP's owner has failed.
 */
static uint64_t get_nodes_not_reaching_vip(const struct api_call *call, int slot)
{
    uint64_t nodes = core_get_failing_probers(call->core, slot);
    char why[API_EXPLANATION_SIZE];

    if (nodes == 0 || api_get_vip_state(call->view, slot, why) != VIP_HELD) {
        return 0;
    }

    return nodes;
}

void api_put_reachability(const struct api_call *call, struct value *row, enum reached reached)
{
    switch (reached) {
    case REACHED_UNKNOWN:
        value_put(call->arena, row, "reached", value_nil(call->arena));
        break;
    case REACHED_YES:
    case REACHED_NO:
        value_put_bool(call->arena, row, "reached", reached == REACHED_YES);
        break;
    }
}

/* Adds one problem for all the VIPs that some nodes can reach and others cannot. */
static void diagnose_partly_reachable_vips(const struct api_call *call)
{
    int first = SLOT_NONE;
    unsigned n_vips = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (get_nodes_not_reaching_vip(call, slot) == 0) {
            continue;
        }

        if (n_vips == 0) {
            first = slot;
        }

        n_vips++;
    }
    if (n_vips > 0) {
        const char *name = call->table->vips[first].name;

        api_add_finding(
            call,
            api_format(
                call,
                "%u VIP%s reachable from only some nodes: VIP %s is unreachable from %s; " LOCAL_FAULT_ADVICE,
                n_vips, n_vips == 1 ? " is" : "s are", name,
                api_join_node_names(call, get_nodes_not_reaching_vip(call, first), NODES_MAX)),
            &(struct finding){
                .cause = PROBLEM_VIP_PARTLY_REACHABLE,
                .vip = name,
                .command = api_format(call, "vipctl explain vip %s", name),
            });
    }
}

/*
 * Adds a problem for each interface on which no other host responds. Only nodes in the state NODE_ADMITTED
 * are considered.
 */
static void diagnose_interfaces_without_replies(const struct api_call *call)
{
    FOR_EACH_NODE(slot, node, call->table) {
        if (node->status != NODE_ADMITTED) {
            continue;
        }

        FOR_FIRST(link, node->links, node->n_links) {
            /*
             * The two times come from the clocks of different nodes. A negative difference only shows that
             * the clocks differ, so the grace period is skipped then.
             */
            int64_t silent_ms = call->view->wall_ms - link->alone_ms;

            if ((silent_ms < 0 || silent_ms >= DEAD_LINK_GRACE_MS) &&
                plan_link_is_dead(call->table, slot, link)) {
                api_add_finding(call, api_describe_dead_link(call, slot, link),
                                &(struct finding){
                                    .cause = PROBLEM_LINK_ISOLATED,
                                    .node = node->name,
                                    .since_ms = link->alone_ms,
                                    .command = api_format(call, "vipctl explain node %s", node->name),
                                    .advice = "check the cable and the switch port; see "
                                              "docs/configure/vips.md#a-vip-is-held-but-unreachable",
                                });
            }
        }
    }
}

static bool is_link_for_vips(const struct table *table, int node, const struct link *link)
{
    FOR_VIPS(slot, vip, table) {
        if (table_link_for(table, node, vip) == link) {
            return true;
        }
    }
    return false;
}

/* Adds a problem for each interface that keeps going down, if a VIP would use it. */
static void diagnose_flapping_interfaces(const struct api_call *call)
{
    FOR_EACH_NODE(slot, node, call->table) {
        if (node->status != NODE_ADMITTED || node->witness) {
            continue;
        }
        FOR_FIRST(link, node->links, node->n_links) {
            if (!link->is_flapping || !is_link_for_vips(call->table, slot, link)) {
                continue;
            }
            api_add_finding(call,
                            api_format(call, "interface %s of %s keeps going down, so VIPs avoid it",
                                       link->name, node->name),
                            &(struct finding){
                                .cause = PROBLEM_LINK_FLAPPING,
                                .node = node->name,
                                .advice = "check the cable and the switch port; see "
                                          "docs/configure/vips.md#an-interface-keeps-going-down",
                            });
        }
    }
}

const char *api_describe_dead_link(const struct api_call *call, int node, const struct link *link)
{
    return api_format(call, "node %s is unreachable on %s%s, so it gets no VIPs on that interface",
                      call->table->nodes[node].name, link->name, api_format_since_time(call, link->alone_ms));
}

/* Adds one problem for all `n_vips` unreachable VIPs of `node`, as they most likely share one cause. The
 * message explains the VIP in `first_slot`. */
static void add_unreachable_vips_problem(const struct api_call *call, int node, uint32_t n_vips,
                                         int first_slot)
{
    const char *node_name = call->table->nodes[node].name;
    const char *vip = call->table->vips[first_slot].name;
    const char *message;
    char why[API_EXPLANATION_SIZE];

    /* Only `why` is needed: the caller has seen that the result is REACHED_NO. */
    (void)api_get_vip_reachability(call, first_slot, VIP_HELD, why);
    if (n_vips == 1) {
        message = api_format(call, "VIP %s is held, but %s", vip, why);
    } else {
        message = api_format(call, "%u VIPs of %s are held, but unreachable: VIP %s is %s", n_vips, node_name,
                             vip, why);
    }
    api_add_finding(call, message,
                    &(struct finding){
                        .cause = PROBLEM_VIP_UNREACHABLE,
                        .is_derived = true,
                        .node = node_name,
                        .vip = vip,
                        .command = api_format(call, "vipctl explain vip %s", vip),
                        .advice = "docs/configure/vips.md#a-vip-is-held-but-unreachable",
                    });
}

/* firewalld's default rules drop all packets for such a VIP. */
static bool is_exposed_to_rpfilter(const struct vip *vip)
{
    return vip->address.addr.family == 6 && vip->settings.vmac != 0;
}

/* For other VIPs this is only a note, because a firewall may drop the probes on purpose, and pass the
 * clients.
 */
static void note_vips_that_never_answered(const struct api_call *call)
{
    const struct vip *first = NULL;
    unsigned n_vips = 0;

    FOR_VIPS(slot, vip, call->table) {
        if (!vip->settings.bgp && core_has_vip_never_answered(call->core, slot)) {
            first = first == NULL || is_exposed_to_rpfilter(vip) ? vip : first;
            n_vips++;
        }
    }
    if (first == NULL) {
        return;
    }
    const char *owner = call->table->nodes[first->owner].name;
    const char *others = n_vips > 1 ? api_format(call, " (and %u more)", n_vips - 1) : "";
    bool may_be_rpfilter = is_exposed_to_rpfilter(first);
    api_add_finding(
        call,
        api_format(call, "VIP %s%s has never answered a probe, although the own address of %s does",
                   first->name, others, owner),
        &(struct finding){
            .cause = PROBLEM_VIP_NEVER_ANSWERED,
            .ok = !may_be_rpfilter,
            .node = owner,
            .vip = first->name,
            .effect = "a firewall drops the probes, and may drop the clients too",
            .advice = may_be_rpfilter ? "test the VIP from a client; with firewalld, set IPv6_rpfilter=no"
                                      : "test the VIP from a client, and let the firewall pass pings to it",
        });
}

void api_add_reachability_findings(const struct api_call *call)
{
    uint32_t n_unreachable[NODES_MAX] = {0};
    int first_slot[NODES_MAX] = {0};

    /*
     * Interfaces on which no host responds are reported first, because they may be the cause of unreachable
     * VIPs.
     */
    diagnose_interfaces_without_replies(call);
    diagnose_flapping_interfaces(call);

    FOR_PROBLEMS(problem, &call->findings->objects)
    {
        if (!problem_is_observed_as(problem, PROBLEM_VIP_UNREACHABLE)) {
            continue;
        }
        if (n_unreachable[problem->node] == 0) {
            first_slot[problem->node] = problem->subject;
        }
        n_unreachable[problem->node]++;
    }
    FOR_NODES(node, call->table) {
        if (n_unreachable[node] > 0) {
            add_unreachable_vips_problem(call, node, n_unreachable[node], first_slot[node]);
        }
    }
    diagnose_partly_reachable_vips(call);
    note_vips_that_never_answered(call);
}

struct value *api_explain_reachability(const struct api_call *call, int slot)
{
    bool is_routed = call->table->vips[slot].settings.bgp;
    uint64_t probers = reach_select_probers(call->table, slot);
    uint64_t failing_probers = get_nodes_not_reaching_vip(call, slot);
    char why[API_EXPLANATION_SIZE];
    enum vip_state state = api_get_vip_state(call->view, slot, why);
    const char *result = "yes";

    if (!is_routed && probers == 0) {
        return value_format(call->arena,
                            "Reachable: unknown (no other node has an interface in the VIP's subnet)");
    }
    switch (api_get_vip_reachability(call, slot, state, why)) {
    case REACHED_NO:
        return value_format(
            call->arena, "Reachable: no (tested from %s). The VIP is %s",
            is_routed ? "the VIP to the routers" : api_join_node_names(call, probers, NODES_MAX), why);
    case REACHED_UNKNOWN:
        result = is_routed ? "unknown (no result yet, or the routers do not answer ICMP echo requests)"
                           : "unknown (no result yet, or a firewall drops the probes)";
        if (!is_routed && core_has_vip_never_answered(call->core, slot)) {
            result = "unknown (it has never answered a probe, although its owner's own address does)";
        }
        break;
    case REACHED_YES:
        if (!is_routed && failing_probers != 0) {
            result = api_format(call, "yes, but not from %s; " LOCAL_FAULT_ADVICE,
                                api_join_node_names(call, failing_probers, NODES_MAX));
        }
        break;
    }
    if (is_routed) {
        return value_format(call->arena, "Reachable: %s (tested by probing the routers from the VIP)",
                            result);
    }
    return value_format(call->arena, "Reachable: %s (tested from %s)", result,
                        api_join_node_names(call, probers, NODES_MAX));
}
