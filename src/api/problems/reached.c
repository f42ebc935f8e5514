/* Whether VIPs are reached where they are held, and what the likely cause is where they are not. */

#include "api/problems/reached.h"

#include "api/problems/finding.h"
#include "api/request/call.h"
#include "ownership/core.h"
#include "placement/plan.h"
#include "wire/value.h"

/* By enum reach; the first %s is the owner, the second its interface. */
static const char *const CAUSES[] = {
    [REACH_NO_NEIGHBOUR] = "not reached: its subnet does not find it; is the link of %.63s behind %.15s dead?",
    [REACH_NO_ROUTE] = "not reached: %.63s has no route back to its subnet: see ip route and ip rule there; --route and --rule of the VIP bring one",
    [REACH_ALONE] = "not reached: nobody in its subnet answers %.63s; is the link behind %.15s dead?",
    [REACH_NO_ARP] = "not reached: %.63s answers nobody who looks for it by %.15s (sysctl arp_ignore, of it or all: use 1; ip link: arp on)",
    [REACH_DROPPED] = "not reached: %.63s drops what comes for it by %.15s: its way back is another one (sysctl net.ipv4.conf.all.rp_filter=2)",
    [REACH_MUTE] = "not reached: a firewall on %.63s drops what it answers (nft list ruleset, there: rules for what goes out)",
    [REACH_OTHER_MAC] = "not reached: its subnet has another MAC address for it than that of %.63s: another host, or a wrong neighbour entry (ip neigh)",
    [REACH_SILENT] = "not reached: %.63s answers no more: a dead link behind %.15s, no route back, or a firewall there?",
    [REACH_NOT_PASSED] = "not reached: the switch or a firewall passes the own address of %.63s on %.15s, and not the VIP",
    [REACH_CLOSED] = "not reached: it answered on another node, and on %.63s only that node's own address does: a firewall there?",
    [REACH_NO_GATEWAY] = "not reached from beyond its subnet: %.63s has no route there, other nodes have (ip route show default, ip neigh)",
    [REACH_GATEWAY_SILENT] = "not reached from beyond its subnet: the gateway by which %.63s answers does not answer itself (ip route; ip neigh)",
};

#define REFUSED "not reached: the router of %.63s refuses its route, or a firewall drops its packets: only the node's own address is answered on %.15s"

enum reached api_get_vip_reachability(const struct api_call *call, int slot, enum vip_state state, char ret_why[192])
{
    enum reach reach = REACH_UNKNOWN;
    enum reached reached = state == VIP_HELD ? core_reached(call->core, slot, &reach) : REACHED_UNKNOWN;

    if (reached == REACHED_NO) {
        const struct vip *vip = &call->table->vips[slot];
        const struct link *link = table_link_for(call->table, vip->owner, vip);

        snprintf(ret_why, 192, vip->settings.bgp ? REFUSED : reach < LENGTH(CAUSES) && CAUSES[reach] != NULL ? CAUSES[reach] : "not reached",
                 call->table->nodes[vip->owner].name, link != NULL ? link->name : "its interface");
    }
    return reached;
}

/* Nodes that do not reach a VIP that is held and that others reach; 0: none. Of a dead node's VIPs the last answers are still known. */
static uint64_t api_reached_but_by(const struct api_call *call, int slot)
{
    uint64_t nodes = core_reached_but_by(call->core, slot);
    char why[192];

    return nodes != 0 && core_vip_state(call->core, slot, call->now, why) == VIP_HELD ? nodes : 0;
}

void api_put_reachability(const struct api_call *call, struct value *row, enum reached reached)
{
    value_put(call->arena, row, "reached", reached == REACHED_UNKNOWN ? value_nil(call->arena) : value_bool(call->arena, reached == REACHED_YES));
}

/* What may be wrong where a node gets no answer of a VIP that others reach. */
#define OWN_FAULT "ip neigh and ip route there tell whether it has a wrong entry"

/* Of the VIPs that some nodes reach, and others do not. */
static void find_parts(const struct api_call *call)
{
    int first = SLOT_NONE;
    unsigned n = 0;

    FOR_VIPS(slot, vip, call->table) {
        first = api_reached_but_by(call, slot) != 0 && n++ == 0 ? slot : first;
    }
    if (n > 0) {
        const char *name = call->table->vips[first].name;

        api_add_finding(call, api_format(call, "%u VIP%s reached by some nodes of the subnet, and not by others: VIP %s by all but %s; " OWN_FAULT, n,
                                         n == 1 ? " is" : "s are", name, api_join_node_names(call, api_reached_but_by(call, first), NODES_MAX)),
                        &(struct finding){
                            .check = "reached",
                            .vip = name,
                            .command = api_format(call, "vipctl explain vip %s", name),
                        });
    }
}

#define SILENT_MS 5000 /* an interface that has just come up has yet to be answered */

/* Interfaces where nobody answers their node. */
static void find_dead_links(const struct api_call *call)
{
    FOR_EACH_NODE(slot, node, call->table) {
        FOR_FIRST(link, node->links, node->status == NODE_ADMITTED ? node->n_links : 0) {
            int64_t silent_ms = call->view->wall_ms - link->alone_ms; /* by two clocks: below 0 it says nothing */

            if ((silent_ms < 0 || silent_ms >= SILENT_MS) && plan_link_is_dead(call->table, slot, link)) {
                api_add_finding(call, api_describe_dead_link(call, slot, link),
                                &(struct finding){
                                    .check = "reached",
                                    .node = node->name,
                                    .since_ms = link->alone_ms,
                                    .command = api_format(call, "vipctl explain node %s", node->name),
                                    .advice = "look at the link and the switch port; docs/vips.md#a-vip-that-is-held-and-not-reached",
                                });
            }
        }
    }
}

const char *api_describe_dead_link(const struct api_call *call, int node, const struct link *link)
{
    return api_format(call, "%s is not reached on %s%s: it gets no VIPs there", call->table->nodes[node].name, link->name, api_format_since_time(call, link->alone_ms));
}

/* One line a node: what is behind it concerns all that it holds. */
void api_add_reachability_findings(const struct api_call *call)
{
    uint32_t n[NODES_MAX] = { 0 };
    int first[NODES_MAX] = { 0 };
    char why[192];

    find_dead_links(call); /* what follows may be for that */
    FOR_VIPS(slot, vip, call->table) {
        if (vip->owner >= 0 && api_get_vip_reachability(call, slot, api_get_vip_state(call->view, slot, why), why) == REACHED_NO && n[vip->owner]++ == 0) {
            first[vip->owner] = slot;
        }
    }
    FOR_NODES(node, call->table) {
        const char *name = call->table->nodes[node].name, *vip = call->table->vips[first[node]].name;

        if (n[node] > 0) {
            (void)api_get_vip_reachability(call, first[node], VIP_HELD, why);
            api_add_finding(call, n[node] == 1 ? api_format(call, "VIP %s is held and %s", vip, why)
                                               : api_format(call, "%u VIPs of %s are held and not reached: VIP %s is %s", n[node], name, vip, why),
                            &(struct finding){
                                .check = "reached",
                                .node = name,
                                .vip = vip,
                                .command = api_format(call, "vipctl explain vip %s", vip),
                                .advice = "docs/vips.md#a-vip-that-is-held-and-not-reached",
                            });
        }
    }
    find_parts(call);
}

struct value *api_explain_reachability(const struct api_call *call, int slot)
{
    uint64_t askers = reach_askers(call->table, slot), silent_to = api_reached_but_by(call, slot);
    char why[192];
    enum reached reached = api_get_vip_reachability(call, slot, api_get_vip_state(call->view, slot, why), why);

    if (call->table->vips[slot].settings.bgp) {
        return value_format(call->arena, "its node asks the routers from its address: %s",
                            reached == REACHED_NO ? why : reached == REACHED_YES ? "it is reached" : "not known yet, or they answer no ICMP echoes");
    }
    if (askers == 0) {
        return value_format(call->arena, "no other node has an interface in its subnet: whether it is reached nobody can tell");
    }
    return value_format(call->arena, "%s ask%s it as a client does: %s", api_join_node_names(call, askers, NODES_MAX), __builtin_popcountll(askers) == 1 ? "s" : "",
                        reached == REACHED_NO    ? why
                        : reached != REACHED_YES ? "not known yet, or a firewall drops the tests"
                        : silent_to == 0         ? "it is reached"
                                                 : api_format(call, "it is reached, but not by %s; " OWN_FAULT, api_join_node_names(call, silent_to, NODES_MAX)));
}
