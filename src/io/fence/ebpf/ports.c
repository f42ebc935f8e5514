/* Writes the eBPF packet fence's trie `ports`. */

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "io/fence/ebpf/ports_map.h"
#include "io/fence/ebpf/private.h"

static struct fence_ports_key make_key(const struct port_rule *rule)
{
    bool closes = rule->protocol == PORT_RULE_CLOSES_VIP;
    const uint32_t head[2] = {closes ? FENCE_PORTS_VIP_BITS : FENCE_PORTS_PROTOCOL_BITS + rule->prefix_len,
                              rule->vip.family};
    uint32_t tail[2] = {rule->protocol, htonl(rule->port)};
    struct fence_ports_key key = {0};

    if (rule->peer.family != 0) {
        memcpy(key.peer, rule->peer.bytes, addr_size(&rule->peer));
        tail[0] |= FENCE_PORTS_OF_PEER;
    }
    memcpy(&key.head, head, sizeof head);
    memcpy(key.vip, rule->vip.bytes, addr_size(&rule->vip));
    memcpy(&key.tail, tail, sizeof tail);
    return key;
}

static int add_rule(const struct fence *fence, const struct port_rule *rule)
{
    const bool closes = rule->protocol == PORT_RULE_CLOSES_VIP;
    const uint64_t verdict = closes ? FENCE_PORTS_CLOSED : FENCE_PORTS_OPEN;
    const struct fence_ports_key key = make_key(rule);
    const struct fence_key vip = fence_key_from_addr(&rule->vip);

    if (closes && hints_add(fence->hints, &vip, 1, FENCE_HINT_PORTS) < 0) {
        return -ENOMEM;
    }
    return bpf_map_update_elem(fence->ports_fd, &key, &verdict, BPF_ANY);
}

static int delete_rule(const struct fence *fence, const struct port_rule *rule)
{
    const struct fence_ports_key key = make_key(rule);
    const struct fence_key vip = fence_key_from_addr(&rule->vip);

    int err = bpf_map_delete_elem(fence->ports_fd, &key);
    if (err == 0 && rule->protocol == PORT_RULE_CLOSES_VIP) {
        hints_remove(fence->hints, &vip, 1, FENCE_HINT_PORTS);
    }
    return err;
}

static int write_rules(void *ud, const struct port_rules *rules, bool adds, bool closing_rules)
{
    int (*const write_rule)(const struct fence *, const struct port_rule *) = adds ? add_rule : delete_rule;

    FOR_FIRST(rule, rules->items, rules->n) {
        if ((rule->protocol == PORT_RULE_CLOSES_VIP) != closing_rules) {
            continue;
        }
        int err = write_rule(ud, rule);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

int fence_replace_port_rules(struct fence *fence, const struct port_rules *rules)
{
    int err = port_rules_write(&fence->port_rules, rules, false, write_rules, fence);

    __atomic_store_n(&fence->lease[FENCE_LEASE_HAS_PORT_RULES], fence->port_rules.n > 0, __ATOMIC_RELEASE);
    if (err == -ENOSPC) {
        return fence_set_error(err,
                               "the packet fence has no room for %zu rules for ports; before Linux 5.11, the "
                               "limit on locked memory determines its size (docs/design/ports.md)",
                               rules->n);
    }
    return fence_set_error_if_failed(err, "cannot change the packet fence's ports");
}
