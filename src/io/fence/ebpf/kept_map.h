#ifndef VIPD_IO_FENCE_EBPF_KEPT_MAP_H
#define VIPD_IO_FENCE_EBPF_KEPT_MAP_H

/* The layout of the packet fence's map `kept`, which kept.bpf.h and kept.c share. A key consists of whole
 * words, because the programs build it on their stack (see struct work in fence.bpf.c). */

#include <linux/types.h>

#define FENCE_KEPT_MAX (1 << 18)
/* The map `withheld` has the keys of connections too. A value has a sequence number in its first four bytes.
 */
#define FENCE_WITHHELD_MAX (1 << 16)
#define FENCE_WITHHELD_CHARGED_MAX 512 /* the limit where the kernel charges a trie in full (trie_size.h) */

/* The map is a trie. A VIP's key is a prefix of the keys of its connections. */
#define FENCE_KEPT_VIP_BITS (32 + 128)
#define FENCE_KEPT_CONNECTION_BITS (FENCE_KEPT_VIP_BITS + 128 + 64)

struct fence_kept_key
{
    __u64 head; /* the length of the prefix in its first four bytes, and the address family in the others */
    __u64 vip[2];
    __u64 client[2];
    __u64 ports; /* The first four bytes are the ports of a segment from the client. */
};

enum fence_kept_kind
{
    FENCE_KEPT_VIP,
    FENCE_KEPT_HERE,       /* This host serves the connection. */
    FENCE_KEPT_ELSEWHERE,  /* This host forwards the connection. */
    FENCE_KEPT_SUPERSEDED, /* A new connection to this host has the same ports. The programs set this kind. */
};

struct fence_kept
{
    __u64 kind;
    union
    {
        struct
        {
            __u64 tag; /* identifies the entry for the daemon */
            __u64 ifindex;
            __u64 keeper_mac; /* in the first six bytes */
            __u64 own_mac;
            __u64 reply_port; /* The programs store the bridge port on which the keeper's replies arrive. */
        } connection;
        struct
        {
            __u64 grace_end_ns;  /* CLOCK_BOOTTIME */
            __u8 has_route;      /* This host has a local route to the VIP instead of its address. */
            __u8 is_managed;     /* Its manager may give the address to another program. */
            __u8 sender[6];      /* The programs store the source of the last frame of a kept connection. */
            __u32 ifindex;       /* the interface of its bypass route */
            __u32 own_ipv4;      /* in network order */
            __u64 last_fragment; /* The programs store the ports and a digest of the last first fragment. */
            __u64 announced_end_ns; /* The programs store until when another program counts as its holder. */
        } vip;
    };
};

#endif
