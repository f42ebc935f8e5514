/* Writes the table of the input filter; see nft_input.h. Comments show the rules in the language of nft. */

#include "io/fence/nft/nft_input.h"

#include <errno.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>

#include "io/fence/nft/nft_tables.h"
#include "table/limits.h"

#define INPUT_CHAIN "input"
#define FILTER_CHAIN "untranslated"
#define CHAIN_PRIORITY 200 /* IPVS has taken its packets by then. */
#define CONNTRACK_REPLY 1
#define ADDRESSES_PER_TRANSACTION 1024

/* A new table is complete before the old one is deleted, so the two names take turns. */
static const struct nft_table TABLES[] = {{NFPROTO_INET, "vipd-input-a"}, {NFPROTO_INET, "vipd-input-b"}};

struct family
{
    uint8_t protocol;
    const char *set;
    uint32_t key_type; /* the number by which the program nft knows the type */
    uint32_t address_size;
    uint32_t destination_offset;
};

static const struct family FAMILIES[] = {
    {NFPROTO_IPV4, "vips4", 7, sizeof(struct in_addr), offsetof(struct ip, ip_dst)},
    {NFPROTO_IPV6, "vips6", 8, sizeof(struct in6_addr), offsetof(struct ip6_hdr, ip6_dst)},
};

/* iif != lo ip daddr @vips4 goto untranslated */
static void add_set_and_its_rule(struct nft_batch *batch, const struct family *family)
{
    nft_add_dynamic_set(batch, family->set, family->key_type, family->address_size, 2 * VIPS_MAX);
    nft_add_rule(batch, INPUT_CHAIN);
    nft_match_meta(batch, NFT_META_IIF, NFT_CMP_NEQ, NFT_LOOPBACK_IFINDEX);
    nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, family->protocol);
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, family->destination_offset, family->address_size);
    nft_match_in_set(batch, family->set);
    nft_goto(batch, FILTER_CHAIN);
}

/* tcp flags & (syn | ack) == syn tcp dport != 7400 drop */
static void add_rule_for_tcp(struct nft_batch *batch, uint16_t probed_port)
{
    nft_add_rule(batch, FILTER_CHAIN);
    nft_match_tcp_syn(batch, NFT_CMP_EQ);
    nft_match_port(batch, offsetof(struct tcphdr, th_dport), NFT_CMP_NEQ, probed_port);
    nft_append_verdict(batch, NF_DROP);
}

/*
 *     meta l4proto udp ct direction reply accept
 *     meta l4proto udp drop
 */
static void add_rules_for_all_but_replies(struct nft_batch *batch, uint8_t protocol)
{
    const uint8_t reply = CONNTRACK_REPLY;

    nft_add_rule(batch, FILTER_CHAIN);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, protocol);
    nft_load_conntrack(batch, NFT_CT_DIRECTION);
    nft_append_compare_expression(batch, NFT_CMP_EQ, &reply, sizeof reply);
    nft_append_verdict(batch, NF_ACCEPT);

    nft_add_rule(batch, FILTER_CHAIN);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, protocol);
    nft_append_verdict(batch, NF_DROP);
}

static int create_table_with_flags(struct nl_sock *sock, const struct nft_table *table, uint32_t flags,
                                   uint16_t probed_port)
{
    struct nft_batch *batch = nft_begin_transaction(table);

    if (batch == NULL) {
        return -ENOMEM;
    }
    nft_add_table(batch, flags);
    nft_add_chain(batch, FILTER_CHAIN);
    add_rule_for_tcp(batch, probed_port);
    add_rules_for_all_but_replies(batch, IPPROTO_UDP);
    add_rules_for_all_but_replies(batch, IPPROTO_SCTP);
    nft_add_base_chain(batch, INPUT_CHAIN, NF_INET_LOCAL_IN, CHAIN_PRIORITY);
    FOR_ALL(family, FAMILIES) {
        add_set_and_its_rule(batch, family);
    }
    return nft_commit_transaction(batch, sock);
}

static int create_table(struct nl_sock *sock, const struct nft_table *table, uint16_t probed_port)
{
    int err = create_table_with_flags(sock, table, NFT_TABLE_F_OWNER, probed_port);

    /* These are the errors of kernels that lack the flag. */
    if (err == -EINVAL || err == -EOPNOTSUPP) {
        return create_table_with_flags(sock, table, 0, probed_port);
    }
    return err;
}

/* Creates an empty table under a free name. Returns its index in TABLES, or a negative errno. */
static int create_next_table(struct nl_sock *sock, uint16_t probed_port)
{
    int err = create_table(sock, &TABLES[0], probed_port);

    if (err != -EEXIST) {
        return err;
    }
    /* Both tables exist only after a replacement that was interrupted. */
    err = nft_tables_delete(sock, &TABLES[1]);
    if (err < 0) {
        return err;
    }
    err = create_table(sock, &TABLES[1], probed_port);
    return err < 0 ? err : 1;
}

static int add_addresses(struct nl_sock *sock, const struct nft_table *table, const struct addr *addresses,
                         size_t n_addresses)
{
    struct nft_batch *batch = nft_begin_transaction(table);

    if (batch == NULL) {
        return -ENOMEM;
    }
    FOR_FIRST(addr, addresses, n_addresses) {
        const struct family *family = &FAMILIES[addr->family == 6];

        nft_add_element(batch, family->set, addr->bytes, family->address_size);
    }
    return nft_commit_transaction(batch, sock);
}

static int delete_tables(struct nl_sock *sock)
{
    int err = nft_tables_delete(sock, &TABLES[0]);

    if (err < 0) {
        return err;
    }
    return nft_tables_delete(sock, &TABLES[1]);
}

int nft_input_replace(struct nl_sock *sock, const struct addr *addresses, size_t n_addresses,
                      uint16_t probed_port)
{
    if (n_addresses == 0) {
        return delete_tables(sock);
    }
    int next = create_next_table(sock, probed_port);
    if (next < 0) {
        return next;
    }
    for (size_t first = 0; first < n_addresses; first += ADDRESSES_PER_TRANSACTION) {
        size_t count = MIN(ADDRESSES_PER_TRANSACTION, n_addresses - first);
        int err = add_addresses(sock, &TABLES[next], &addresses[first], count);

        if (err < 0) {
            return err;
        }
    }
    return nft_tables_delete(sock, &TABLES[!next]);
}

void nft_input_delete_leftover(void)
{
    AUTO_NLSOCK struct nl_sock *sock = NULL;

    /* Without nftables there is no table, and one that cannot be deleted ends with the socket that owns it.
     */
    if (nft_open_socket(-1, &sock) == 0) {
        (void)delete_tables(sock);
    }
}
