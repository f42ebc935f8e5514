#include "api/problems/heartbeat_network.h"

#include "api/problems/finding.h"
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
            .check = "heartbeats",
            .cause = PROBLEM_HEARTBEAT_NETWORK,
            .ok = true,
            .node = table->nodes[node].name,
            .advice =
                "put `listen` on the VIPs' network, or on a bond of two links: docs/start/production.md",
        });
}
