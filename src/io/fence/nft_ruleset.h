#ifndef VIPD_IO_FENCE_NFT_RULESET_H
#define VIPD_IO_FENCE_NFT_RULESET_H

/* The tables, sets and rules of the nftables fence, and the format of the commands that change its sets.
 *
 * A command is a packet on the loopback interface, which a rule executes. See docs/design/nftables.md. */

#include "io/fence/nft_lease.h"
#include "io/fence/nft_message.h"

/* Only packets with this mark are commands. A process needs CAP_NET_ADMIN or CAP_NET_RAW to set a mark. */
#define NFT_COMMAND_MARK 0x76697064

/* A command follows an IPv4 and a UDP header, or an ARP packet. Both have this length. */
#define NFT_COMMAND_OFFSET 28

/* Older kernels permit no offset in a packet above 255, which limits the keys of a command. */
#define NFT_COMMAND_KEY_BYTES 208

#define NFT_KEY_BYTES_MAX 20 /* an IPv6 address and the index of an interface */

enum nft_set
{
    /* These sets have all VIPs of the cluster. */
    NFT_SET_VIPS4,
    NFT_SET_VIPS6,
    NFT_SET_VIPS_LINK_LOCAL,
    /* These sets have the VIPs for which this host may answer. */
    NFT_SET_HERE4,
    NFT_SET_HERE6,
    NFT_SET_HERE_LINK_LOCAL,
    NFT_SET_VMAC4,  /* the VIPs for which only a virtual MAC address may answer */
    NFT_SET_SLICES, /* the first of NFT_SLICE_SIZES_N sets with the slices of the lease */
    NFT_SET_SLICES_MEDIUM,
    NFT_SET_SLICES_LARGE,
    NFT_SET_TIMER, /* The key 0 expires before the lease ends. */
    NFT_SET_READY, /* The key 0 says that the table has been filled. */
    NFT_SET_ACKS,  /* the sequence numbers of the commands that were executed lately */
    NFT_SETS_N,
};

enum nft_operation
{
    NFT_OPERATION_NONE,
    NFT_OPERATION_ADD,
    NFT_OPERATION_DELETE,
    NFT_OPERATION_TEST_GATE, /* The command is acknowledged only if the gate is open. */
};

struct nft_command
{
    uint32_t run;      /* Only the tables of this run execute the command. */
    uint32_t sequence; /* The tables execute a repeated command only once. */
    uint8_t operation; /* enum nft_operation */
    uint8_t target;    /* enum nft_set; for NFT_OPERATION_TEST_GATE, enum nft_copy */
    uint8_t timeout;   /* If this is not 0, the timer restarts with the timeout of that number. */
    uint8_t padding;
    uint8_t keys[NFT_COMMAND_KEY_BYTES]; /* A command with fewer keys than it has space for repeats one. */
};

const char *nft_get_set_name(enum nft_set set);
size_t nft_get_key_size(enum nft_set set);
size_t nft_count_keys_per_command(enum nft_set set);
bool nft_family_has_set(uint8_t family, enum nft_set set);

/* Creates a table with all its rules. Its sets are empty, so it lets every packet pass. `flags` are those of
 * NFTA_TABLE_FLAGS. Returns 0 or a negative errno. */
NODISCARD int nft_create_table(struct nl_sock *sock, uint8_t family, uint32_t run, enum nft_copy copy,
                               uint32_t flags);

#endif
