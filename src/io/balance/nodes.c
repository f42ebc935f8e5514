/* The cluster's nodes, and what is beside this one, as the kernel's program knows them. */

#include "base/big_endian.h"
#include "io/balance/private.h"

#include <net/ethernet.h>

static int want_node(struct balance *balance, const struct balance_node *node, size_t place)
{
    int r = 0;
    for (unsigned i = 0; r == 0 && i < node->n_macs; i++) {
        uint64_t mac = big_endian_get(node->macs[i], MAC_SIZE);
        uint64_t any = FORWARDER(mac, 0), own = FORWARDER(mac, place + 1);
        r = mac ? mirror_want(&balance->forwarders, &any, MAP_ANY) : 0;
        r = r || !mac ? r : mirror_want(&balance->forwarders, &own, MAP_ANY);
    }
    for (unsigned i = 0; r == 0 && i < node->n_addrs; i++) {
        const struct fence_key key = fence_key_of(&node->addrs[i]);
        r = mirror_want(&balance->node_addrs, &key, MAP_ANY);
    }
    return r;
}

int balance_nodes(struct balance *balance, const struct balance_node *nodes, size_t n)
{
    int r = 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        r = want_node(balance, &nodes[i], i);
    }
    return mirror_sync(&balance->node_addrs, mirror_sync(&balance->forwarders, r));
}

static int want_mtu(struct balance *balance, uint32_t ifindex)
{
    uint32_t mtu = route_mtu(ifindex);
    if (mtu && mtu + ETH_HLEN < balance->narrow) {
        balance->narrow = mtu + ETH_HLEN;
    }
    return mtu ? mirror_want(&balance->mtus, &ifindex, &mtu) : 0;
}

int balance_subnets(struct balance *balance, const struct subnet *subnets, size_t n)
{
    int r = 0;
    balance->narrow = UINT32_MAX;
    for (size_t i = 0; r == 0 && i < n; i++) {
        const struct near_key own = near_key(&subnets[i].address.addr, addr_bits(&subnets[i].address.addr));
        r = i > 0 && subnets[i].ifindex == subnets[i - 1].ifindex ? 0 : want_mtu(balance, subnets[i].ifindex);
        r = r ? r : mirror_want(&balance->near, &own, &(uint32_t){LO_IFINDEX});
    }
    for (size_t i = 0; r == 0 && i < n; i++) {
        const struct near_key subnet = near_key(&subnets[i].address.addr, subnets[i].address.len);
        r = mirror_want(&balance->near, &subnet, &subnets[i].ifindex);
    }
    return mirror_sync(&balance->near, mirror_sync(&balance->mtus, r));
}

bool nodes_know(const struct balance *balance, unsigned ifindex)
{
    uint64_t mac = route_mac(ifindex), any = FORWARDER(mac, 0);
    return mac && mirror_written(&balance->forwarders, &any);
}
