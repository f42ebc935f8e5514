#ifndef VIPD_IO_FENCE_NFT_NFT_NAME_H
#define VIPD_IO_FENCE_NFT_NFT_NAME_H

/* Names the tables of the nftables fence, and recognizes them in the kernel's messages. These functions do no
 * I/O, and any thread may call them. */

#include <netinet/in.h> /* This header must come before the kernel's. */

#include <linux/netfilter.h>
#include <linux/netlink.h>

#include "base/base.h"

#define NFT_TABLE_NAME_SIZE 32

struct nft_table
{
    uint8_t family; /* NFPROTO_INET or NFPROTO_ARP */
    char name[NFT_TABLE_NAME_SIZE];
};

/* Each family has a main table. Before Linux 6.9 it also has a spare table with the same contents. */
enum nft_copy
{
    NFT_COPY_MAIN,
    NFT_COPY_SPARE,
};

/* Returns the family and name of one nftables table of the daemon process whose random number is `run`. */
struct nft_table nft_make_table_name(uint8_t family, uint32_t run, enum nft_copy copy);

/* Returns whether the table's name is one that nft_make_table_name() makes. If so, it also gets the random
 * number of the daemon process, and whether the table is the main or the spare one. */
[[nodiscard]] bool nft_parse_fence_table_name(const struct nft_table *table, uint32_t *ret_run,
                                              enum nft_copy *ret_copy);

/* Parses NFT_MSG_NEWTABLE. Returns false for another message, and for a name that does not fit. */
[[nodiscard]] bool nft_parse_table(const struct nlmsghdr *message, struct nft_table *ret);

#endif
