#include "api/problems/heartbeat_network.h"

#include "api/problems/finding.h"
#include "table/interface_gateway.h"
#include "table/lookup.h"

static bool are_all_vips_on_other_links(const struct table *table, int node)
{
    bool has_vips = false;

    FOR_VIPS(slot, vip, table) {
        if (vip->settings.bgp) {
            return false; /* Its traffic may arrive on any interface. */
        }
        const struct link *link = table_link_for(table, node, vip);
        if (link != NULL && link_carries(link, &table->nodes[node].at.addr)) {
            return false;
        }
        has_vips |= link != NULL;
    }
    return has_vips;
}

void api_add_heartbeat_network_note(const struct api_call *call, int node)
{
    const struct table *table = call->table;

    if (node == SLOT_NONE || __builtin_popcountll(table->voters) < 2) {
        return;
    }
    if (!are_all_vips_on_other_links(table, node)) {
        return;
    }
    api_add_finding(
        call,
        api_format(call,
                   "heartbeats use only the network of %s, which has no VIP: if it fails, the quorum is lost",
                   ADDR_TEXT(&table->nodes[node].at.addr)),
        &(struct finding){
            .cause = PROBLEM_HEARTBEAT_NETWORK,
            .ok = true,
            .node = table->nodes[node].name,
            .advice =
                "put `listen` on the VIPs' network, or on a bond of two links: docs/start/production.md",
        });
}

/* Returns whether the node sends its heartbeats on `link`, and reaches the pair's gateway on another one. */
static bool has_heartbeats_but_no_gateway(const struct table *table, int node, const struct link *link)
{
    return pair_get_arbiter_kind(&table->pair) == ARBITER_GATEWAY &&
           link_carries(link, &table->nodes[node].at.addr) && !link_has_gateway(link, &table->pair.gateway);
}

bool api_do_heartbeats_bypass_gateway_link(const struct table *table)
{
    FOR_BITS(node, table->voters) {
        FOR_FIRST(link, table->nodes[node].links, table->nodes[node].n_links) {
            if (has_heartbeats_but_no_gateway(table, node, link)) {
                return true;
            }
        }
    }
    return false;
}

/* Returns a link of the node that has VIPs and the heartbeats, but not the gateway, or NULL. */
static const struct link *find_link_without_failover(const struct table *table, int node)
{
    FOR_VIPS(slot, vip, table) {
        const struct link *link = table_link_for(table, node, vip);

        if (link != NULL && has_heartbeats_but_no_gateway(table, node, link)) {
            return link;
        }
    }
    return NULL;
}

void api_add_heartbeat_link_problem(const struct api_call *call)
{
    const struct table *table = call->table;
    int node = table_node_by_id(table, call->daemon->id);

    if (node == SLOT_NONE || !has_bit(table->voters, node) || !api_do_heartbeats_bypass_gateway_link(table)) {
        return;
    }
    const struct link *link = find_link_without_failover(table, node);
    if (link == NULL) {
        return;
    }
    api_add_finding(
        call,
        api_format(call, "heartbeats and VIPs use %s, but the arbiter, the gateway %s, is on another link",
                   link->name, ADDR_TEXT(&table->pair.gateway)),
        &(struct finding){
            .cause = PROBLEM_HEARTBEATS_OFF_GATEWAY_LINK,
            .effect = api_format(call,
                                 "if the owner loses %s, its VIPs there do not fail over, because it still "
                                 "answers on the gateway's link",
                                 link->name),
            .advice = "put `listen` on the gateway's link on both nodes, or add a witness: "
                      "docs/start/two-machines.md",
        });
}
