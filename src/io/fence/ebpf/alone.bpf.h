/* Ends the deadline of the VIPs with FENCE_HERE_ALONE when another node shows that it could take one over. A
 * daemon that hangs then loses them as any other VIP, and one that runs sets the deadline again if it is
 * still alone. This file is part of fence.bpf.c. */

#include "base/probe_mark.h"

static __always_inline void end_alone_deadline_for(const __u8 *here)
{
    if (here && (*here & FENCE_HERE_ALONE)) {
        lease[FENCE_LEASE_ALONE_END] = 0;
    }
}

/* Returns whether the ARP packet in work->arp, which begins at `offset`, is the probe of a node that can
 * serve. */
static __always_inline bool is_arp_probe_of_successor(struct __sk_buff *skb, struct work *work, __u32 offset)
{
    if (bpf_skb_load_bytes(skb, offset + sizeof(work->arp), &work->ip4, sizeof(work->ip4)) != 0) {
        return false;
    }
    return work->ip4 == bpf_htonl(PROBE_MARK_PADDING);
}

/* Examines an incoming ARP packet. */
static __always_inline void alone_watch_arp(struct __sk_buff *skb, struct work *work, __u32 offset,
                                            __be32 sender, __be32 target)
{
    if (sender == target || is_arp_probe_of_successor(skb, work, offset)) {
        end_alone_deadline_for(vip4(work, target));
    }
}

/* Examines an incoming ICMPv6 message, whose type is in work->type. */
static __always_inline void alone_watch_icmpv6(struct __sk_buff *skb, struct work *work, __u32 offset)
{
    bool is_probe_of_successor =
        work->type == ND_SOLICITATION &&
        (work->ip6.flow & bpf_htonl(PROBE_MARK_LABEL_MASK)) == bpf_htonl(PROBE_MARK_LABEL);

    if (!is_probe_of_successor && work->type != ND_ADVERTISEMENT) {
        return;
    }
    if (bpf_skb_load_bytes(skb, offset + ND_TARGET_OFFSET, work->target, sizeof(work->target)) == 0) {
        end_alone_deadline_for(vip6(skb, work, work->target));
    }
}
