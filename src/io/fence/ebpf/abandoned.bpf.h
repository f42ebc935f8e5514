/* Decides which VIPs the fence gives up once its daemon is gone, so that another load balancer can serve them
 * from this host (docs/design/fence.md#without-a-daemon). This file is part of fence.bpf.c. */

#include "base/announcement_mark.h"

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, struct fence_expiring_vip);
} expiring SEC(".maps");

/* Returns whether the fence has given a VIP up. An announcement counts only for the daemon's current silence,
 * so a daemon that resumes revokes it by renewing its deadline. */
static __always_inline bool is_abandoned(const struct fence_key *vip)
{
    __u64 end_ns = lease[FENCE_LEASE_DAEMON_END];

    if (bpf_ktime_get_boot_ns() < end_ns) {
        return false;
    }
    const volatile struct fence_expiring_vip *entry = bpf_map_lookup_elem(&expiring, vip);
    if (!entry || may_have_address(vip)) {
        return false;
    }
    if (entry->is_stateless) {
        return true;
    }
    return entry->announced_ns > end_ns;
}

/* Records that another program of this host announces a VIP. Returns whether the fence gives it up. */
static __always_inline bool abandon_announced_vip(const struct fence_key *vip)
{
    if (is_before_deadline(FENCE_LEASE_DAEMON_END) || may_have_address(vip)) {
        return false;
    }
    volatile struct fence_expiring_vip *entry = bpf_map_lookup_elem(&expiring, vip);
    if (!entry) {
        return false;
    }
    entry->announced_ns = bpf_ktime_get_boot_ns();
    return true;
}

/* A daemon that resumes after a hang may send one announcement that is overdue. */
static __always_inline bool is_own_announcement(const struct __sk_buff *skb)
{
    __asm__ volatile("" : "+r"(skb)); /* Otherwise clang may keep a pointer to the field. */
    return skb->mark == ANNOUNCEMENT_MARK;
}

/* The kernel's own ARP packets have no socket. */
static __always_inline bool is_arp_of_other_program(struct __sk_buff *skb)
{
    return bpf_get_socket_cookie(skb) != 0 && !is_own_announcement(skb);
}

/* The kernel advertises an address that it has with that address as the source. The packet's header and
 * target must have been read. */
static __always_inline bool is_advertisement_of_other_program(const struct __sk_buff *skb,
                                                              const struct work *work)
{
    if (work->ip6.source[0] == work->target[0] && work->ip6.source[1] == work->target[1]) {
        return false;
    }
    return !is_own_announcement(skb);
}
