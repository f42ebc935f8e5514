#ifndef VIPD_IO_FENCE_EBPF_HINTS_MAP_H
#define VIPD_IO_FENCE_EBPF_HINTS_MAP_H

/* The layout of the packet fence's array `hints`, which shortcut.bpf.h and hints.c share. Each byte has a bit
 * for each hint that any address with that index has. */

#include <linux/types.h>

#define FENCE_HINT_INDEX_BITS 16

/* An element of an array map takes at least a word, so eight bytes share one. */
#define FENCE_HINT_WORDS (1 << FENCE_HINT_INDEX_BITS >> 3)
#define FENCE_HINT_WORD(index) ((index) / 8)
#define FENCE_HINT_SHIFT(index) ((index) % 8 * 8)

/* A hint says that a map may have an entry for the address. */
enum fence_hint
{
    FENCE_HINT_VIP,     /* in `vips` */
    FENCE_HINT_ABSENT,  /* in `kernel_has`, with the value FENCE_KERNEL_HAS_NOT */
    FENCE_HINT_KEPT,    /* in `kept` */
    FENCE_HINT_PORTS,   /* in `ports` */
    FENCE_HINT_WATCHED, /* in `watched` */
    FENCE_HINTS_N
};

#define FENCE_HINT_BIT(hint) (1u << (hint))

/* The address has had a UDP port in `learnt_ports`. This bit is never cleared. */
#define FENCE_HINT_LEARNT_BIT FENCE_HINT_BIT(FENCE_HINTS_N)

/* These functions return the index of an address in network order. On a little-endian host, addresses that
 * differ only in their last two bytes never share one. */
static inline __attribute__((always_inline)) __u64 fence_index_ipv4(__u32 addr)
{
    return (__u64)addr * 0x9e3779b100000000ull >> (64 - FENCE_HINT_INDEX_BITS);
}

static inline __attribute__((always_inline)) __u64 fence_index_ipv6(const __u64 addr[2])
{
    __u64 prefix = addr[0] * 0xbf58476d1ce4e5b9ull;

    return ((prefix ^ prefix >> 32) + addr[1]) * 0x9e3779b97f4a7c15ull >> (64 - FENCE_HINT_INDEX_BITS);
}

#endif
