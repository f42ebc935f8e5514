#ifndef VIPD_IO_FENCE_NFT_NFT_RULESET_H
#define VIPD_IO_FENCE_NFT_NFT_RULESET_H

/* The tables, sets and rules of the nftables fence, and the format of the commands that change its sets.
 *
 * A command is a packet on the loopback interface, which a rule executes. See docs/design/nftables.md. */

#include "io/fence/nft/nft_lease.h"
#include "io/fence/nft/nft_message.h"

/* Only packets with this mark are commands. A process needs CAP_NET_ADMIN or CAP_NET_RAW to set a mark. */
#define NFT_COMMAND_MARK 0x76697064

/* A command follows an IPv4 and a UDP header, or an ARP packet. Both have this length. */
#define NFT_COMMAND_OFFSET 28

/* Older kernels permit no offset in a packet above 255, which limits the keys of a command. */
#define NFT_COMMAND_KEY_BYTES 208

/* NFT_OPERATION_RENEW reads only this many keys. A renewal with the timing "fast" needs two or three. */
#define NFT_SLICES_PER_RENEWAL 4

#define NFT_KEY_BYTES_MAX 20 /* an IPv6 address and the index of an interface */

#define NFT_DROPPED_TIMEOUT_MS 2000

enum nft_set
{
    /* These sets have all VIPs of the cluster. */
    NFT_SET_VIPS4,
    NFT_SET_VIPS6,
    NFT_SET_VIPS_LINK_LOCAL,
    /* These sets have each VIP together with each of its interfaces. */
    NFT_SET_LINKS4,
    NFT_SET_LINKS6,
    /* These sets have the VIPs for which this host may answer. */
    NFT_SET_HERE4,
    NFT_SET_HERE6,
    NFT_SET_HERE_LINK_LOCAL,
    /* These sets have the VIPs with closed ports. */
    NFT_SET_CLOSED4,
    NFT_SET_CLOSED6,
    /* These sets have their open ports, as a VIP, a protocol, and the first and last port of a block. */
    NFT_SET_OPEN4,
    NFT_SET_OPEN6,
    /* These sets have the VIPs that are not filtered once NFT_SET_DAEMON is empty. */
    NFT_SET_STATELESS4,
    NFT_SET_STATELESS6,
    NFT_SET_VMAC4,  /* the VIPs for which only a virtual MAC address may answer */
    NFT_SET_SLICES, /* the first of NFT_SLICE_SIZES_N sets with the lease's time slices */
    NFT_SET_SLICES_SMALL,
    NFT_SET_SLICES_MEDIUM,
    NFT_SET_SLICES_LARGE,
    NFT_SET_TIMER,   /* the lease timer: one element, which expires before the lease ends */
    NFT_SET_DAEMON,  /* the daemon's timer: one element, which outlasts the daemon and its addresses */
    NFT_SET_READY,   /* has one element once the table has been filled */
    NFT_SET_ACKS,    /* the sequence numbers of the commands that were executed lately */
    NFT_SET_DROPPED, /* has one element if a translated packet was dropped in the last NFT_DROPPED_TIMEOUT_MS
                      */
    /* These sets have the UDP flows from closed ports, as a VIP, a peer, and their ports. */
    NFT_SET_REPLIES4,
    NFT_SET_REPLIES6,
    NFT_SETS_N,
};

enum nft_operation
{
    NFT_OPERATION_NONE,
    NFT_OPERATION_ADD,
    NFT_OPERATION_DELETE,
    NFT_OPERATION_RENEW,      /* The command adds slices, but is not acknowledged. It must not be repeated. */
    NFT_OPERATION_TEST_GATE,  /* acknowledged only if the table lets packets pass */
    NFT_OPERATION_KEEP_ALIVE, /* restarts the daemon's timer, with the timeout whose number is `target` */
};

struct nft_command
{
    uint32_t run;      /* the daemon's random number; only its own tables execute the command */
    uint32_t sequence; /* The tables execute a repeated command only once. */
    uint8_t operation; /* enum nft_operation */
    uint8_t target;    /* enum nft_set; for NFT_OPERATION_TEST_GATE, enum nft_copy */
    uint8_t timeout;   /* If not 0, the number of the timeout with which the lease timer restarts. */
    uint8_t padding;
    uint8_t keys[NFT_COMMAND_KEY_BYTES]; /* A command with fewer keys than it has space for repeats one. */
};

const char *nft_get_set_name(enum nft_set set);
size_t nft_get_key_size(enum nft_set set);
size_t nft_count_keys_per_command(enum nft_set set);
bool nft_family_has_set(uint8_t family, enum nft_set set);

/* Creates a table with all its rules. Its sets are empty, so it lets every packet pass. `flags` are those of
 * NFTA_TABLE_FLAGS. A main table without NFT_TABLE_PERSIST needs a spare table. Returns 0 or a negative
 * errno. */
[[nodiscard]] int nft_create_table(struct nl_sock *sock, uint8_t family, uint32_t run, enum nft_copy copy,
                                   uint32_t flags);

#endif
