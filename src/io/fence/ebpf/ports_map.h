#ifndef VIPD_IO_FENCE_EBPF_PORTS_MAP_H
#define VIPD_IO_FENCE_EBPF_PORTS_MAP_H

/* The layout of the packet fence's trie `ports`, which ports.bpf.h and ports.c share. All members are whole
 * words, because the programs build keys on their stack (see struct work in fence.bpf.c). */

#include <linux/types.h>

/* Neither fence needs memory for unused entries, so the limits of the configuration are the only ones.
 * trie_size.h has the exception. */
#define FENCE_PORT_RULES_MAX (1 << 28)

/* The key that closes a VIP is a prefix of the keys that open its ports. */
#define FENCE_PORTS_VIP_BITS (32 + 128)
#define FENCE_PORTS_PROTOCOL_BITS (FENCE_PORTS_VIP_BITS + 128 + 48)

#define FENCE_PORTS_OF_PEER 0x100 /* This flag is added to the protocol if the port is the peer's. */

struct fence_ports_key
{
    __u64 head; /* the length of the prefix in its first four bytes, and the address family in the others */
    __u64 vip[2];
    __u64 peer[2];
    __u64 tail; /* the protocol in its first four bytes, and the port, in network order, in the last two */
};

enum fence_ports_verdict
{
    FENCE_PORTS_CLOSED,
    FENCE_PORTS_OPEN,
};

/* A datagram from a closed port of a VIP admits replies for this long after the last packet of either side.
 */
#define FENCE_REPLIES_IDLE_S 120

#endif
