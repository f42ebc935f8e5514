/* Writes the cluster's nodes and this host's subnets to the BPF maps. */

#include "base/big_endian.h"
#include "io/balance/private.h"

#include <net/ethernet.h>

/*
 * Adds a node's MAC address to the map `forwarders` under two keys: one without a node index, to recognise
 * any node of the cluster, and one with this node's index, to recognise it as a VIP's owner.
 */
static int add_forwarder_mac(struct balance *balance, uint64_t mac, size_t node_slot)
{
    const uint64_t any_owner = FORWARDER(mac, 0);
    const uint64_t this_owner = FORWARDER(mac, node_slot + 1);

    if (mac == 0) {
        return 0;
    }
    int err = shadow_map_add(&balance->forwarders, &any_owner, MAP_SET_VALUE);
    if (err) {
        return err;
    }
    return shadow_map_add(&balance->forwarders, &this_owner, MAP_SET_VALUE);
}

static int add_node_entries(struct balance *balance, const struct balance_node *nodes, size_t n)
{
    for (size_t slot = 0; slot < n; slot++) {
        const struct balance_node *node = &nodes[slot];
        for (unsigned i = 0; i < node->n_macs; i++) {
            int err = add_forwarder_mac(balance, big_endian_get(node->macs[i], MAC_SIZE), slot);
            if (err) {
                return err;
            }
        }
        for (unsigned i = 0; i < node->n_addrs; i++) {
            const struct fence_key key = fence_key_from_addr(&node->addrs[i]);
            int err = shadow_map_add(&balance->node_addrs, &key, MAP_SET_VALUE);
            if (err) {
                return err;
            }
        }
    }
    return 0;
}

static int commit_shadow_map_pair(struct shadow_map *first, struct shadow_map *second)
{
    int err = shadow_map_commit(first);
    if (err) {
        shadow_map_discard(second);
        return err;
    }
    return shadow_map_commit(second);
}

int balance_set_nodes(struct balance *balance, const struct balance_node *nodes, size_t n)
{
    int err = add_node_entries(balance, nodes, n);
    if (err) {
        shadow_map_discard(&balance->forwarders);
        shadow_map_discard(&balance->node_addrs);
        return err;
    }
    return commit_shadow_map_pair(&balance->forwarders, &balance->node_addrs);
}

static int add_interface_mtu(struct balance *balance, uint32_t ifindex)
{
    uint32_t mtu = interface_read_mtu(ifindex);

    if (mtu == 0) {
        return 0;
    }
    balance->safe_frame_size = MIN(balance->safe_frame_size, mtu + ETH_HLEN);
    return shadow_map_add(&balance->mtus, &ifindex, &mtu);
}

static int add_subnet_entries(struct balance *balance, const struct subnet *subnets, size_t n)
{
    /*
     * The host's own addresses are added first, so that they take precedence over a /32 or /128 subnet with
     * the same key.
     */
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || subnets[i].ifindex != subnets[i - 1].ifindex) {
            int err = add_interface_mtu(balance, subnets[i].ifindex);
            if (err) {
                return err;
            }
        }
        const struct addr *addr = &subnets[i].address.addr;
        const struct near_key own = make_local_subnet_key(addr, addr_bits(addr));
        int err = shadow_map_add(&balance->near, &own, &(uint32_t){LO_IFINDEX});
        if (err) {
            return err;
        }
    }
    for (size_t i = 0; i < n; i++) {
        const struct near_key subnet =
            make_local_subnet_key(&subnets[i].address.addr, subnets[i].address.len);
        int err = shadow_map_add(&balance->near, &subnet, &subnets[i].ifindex);
        if (err) {
            return err;
        }
    }
    return 0;
}

static int write_shared_links(struct balance *balance, const struct subnet *subnets, size_t n)
{
    shadow_map_discard(&balance->shared_links);
    for (size_t i = 0; i < n; i++) {
        if (!subnets[i].is_shared) {
            continue;
        }
        int err = shadow_map_add(&balance->shared_links, &subnets[i].ifindex, MAP_SET_VALUE);
        if (err) {
            return err;
        }
    }
    return shadow_map_commit(&balance->shared_links);
}

int balance_set_subnets(struct balance *balance, const struct subnet *subnets, size_t n)
{
    int err = write_shared_links(balance, subnets, n);
    if (err) {
        return err;
    }
    balance->safe_frame_size = UINT32_MAX;
    err = add_subnet_entries(balance, subnets, n);
    if (err) {
        shadow_map_discard(&balance->mtus);
        shadow_map_discard(&balance->near);
        return err;
    }
    return commit_shadow_map_pair(&balance->mtus, &balance->near);
}

bool nodes_is_interface_mac_registered(const struct balance *balance, unsigned ifindex)
{
    const uint64_t mac = interface_read_mac(ifindex);
    const uint64_t key = FORWARDER(mac, 0);

    return mac && shadow_map_lookup(&balance->forwarders, &key);
}
