#ifndef VIPD_IO_FENCE_EBPF_ECHO_MAP_H
#define VIPD_IO_FENCE_EBPF_ECHO_MAP_H

/* What the daemon and the packet fence share about the echoes by which a node watches an owner's kernel
 * (docs/design/stateless.md#the-watch). */

#include <linux/types.h>

/* The keys of the map `echoes`. Each key below FENCE_ECHO_OWNERS is the slot of an owner. The programs set
 * its value to 1 when that owner replies, and the daemon resets it. */
enum fence_echo_key
{
    FENCE_ECHO_OWNERS = 64,
    FENCE_ECHO_TOKEN = FENCE_ECHO_OWNERS, /* this process's token, or 0 */
    FENCE_ECHO_IFINDEX,                   /* the interface that has the cluster address, or 0 for any */
    FENCE_ECHO_KEYS_N,
};

/* An echo's payload begins with two such halves, the first of which is for its receiver. The fence reflects
 * a request by exchanging them, so no checksum changes. The members are in network byte order. */
struct fence_echo_half
{
    __u64 tag; /* FENCE_ECHO_REQUEST, or the slot of the owner that replies */
    __u64 token;
};

#define FENCE_ECHO_REQUEST 0x5649504500000000ull /* "VIPE" */

/* Padding gives the IP packet this length in both families. The fence looks at no packet of another length,
 * and few have an odd one. */
#define FENCE_ECHO_PACKET_BYTES 81

#endif
