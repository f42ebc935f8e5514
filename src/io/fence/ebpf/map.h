#ifndef VIPD_IO_FENCE_EBPF_MAP_H
#define VIPD_IO_FENCE_EBPF_MAP_H

/* What the kernel's half of the fence (fence.bpf.c) and the daemon's half (fence.c) share: the shapes in the maps. */

#include <linux/types.h>

#define FENCE_VIPS_MAX 16384 /* fence.c checks that it equals VIPS_MAX */

/* Key of the set of VIPs: family 4 or 6, the address in network order, an IPv4 address in the first four bytes and zero
 * behind. In whole words, because the programs build it so (see struct work there). */
struct fence_key
{
    __u64 family;
    __u64 addr[2];
};

/* The digest of an address, from its two words as in a key. It fits one word, so that it can be stored without a lock. */
#define FENCE_DIGEST(words) ((words)[0] ^ (words)[1])

/* Whether the host may speak as a VIP: value of the set. */
enum fence_here
{
    FENCE_HERE_NOT = 0,
    FENCE_HERE,
    FENCE_HERE_VMAC, /* and answers ARP with a virtual MAC address alone */
    FENCE_HERE_BY_LINK = 4, /* This flag is added to the two values above. The VIP then also passes until FENCE_LEASE_LINK_END. */
    FENCE_HERE_ALONE = 8,   /* With this flag, it also passes until FENCE_LEASE_ALONE_END. */
};

/* What the daemon stores without a system call: indexes of the array `lease`. */
enum fence_lease
{
    FENCE_LEASE_END = 0,
    FENCE_LEASE_CHANGES,
    FENCE_LEASE_HAS_BALANCER, /* 1 if the load balancer runs after the fence */
    FENCE_LEASE_DROPPED, /* The programs store the digest of a VIP whose misdirected packet they drop, and the daemon resets it to 0. */
    FENCE_LEASE_LINK_END, /* CLOCK_BOOTTIME in ns: the deadline of the stateless VIPs that this host holds without a lease */
    FENCE_LEASE_N_KEPT, /* the number of entries in the map `kept` (kept_map.h) */
    FENCE_LEASE_HAS_PORT_RULES, /* 1 if the map `ports` has entries (ports_map.h) */
    FENCE_LEASE_N_WATCHED, /* the number of entries in the map `watched` (watched_map.h) */
    FENCE_LEASE_DAEMON_END, /* CLOCK_BOOTTIME in ns: from then on, the daemon counts as gone */
    FENCE_LEASE_ALONE_END, /* CLOCK_BOOTTIME in ns: the deadline of the stateless VIPs without a successor (alone.bpf.h) */
    FENCE_LEASE_WATCH_CHANGES, /* The daemon increments this after it has changed `vip_links`, or the VIPs in `watched`. */
    FENCE_LEASE_PORT_NEWS, /* The programs set this to 1 when a port of a watched VIP has a client, and the daemon resets it. */
    FENCE_LEASE_AWAITS_INPUT, /* The daemon sets this to 1, and the programs reset it when a packet for a watched VIP arrives. */
    FENCE_LEASE_AWAITS_OUTPUT, /* The same for a packet that a watched VIP sends. */
    FENCE_LEASE_N
};

/* How it stands with a VIP's address in this kernel. */
enum fence_kernel
{
    FENCE_KERNEL_HAS = 0, /* or it is not known */
    FENCE_KERNEL_HAS_NOT,
    FENCE_KERNEL_EXPIRES, /* it has it, and not beyond fence_set_lifetime() */
};

/* A VIP that the fence gives up once its daemon is gone (abandoned.bpf.h). */
struct fence_expiring_vip
{
    __u64 is_stateless;
    __u64 announced_ns; /* CLOCK_BOOTTIME: when another program of this host has announced it, or 0. The programs store this. */
};

/* The interfaces on which a VIP's clients reach this host. Only a routed VIP has more than one. Unused entries are 0. */
#define FENCE_LINKS_PER_VIP 2
struct fence_vip_links
{
    __u32 ifindexes[FENCE_LINKS_PER_VIP];
};

/* The properties of such an interface or, if it is a bridge, of one of its ports. */
#define FENCE_LINKS_MAX 2048
struct fence_link
{
    __u64 bridge_mac; /* in the first six bytes */
    __u32 bridge;     /* the index of a port's bridge, or 0 */
    __u16 forwards_ipv4;
    __u16 forwards_ipv6;
};

/* Why a frame was dropped; index into the map of counters. */
enum fence_drop
{
    FENCE_DROP_ARP_IN = 0,
    FENCE_DROP_ND_IN,
    FENCE_DROP_IP_IN,
    FENCE_DROP_ARP_OUT,
    FENCE_DROP_ND_OUT,
    FENCE_DROP_IP_OUT,
    FENCE_DROP_UNREADABLE,
    FENCE_DROPS_N
};

#endif
