/* Names and recognizes the tables of the nftables fence; see nft_name.h. */

#include "io/fence/nft/nft_name.h"

#include <stdio.h>
#include <stdlib.h>

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "io/net/nlsock.h"

#define TABLE_PREFIX "vipd_fence_"

struct nft_table nft_make_table_name(uint8_t family, uint32_t run, enum nft_copy copy)
{
    struct nft_table table = {.family = family};

    TEXT_PRINT(table.name, TABLE_PREFIX "%08x%s", run, copy == NFT_COPY_SPARE ? "_spare" : "");
    return table;
}

bool nft_parse_fence_table_name(const struct nft_table *table, uint32_t *ret_run, enum nft_copy *ret_copy)
{
    if (table->family != NFPROTO_INET && table->family != NFPROTO_ARP) {
        return false;
    }
    if (strncmp(table->name, TABLE_PREFIX, strlen(TABLE_PREFIX)) != 0) {
        return false;
    }
    uint32_t run = (uint32_t)strtoul(table->name + strlen(TABLE_PREFIX), NULL, 16);
    for (enum nft_copy copy = NFT_COPY_MAIN; copy <= NFT_COPY_SPARE; copy++) {
        const struct nft_table expected = nft_make_table_name(table->family, run, copy);
        if (streq(table->name, expected.name)) {
            *ret_run = run;
            *ret_copy = copy;
            return true;
        }
    }
    return false;
}

bool nft_parse_table(const struct nlmsghdr *message, struct nft_table *ret)
{
    if (message->nlmsg_type != (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWTABLE)) {
        return false;
    }
    if (message->nlmsg_len < NLMSG_SPACE(sizeof(struct nfgenmsg))) {
        return false;
    }
    const struct nlattr *name = nla_find(nlmsg_attrdata(message, sizeof(struct nfgenmsg)),
                                         nlmsg_attrlen(message, sizeof(struct nfgenmsg)), NFTA_TABLE_NAME);
    if (name == NULL) {
        return false;
    }
    size_t len = strnlen(nla_data(name), (size_t)nla_len(name));
    if (len >= NFT_TABLE_NAME_SIZE) {
        return false;
    }
    const struct nfgenmsg *header = nlmsg_data(message);
    *ret = (struct nft_table){.family = header->nfgen_family};
    memcpy(ret->name, nla_data(name), len);
    return true;
}
