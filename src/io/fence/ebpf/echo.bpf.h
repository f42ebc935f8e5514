/* Reflects the echo requests of the node that watches this one, and records the replies to this node's own
 * (echo_map.h). Neither wakes the daemon. This file is part of fence.bpf.c. */

#include "io/fence/ebpf/echo_map.h"

#define ECHO_UDP_HEADER_BYTES 8

struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(map_flags, BPF_F_MMAPABLE);
    __uint(max_entries, FENCE_ECHO_KEYS_N);
    __type(key, __u32);
    __type(value, __u64);
} echoes SEC(".maps");

/* The stack memory of these functions. The rules of struct work apply to it. */
struct echo_work
{
    struct fence_echo_half halves[2];
    __u64 protocol;
    __u64 key;
};

/* `offset` is that of the IP header, here and in the functions below. */
static __always_inline bool echo_has_length(const struct __sk_buff *skb, __u32 offset)
{
    return skb->len == offset + FENCE_ECHO_PACKET_BYTES;
}

static __always_inline volatile __u64 *echo_look_up(struct echo_work *work, __u32 key)
{
    work->key = FRONT(key);
    return bpf_map_lookup_elem(&echoes, &work->key);
}

/* Exchanges the `size` bytes at `at` with those that follow them. */
static __always_inline bool echo_exchange(struct __sk_buff *skb, struct echo_work *work, __u32 at, __u32 size)
{
    const __u8 *bytes = (const __u8 *)work->halves;

    return bpf_skb_load_bytes(skb, at, work->halves, 2 * size) == 0 &&
           bpf_skb_store_bytes(skb, at, bytes + size, size, 0) == 0 &&
           bpf_skb_store_bytes(skb, at + size, bytes, size, 0) == 0;
}

static __always_inline int echo_reflect(struct __sk_buff *skb, struct echo_work *work, __u32 offset,
                                        __u32 udp, __u32 address_size)
{
    const volatile __u64 *own = echo_look_up(work, FENCE_ECHO_IFINDEX);
    __u32 ifindex = skb->ifindex;

    /* The frame is seen again on the bond or the bridge, which knows the ports that may send. */
    if (!own || (*own != 0 && *own != ifindex)) {
        return TC_ACT_UNSPEC;
    }
    /* The other half must make the datagram a reply, or two fences could pass it back and forth for ever. */
    if (bpf_be64_to_cpu(work->halves[1].tag) >= FENCE_ECHO_OWNERS || !leased()) {
        return TC_ACT_SHOT;
    }
    bool is_turned = echo_exchange(skb, work, udp + ECHO_UDP_HEADER_BYTES, sizeof(work->halves[0])) &&
                     echo_exchange(skb, work, udp, sizeof(__be16)) &&
                     echo_exchange(skb, work, udp - 2 * address_size, address_size) &&
                     (offset == 0 || echo_exchange(skb, work, 0, ETH_ALEN));
    return is_turned ? (int)bpf_redirect(ifindex, 0) : TC_ACT_SHOT;
}

/* Returns whether the packet is a UDP datagram with this process's token. Its halves are then in `work`. */
static __always_inline bool echo_read(struct __sk_buff *skb, struct echo_work *work, __u32 protocol_at,
                                      __u32 udp)
{
    if (bpf_skb_load_bytes(skb, protocol_at, &work->protocol, 1) != 0 ||
        *(const __u8 *)&work->protocol != IPPROTO_UDP) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, udp + ECHO_UDP_HEADER_BYTES, work->halves, sizeof(work->halves)) != 0) {
        return false;
    }
    const volatile __u64 *token = echo_look_up(work, FENCE_ECHO_TOKEN);
    return token && *token != 0 && *token == bpf_be64_to_cpu(work->halves[0].token);
}

/* Returns the tc action for an incoming echo, and TC_ACT_UNSPEC for any other packet. */
static __always_inline int echo_filter_incoming(struct __sk_buff *skb, __u32 offset)
{
    if (!echo_has_length(skb, offset)) {
        return TC_ACT_UNSPEC;
    }
    struct echo_work work = {};
    bool is_ipv4 = skb->protocol == bpf_htons(ETH_P_IP);
    if (!is_ipv4 && skb->protocol != bpf_htons(ETH_P_IPV6)) {
        return TC_ACT_UNSPEC;
    }
    __u32 udp = offset + (is_ipv4 ? sizeof(struct iphdr) : sizeof(struct ip6));
    __u32 protocol_at = offset + (is_ipv4 ? offsetof(struct iphdr, protocol) : offsetof(struct ip6, next));
    if (!echo_read(skb, &work, protocol_at, udp)) {
        return TC_ACT_UNSPEC;
    }
    __u64 tag = bpf_be64_to_cpu(work.halves[0].tag);
    if (tag == FENCE_ECHO_REQUEST) {
        return is_ipv4 ? echo_reflect(skb, &work, offset, udp, sizeof(__be32))
                       : echo_reflect(skb, &work, offset, udp, sizeof(struct in6_addr));
    }
    volatile __u64 *has_replied = tag < FENCE_ECHO_OWNERS ? echo_look_up(&work, (__u32)tag) : NULL;
    if (has_replied) {
        *has_replied = 1;
    }
    return TC_ACT_SHOT;
}
