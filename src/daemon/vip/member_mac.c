#include "daemon/vip/member_mac.h"

#include <string.h>

#include "table/lookup.h"
#include "table/vip/vmac.h"

bool member_mac_is_of_interface(const struct node *node, const uint8_t mac[MAC_SIZE])
{
    FOR_FIRST(link, node->links, node->n_links) {
        if (memcmp(link->mac, mac, MAC_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

bool member_mac_is_of_node(const struct table *table, int node, const struct addr *addr,
                           const uint8_t mac[MAC_SIZE])
{
    int slot = table_vip_by_addr(table, addr);

    if (slot != SLOT_NONE && table->vips[slot].settings.vmac != 0 && table->vips[slot].owner == node) {
        return vmac_belongs_to_vip(&table->vips[slot], mac);
    }
    return member_mac_is_of_interface(&table->nodes[node], mac);
}

bool member_mac_is_of_any_node(const struct table *table, const uint8_t mac[MAC_SIZE])
{
    FOR_EACH_NODE(slot, node, table) {
        if (member_mac_is_of_interface(node, mac)) {
            return true;
        }
    }
    return false;
}

bool member_mac_is_of_cluster(const struct table *table, int vip, const uint8_t mac[MAC_SIZE])
{
    if (table->vips[vip].owner != SLOT_NONE && vmac_belongs_to_vip(&table->vips[vip], mac)) {
        return true;
    }
    return member_mac_is_of_any_node(table, mac);
}
