/* The kernel's half of the fence (docs/reference/safety.md, N5): runs at the ingress and egress of every interface that can
 * carry VIPs, and goes on doing so when the daemon is stopped, frozen or gone.
 *
 * While the lease runs, every frame passes but for one kind: ARP and neighbour advertisements by which this host itself speaks as a
 * VIP that the daemon has not put here (by hand, left behind by another tool, by proxy ARP). What it forwards passes. After
 * the lease's end nothing that concerns a VIP of the table does:
 *
 *   in    ARP requests and neighbour solicitations for a VIP (probes of others too: a node without a lease must not
 *         defend an address), and packets to a VIP, while this kernel has the address
 *   out   ARP of any kind whose sender is a VIP, neighbour advertisements of a VIP, and packets from a VIP, but for what came in as such
 *
 * The daemon's referrals name another node's MAC address for a VIP (daemon/vip/referrals.h). They pass only while the lease runs.
 *
 * A stateless VIP that the host holds by the link's decision has a deadline of its own, and passes until then (rule S2).
 * One that no other node could take over has a much later deadline (alone.bpf.h).
 *
 * Once the daemon is gone and its addresses have expired, another load balancer may serve some VIPs from this host (abandoned.bpf.h).
 *
 * Always pass: announcements of others (a node must see who took over), packets from a VIP's new owner, packets to it; also where this host
 * only passes them on, for containers, machines behind its bridges and the like.
 *
 * With or without a lease, the host's stack gets no packet that arrives on a VIP's interface while this kernel does not have the VIP. If the
 * host forwards packets, the fence routes that packet itself, so that netfilter cannot translate it (relay.bpf.h).
 * The only exception are the kept connections of stateless VIPs (kept.bpf.h).
 *
 * Before all that, the fence drops what other hosts send to the closed ports of a VIP (ports.bpf.h).
 * It also counts what clients get, and holds back the first refusals of a server that has stopped listening (watched.bpf.h).
 * While the lease runs, it reflects the echoes by which a successor watches this host (echo.bpf.h).
 *
 * Most TCP and UDP frames need none of this, and pass early (shortcut.bpf.h). Whoever gives such frames a new rule must give them a hint, too.
 *
 * Loads on Linux 5.8 and later (bpf_ktime_get_boot_ns). The full path reads headers with bpf_skb_load_bytes(), so it does not
 * matter where in the skb the bytes are. No helper is used that asks for a GPL licence. */

#include <stdbool.h>
#include <stddef.h>

#include <linux/bpf.h>
#include <linux/icmpv6.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/ip.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "base/announcement_mark.h"
#include "io/fence/ebpf/map.h"
#include "io/fence/ebpf/hints_map.h"
#include "io/fence/ebpf/kept_map.h"
#include "io/fence/ebpf/ports_map.h"
#include "io/fence/ebpf/watched_map.h"
#include "io/fence/ebpf/lease.bpf.h"
#include "io/fence/ebpf/relay.bpf.h"
#include "placement/slot_hash.h"

/* VLAN tags inside the frame; the outermost one is usually in the skb's metadata and needs no parsing. Linux strips any
 * number of priority tags (VLAN 0), so a frame with more of them than this is dropped instead of guessed at. */
#define TAGS_MAX 4
/* RFC 8200, 4.1: each at most once, destination options twice. */
#define EXTENSIONS_MAX 8

#define PACKET_HOST 0 /* These two are values of skb->pkt_type. */
#define PACKET_OTHERHOST 3
#define VLAN_ID_MASK 0xfff
#define VMAC_PREFIX 0x00005e00

#define ARP_REQUEST 1 /* RFC 826; <linux/if_arp.h> drags libc in */
#define ND_SOLICITATION 135 /* RFC 4861, 4.3 and 4.4; in both the target follows 8 bytes of ICMPv6 */
#define ND_ADVERTISEMENT 136
#define ND_TARGET_OFFSET 8
#define OTHERS_MARK 0x7660 /* in tc_index; none of the bits that Cilium uses there (1 to 16) */

enum direction
{
    IN,
    OUT
};

/* VIPs that this kernel does not have, or not for long: enum fence_kernel. Of those that are not in here it is not known. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, __u8);
} kernel_has SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, struct fence_vip_links);
} vip_links SEC(".maps");

/* The key is the interface's index. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_LINKS_MAX);
    __type(key, __u64);
    __type(value, struct fence_link);
} interfaces SEC(".maps");

/* The loader clears this before Linux 5.10. The verifier then skips the call of the missing helper. */
const volatile bool has_redirect_neigh = true;

/* When the last of the addresses that go by themselves is gone, as lease_end. */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(map_flags, BPF_F_MMAPABLE);
    __uint(max_entries, 1);
    __type(key, __u32);
    __type(value, __u64);
} lifetime SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, FENCE_DROPS_N);
    __type(key, __u32);
    __type(value, __u64);
} drops SEC(".maps");

/* RFC 826 for Ethernet and IPv4. */
struct arp_ipv4
{
    __u8 fixed[6];
    __be16 op;
    __u8 sender_hw[6];
    __u8 sender[4];
    __u8 target_hw[6];
    __u8 target[4];
};

/* RFC 8200, 3. */
struct ip6
{
    __be32 flow;
    __be16 len;
    __u8 next;
    __u8 hop_limit;
    __u64 source[2];
    __u64 target[2];
};

struct vlan_tag
{
    __be16 tci;
    __be16 proto;
};

/* All that a program keeps on its stack, as one object, and the key written in whole words only. Without CAP_PERFMON
 * the verifier of older kernels (seen with 6.1) refuses a part of a stack word to be written where a whole one was
 * before, and left alone the compiler does that, in one variable or by giving two the same place. Likewise the loops
 * are unrolled: it follows every branch of a counted loop twice, and gives up. It begins as zeros: the verifier of newer kernels (seen
 * with 7.3) does not count what bpf_skb_load_bytes() has written as written. */
struct work
{
    __u64 leased;
    struct fence_key key;
    struct relay relay;
    __u64 ifindex;
    __u64 destination_mac;
    struct ip6 ip6;
    __u64 target[2];
    struct arp_ipv4 arp;
    __be32 ip4;
    struct vlan_tag tag;
    __be16 proto;
    __u8 extension[2]; /* next header, length */
    __u8 type;
};

static __always_inline int drop(__u32 reason)
{
    __u64 *n = bpf_map_lookup_elem(&drops, &reason);
    if (n) {
        *n += 1;
    }
    return TC_ACT_SHOT;
}

static __always_inline bool leased(void)
{
    return is_before_deadline(FENCE_LEASE_END);
}

static __always_inline bool may_have_address(const struct fence_key *vip)
{
    __u32 zero = 0;
    const __u8 *state = bpf_map_lookup_elem(&kernel_has, vip);
    if (!state || *state == FENCE_KERNEL_HAS) {
        return true;
    }
    volatile __u64 *end = bpf_map_lookup_elem(&lifetime, &zero);
    return *state == FENCE_KERNEL_EXPIRES && (!end || bpf_ktime_get_boot_ns() < *end);
}

#include "io/fence/ebpf/abandoned.bpf.h"

/* Returns the set's value for work->key, or NULL if that address is not filtered. */
static __always_inline __u8 *look_up_vip(const struct work *work)
{
    __u8 *here = bpf_map_lookup_elem(&vips, &work->key);
    if (!here || is_abandoned(&work->key)) {
        return NULL;
    }
    return here;
}

static __always_inline __u8 *vip4(struct work *work, __be32 addr)
{
    work->key.family = 4;
    work->key.addr[0] = FRONT(addr);
    work->key.addr[1] = 0;
    return look_up_vip(work);
}

/* A link-local address is a VIP only on one interface. Its key has the interface's index as zone, as addr_with_zone() writes it. */
#define LINK_LOCAL_PREFIX FRONT(bpf_htonl(0xfe800000))
#define ZONED_PREFIX FRONT(bpf_htonl(0xfebf0000))

static __always_inline __u8 *vip6(const struct __sk_buff *skb, struct work *work, const __u64 addr[2])
{
    __u64 prefix = addr[0];
    if (prefix == LINK_LOCAL_PREFIX) {
        prefix = ZONED_PREFIX | BACK(bpf_htonl(skb->ifindex));
    }
    work->key.family = 6;
    work->key.addr[0] = prefix;
    work->key.addr[1] = addr[1];
    return look_up_vip(work);
}

/* Whether the host may not speak as this VIP now. */
static __always_inline bool is_mute(const struct work *work, const __u8 *here)
{
    return here && !(work->leased && *here) && !is_open_by_link(here);
}

/* Returns whether the value from the set belongs to a VIP whose packets need the lease. */
static __always_inline bool needs_lease(const __u8 *here)
{
    return here && !is_open_by_link(here);
}

/* Linux answers for an address of one interface on every other, with the MAC address of that one: as a VIP with a virtual MAC address only
 * the interface speaks that has it. Questions pass, or the host might learn no neighbour's address. */
static __always_inline bool is_wrong_mac(const struct work *work, const __u8 *here)
{
    const __u8 *mac = work->arp.sender_hw;
    return here && (*here & FENCE_HERE_VMAC) && work->arp.op != bpf_htons(ARP_REQUEST) && !(mac[0] == 0 && mac[1] == 0 && mac[2] == 0x5e && mac[3] == 0);
}

/* Whether this kernel would take what comes for the VIP that was looked up last. */
static __always_inline bool is_local(const struct work *work)
{
    return may_have_address(&work->key);
}

/* A VIP's packet that comes in is another host's. The mark stays with it, so that it may leave again; what this host, or a translation of
 * addresses on it, says as the VIP has none. */
static __always_inline void mark_as_others(struct __sk_buff *skb)
{
    skb->tc_index = OTHERS_MARK;
}

/* Cut short, or longer than anything honest. */
static __always_inline int unreadable(const struct work *work)
{
    if (work->leased) {
        return TC_ACT_UNSPEC;
    }
    return drop(FENCE_DROP_UNREADABLE);
}

#include "io/fence/ebpf/alone.bpf.h"

static __always_inline int arp(struct __sk_buff *skb, struct work *work, __u32 offset, enum direction direction)
{
    __be32 sender, target;
    if (bpf_skb_load_bytes(skb, offset, &work->arp, sizeof(work->arp)) != 0) {
        return unreadable(work);
    }
    __builtin_memcpy(&sender, work->arp.sender, sizeof(sender));
    __builtin_memcpy(&target, work->arp.target, sizeof(target));
    if (direction == OUT) {
        const __u8 *here = NULL;
        if (skb->ingress_ifindex == 0) {
            here = vip4(work, sender);
        }
        if (here && is_arp_of_other_program(skb) && abandon_announced_vip(&work->key)) {
            return TC_ACT_UNSPEC;
        }
        if (is_mute(work, here) || is_wrong_mac(work, here)) {
            return drop(FENCE_DROP_ARP_OUT);
        }
        return TC_ACT_UNSPEC;
    }
    alone_watch_arp(skb, work, offset, sender, target);
    /* Sender and target alike: another host's announcement in the request form (RFC 5227, 3). */
    if (work->arp.op != bpf_htons(ARP_REQUEST) || sender == target) {
        return TC_ACT_UNSPEC;
    }
    if (needs_lease(vip4(work, target)) && is_local(work)) {
        return drop(FENCE_DROP_ARP_IN);
    }
    return TC_ACT_UNSPEC;
}

/* Fragments need no care: every one of them carries both addresses. */
static __always_inline int ipv4(struct __sk_buff *skb, struct work *work, __u32 offset, enum direction direction)
{
    if (work->leased) {
        return TC_ACT_UNSPEC;
    }
    if (bpf_skb_load_bytes(skb, offset + offsetof(struct iphdr, saddr), &work->ip4, sizeof(work->ip4)) != 0) {
        return unreadable(work);
    }
    if (needs_lease(vip4(work, work->ip4))) {
        if (direction == OUT) {
            if (skb->tc_index == OTHERS_MARK) {
                return TC_ACT_UNSPEC;
            }
            return drop(FENCE_DROP_IP_OUT);
        }
        mark_as_others(skb);
    }
    if (direction == OUT) {
        return TC_ACT_UNSPEC;
    }
    if (bpf_skb_load_bytes(skb, offset + offsetof(struct iphdr, daddr), &work->ip4, sizeof(work->ip4)) != 0) {
        return unreadable(work);
    }
    if (needs_lease(vip4(work, work->ip4)) && is_local(work)) {
        return drop(FENCE_DROP_IP_IN);
    }
    return TC_ACT_UNSPEC;
}

static __always_inline int icmpv6(struct __sk_buff *skb, struct work *work, __u32 offset, enum direction direction)
{
    if (bpf_skb_load_bytes(skb, offset, &work->type, sizeof(work->type)) != 0) {
        return TC_ACT_UNSPEC; /* nothing behind the header: not a message */
    }
    if (direction == IN) {
        alone_watch_icmpv6(skb, work, offset);
    }
    if (work->type != (direction == IN ? ND_SOLICITATION : ND_ADVERTISEMENT)) {
        return TC_ACT_UNSPEC;
    }
    if (bpf_skb_load_bytes(skb, offset + ND_TARGET_OFFSET, work->target, sizeof(work->target)) != 0) {
        return unreadable(work);
    }
    if (!is_mute(work, vip6(skb, work, work->target))) {
        return TC_ACT_UNSPEC;
    }
    if (direction == IN) {
        if (is_local(work)) {
            return drop(FENCE_DROP_ND_IN);
        }
        return TC_ACT_UNSPEC;
    }
    if (skb->ingress_ifindex != 0) {
        return TC_ACT_UNSPEC;
    }
    if (is_advertisement_of_other_program(skb, work) && abandon_announced_vip(&work->key)) {
        return TC_ACT_UNSPEC;
    }
    return drop(FENCE_DROP_ND_OUT);
}

/* Follows the extension headers to ICMPv6. A fragment header ends the search: neighbour discovery is never fragmented
 * (RFC 6980), and the packet's own addresses have been checked. */
static __always_inline int ipv6_payload(struct __sk_buff *skb, struct work *work, __u32 offset,
                                        enum direction direction)
{
    __u8 next = work->ip6.next;
#pragma unroll
    for (int i = 0; i <= EXTENSIONS_MAX; i++) {
        if (next == IPPROTO_ICMPV6) {
            return icmpv6(skb, work, offset, direction);
        }
        if (next != IPPROTO_HOPOPTS && next != IPPROTO_DSTOPTS && next != IPPROTO_ROUTING && next != IPPROTO_AH) {
            return TC_ACT_UNSPEC;
        }
        if (bpf_skb_load_bytes(skb, offset, work->extension, sizeof(work->extension)) != 0) {
            return unreadable(work);
        }
        /* RFC 4302, 2.2: the length of an authentication header counts in other units. */
        __u32 len = work->extension[1];
        offset += next == IPPROTO_AH ? (len + 2) * 4 : (len + 1) * 8;
        next = work->extension[0];
    }
    return unreadable(work);
}

static __always_inline int ipv6(struct __sk_buff *skb, struct work *work, __u32 offset, enum direction direction)
{
    if (bpf_skb_load_bytes(skb, offset, &work->ip6, sizeof(work->ip6)) != 0) {
        return unreadable(work);
    }
    if (!work->leased && needs_lease(vip6(skb, work, work->ip6.source))) {
        if (direction == OUT && skb->tc_index != OTHERS_MARK) {
            return drop(FENCE_DROP_IP_OUT);
        }
        if (direction == IN) {
            mark_as_others(skb);
        }
    }
    if (!work->leased && direction == IN && needs_lease(vip6(skb, work, work->ip6.target)) && is_local(work)) {
        return drop(FENCE_DROP_IP_IN);
    }
    return ipv6_payload(skb, work, offset + sizeof(work->ip6), direction);
}

static __always_inline int network(struct __sk_buff *skb, struct work *work, __u32 offset, __be16 proto,
                                   enum direction direction)
{
    if (proto == bpf_htons(ETH_P_IP)) {
        return ipv4(skb, work, offset, direction);
    }
    if (proto == bpf_htons(ETH_P_IPV6)) {
        return ipv6(skb, work, offset, direction);
    }
    if (proto == bpf_htons(ETH_P_ARP)) {
        return arp(skb, work, offset, direction);
    }
    return TC_ACT_UNSPEC;
}

/* Returns whether the packet is for a VIP that this kernel does not have. The VIP is then in work->key. */
static __always_inline bool is_for_absent_vip(struct __sk_buff *skb, struct work *work, __u32 offset)
{
    work->key.family = relay_read_destination(skb, &work->relay, offset);
    if (work->key.family == 0) {
        return false;
    }
    work->key.addr[0] = work->relay.destination.words[0];
    work->key.addr[1] = work->relay.destination.words[1];
    if (!work->leased) {
        return !is_local(work) && !is_abandoned(&work->key);
    }
    /* The lifetime is ignored, because it does not cover adopted addresses until their first renewal. */
    const __u8 *state = bpf_map_lookup_elem(&kernel_has, &work->key);
    return state && *state == FENCE_KERNEL_HAS_NOT;
}

static __always_inline bool is_interface_of_vip(const struct work *work, __u32 ifindex)
{
    _Static_assert(FENCE_LINKS_PER_VIP == 2, "every interface is compared");
    const struct fence_vip_links *links = bpf_map_lookup_elem(&vip_links, &work->key);
    return links && (links->ifindexes[0] == ifindex || links->ifindexes[1] == ifindex);
}

static __always_inline const struct fence_link *lookup_interface(const struct __sk_buff *skb, struct work *work)
{
    work->ifindex = skb->ifindex;
    return bpf_map_lookup_elem(&interfaces, &work->ifindex);
}

static __always_inline bool is_forwarding_on(const struct __sk_buff *skb, struct work *work)
{
    const volatile struct fence_link *link = lookup_interface(skb, work);
    if (!link) {
        return false;
    }
    /* Both are read, because the verifier rejects a computed offset from a process without CAP_PERFMON. */
    __u16 ipv4 = link->forwards_ipv4;
    __u16 ipv6 = link->forwards_ipv6;
    return work->key.family == 4 ? ipv4 : ipv6;
}

/* The interface of a virtual MAC address outlives the VIP's address if the daemon hangs or dies. */
static __always_inline bool is_for_abandoned_vmac(const struct work *work)
{
    if (work->leased || (work->destination_mac & FRONT(0xffffffff)) != FRONT(bpf_htonl(VMAC_PREFIX))) {
        return false;
    }
    const __u8 *here = bpf_map_lookup_elem(&vips, &work->key);
    return here && (*here & FENCE_HERE_VMAC);
}

static __always_inline int drop_misdirected(const struct work *work)
{
    relay_report_drop(&work->relay);
    return drop(FENCE_DROP_IP_IN);
}

/* Keeps an incoming frame from the host's stack if it is misdirected (relay.bpf.h). Returns the tc action. */
static __always_inline int divert_misdirected_frame(struct __sk_buff *skb, struct work *work)
{
    if (skb->vlan_present && (skb->vlan_tci & VLAN_ID_MASK)) {
        return TC_ACT_UNSPEC; /* The frame is seen again on the VLAN's interface. */
    }
    if (!is_for_absent_vip(skb, work, ETH_HLEN) || bpf_skb_load_bytes(skb, 0, &work->destination_mac, ETH_ALEN) != 0) {
        return TC_ACT_UNSPEC;
    }
    if (!is_interface_of_vip(work, skb->ifindex)) {
        /* br_netfilter translates a frame on its way from a port to the bridge's own ingress, so the frame skips that way. */
        const struct fence_link *port = lookup_interface(skb, work);
        if (port && port->bridge != 0 && port->bridge_mac == work->destination_mac && is_interface_of_vip(work, port->bridge)) {
            return (int)bpf_redirect(port->bridge, BPF_F_INGRESS);
        }
        return TC_ACT_UNSPEC;
    }
    if (skb->pkt_type == PACKET_OTHERHOST && !is_for_abandoned_vmac(work)) {
        return TC_ACT_UNSPEC;
    }
    if (skb->pkt_type != PACKET_HOST) {
        return drop(FENCE_DROP_IP_IN);
    }
    bool forwards = is_forwarding_on(skb, work);
    if (work->leased && lease[FENCE_LEASE_HAS_BALANCER]) {
        relay_defer_frame(skb, &work->relay, forwards);
        return TC_ACT_UNSPEC;
    }
    if (!forwards || !has_redirect_neigh) {
        return drop_misdirected(work);
    }
    return relay_frame(skb, &work->relay);
}

/* Does the same on an interface without a link-layer header. */
static __always_inline int divert_misdirected_packet(struct __sk_buff *skb, struct work *work)
{
    if (!is_for_absent_vip(skb, work, 0) || !is_interface_of_vip(work, skb->ifindex)) {
        return TC_ACT_UNSPEC;
    }
    if (!is_forwarding_on(skb, work) || !relay_decrement_ttl(skb, &work->relay, 0)) {
        return drop_misdirected(work);
    }
    mark_as_others(skb);
    return (int)bpf_redirect(skb->ifindex, 0);
}

static __always_inline bool has_relayed_mark(const struct __sk_buff *skb)
{
    __asm__ volatile("" : "+r"(skb)); /* Otherwise clang keeps a pointer to the field for later, which the verifier rejects. */
    return skb->tc_index == RELAYED_MARK;
}

static __always_inline int filter_relayed_frame(struct __sk_buff *skb, struct work *work)
{
    if (relay_is_loop(skb, &work->relay)) {
        (void)relay_read_destination(skb, &work->relay, ETH_HLEN); /* After a failure, the digest is 0. */
        return drop_misdirected(work);
    }
    mark_as_others(skb);
    return TC_ACT_UNSPEC;
}

#include "io/fence/ebpf/kept.bpf.h"

static __always_inline bool is_tag(__be16 proto)
{
    return proto == bpf_htons(ETH_P_8021Q) || proto == bpf_htons(ETH_P_8021AD);
}

#include "io/fence/ebpf/echo.bpf.h"
#include "io/fence/ebpf/ports.bpf.h"
#include "io/fence/ebpf/watched.bpf.h"
#include "io/fence/ebpf/shortcut.bpf.h"

static __always_inline bool is_referral(const struct __sk_buff *skb)
{
    __asm__ volatile("" : "+r"(skb)); /* Otherwise clang may keep a pointer to the field. */
    return skb->mark == REFERRAL_MARK;
}

/* The type is taken from the frame and not from skb->protocol, which whoever sends through a packet socket sets as he
 * likes. */
static __always_inline int ethernet(struct __sk_buff *skb, enum direction direction)
{
    __u32 offset = sizeof(struct ethhdr);
    int echo_action = direction == IN ? echo_filter_incoming(skb, offset) : TC_ACT_UNSPEC;
    if (echo_action != TC_ACT_UNSPEC) {
        return echo_action;
    }
    if (ports_filter_packet(skb, offset, direction)) {
        return TC_ACT_SHOT;
    }
    if (watched_filter_frame(skb, direction)) {
        return TC_ACT_SHOT;
    }
    bool has_lease = leased();
    if (direction == OUT && is_referral(skb)) {
        return has_lease ? TC_ACT_UNSPEC : drop(FENCE_DROP_ARP_OUT);
    }
    if (lease[FENCE_LEASE_N_KEPT] != 0) {
        int action = direction == IN ? kept_filter_incoming(skb, has_lease) : kept_filter_outgoing(skb, has_lease);
        if (action != KEPT_NOT_HANDLED) {
            return action;
        }
    }
    bool is_relayed = direction == OUT && has_relayed_mark(skb);
    if (has_lease && direction == OUT && skb->ingress_ifindex != 0 && !is_relayed) {
        return TC_ACT_UNSPEC;
    }
    struct work work = {.leased = has_lease};
    if (is_relayed) {
        return filter_relayed_frame(skb, &work);
    }
    if (direction == IN) {
        int action = divert_misdirected_frame(skb, &work);
        if (action != TC_ACT_UNSPEC || has_lease) {
            return action;
        }
    }
    if (bpf_skb_load_bytes(skb, offsetof(struct ethhdr, h_proto), &work.proto, sizeof(work.proto)) != 0) {
        return unreadable(&work);
    }
    __be16 proto = work.proto;
#pragma unroll
    for (int i = 0; i < TAGS_MAX && is_tag(proto); i++) {
        if (bpf_skb_load_bytes(skb, offset, &work.tag, sizeof(work.tag)) != 0) {
            return unreadable(&work);
        }
        offset += sizeof(work.tag);
        proto = work.tag.proto;
    }
    if (is_tag(proto)) {
        return unreadable(&work);
    }
    return network(skb, &work, offset, proto, direction);
}

/* Devices without a link-layer header (tun, WireGuard, IP tunnels): the packet begins with its IP version. */
static __always_inline int bare(struct __sk_buff *skb, enum direction direction)
{
    int echo_action = direction == IN ? echo_filter_incoming(skb, 0) : TC_ACT_UNSPEC;
    if (echo_action != TC_ACT_UNSPEC) {
        return echo_action;
    }
    if (ports_filter_packet(skb, 0, direction)) {
        return TC_ACT_SHOT;
    }
    bool has_lease = leased();
    if (has_lease && direction == OUT) {
        return TC_ACT_UNSPEC;
    }
    struct work work = {.leased = has_lease};
    if (direction == IN) {
        int action = divert_misdirected_packet(skb, &work);
        if (action != TC_ACT_UNSPEC || has_lease) {
            return action;
        }
    }
    if (bpf_skb_load_bytes(skb, 0, &work.type, sizeof(work.type)) != 0) {
        return drop(FENCE_DROP_UNREADABLE);
    }
    switch (work.type >> 4) {
    case 4:
        return ipv4(skb, &work, 0, direction);
    case 6:
        return ipv6(skb, &work, 0, direction);
    default:
        return TC_ACT_UNSPEC;
    }
}

/* The full path is not inlined, so that it shares no stack memory with the shortcut. */
static __noinline int filter_incoming_frame(struct __sk_buff *skb)
{
    return ethernet(skb, IN);
}

static __noinline int filter_outgoing_frame(struct __sk_buff *skb)
{
    return ethernet(skb, OUT);
}

static __always_inline int filter_frame(struct __sk_buff *skb, enum direction direction)
{
    if (shortcut_pass_frame(skb, direction)) {
        return TC_ACT_UNSPEC;
    }
    if (direction == IN) {
        return filter_incoming_frame(skb);
    }
    return filter_outgoing_frame(skb);
}

/* A run recognises what an earlier run left by these names (PROGRAM_KINDS in programs.c): do not change them. */
SEC("tc")
int vipd_in(struct __sk_buff *skb)
{
    return filter_frame(skb, IN);
}

SEC("tc")
int vipd_out(struct __sk_buff *skb)
{
    return filter_frame(skb, OUT);
}

/* These replace the two above where the verifier forbids the shortcut's direct access to a frame. */
SEC("tc")
int vipd_in_full(struct __sk_buff *skb)
{
    return filter_incoming_frame(skb);
}

SEC("tc")
int vipd_out_full(struct __sk_buff *skb)
{
    return filter_outgoing_frame(skb);
}

SEC("tc")
int vipd_in_bare(struct __sk_buff *skb)
{
    return bare(skb, IN);
}

SEC("tc")
int vipd_out_bare(struct __sk_buff *skb)
{
    return bare(skb, OUT);
}

char licence_text[] SEC("license") = "unspecified";
