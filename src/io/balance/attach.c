/* Decides which interfaces get which programs of the load balancer. See io/fence/ebpf/hook.h. */

#include "io/balance/private.h"

/* The program on `lo` handles the packets that this host's own processes send to a VIP on this host. They
 * pass the packet fence of the VIP's interface afterwards. */
static const struct program *get_programs(const struct balance *balance, const struct hook_link *link)
{
    return link->ifindex == LO_IFINDEX ? balance->lo_programs : balance->programs;
}

int balance_attach(struct balance *balance, const char *dev)
{
    struct hook_link link;

    int err = hook_find_link(fence_get_hook_ops(balance->fence), dev, &link);
    if (err) {
        return err;
    }
    if (interface_is_bridge_or_bond_port((unsigned)link.ifindex)) {
        return link.ops->detach(&link, PROGRAM_BALANCER);
    }
    return hook_attach(&link, link.ifindex == LO_IFINDEX ? balance->lo_programs : balance->programs);
}

int balance_check_attached(const struct balance *balance, const char *dev)
{
    struct hook_link link;

    int err = hook_find_link(fence_get_hook_ops(balance->fence), dev, &link);
    if (err) {
        return err;
    }
    if (!interface_is_bridge_or_bond_port((unsigned)link.ifindex)) {
        return hook_check(&link, get_programs(balance, &link));
    }
    int found = hook_has_kind(&link, PROGRAM_BALANCER);
    if (found <= 0) {
        return found;
    }
    return fence_set_error(FENCE_ABSENT, "%s: the load balancer is attached to a port of another interface",
                           dev);
}
