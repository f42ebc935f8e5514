/* Builds the table that drops refusals of TCP connections; see nft_refusals.h. */

#include "io/fence/nft/nft_refusals.h"

#include <assert.h>
#include <net/if_arp.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>

#include "io/fence/nft/nft_message.h"

#define OUTPUT_CHAIN "output"
#define INPUT_CHAIN "input"
#define RAW_PRIORITY (-300) /* Connection tracking comes later, and so does not see the reset. */

static const struct nft_table TABLE = {.family = NFPROTO_INET, .name = "vipd_units"};

/* A chain that drops packets, and where these packets have this host's port and address. */
struct drop_chain
{
    const char *name;
    uint32_t port_offset;
    uint32_t ipv4_offset;
    uint32_t ipv6_offset;
};

static const struct drop_chain REFUSALS = {"refusal", offsetof(struct tcphdr, th_sport),
                                           offsetof(struct ip, ip_src), offsetof(struct ip6_hdr, ip6_src)};
static const struct drop_chain SYNS = {"attempt", offsetof(struct tcphdr, th_dport),
                                       offsetof(struct ip, ip_dst), offsetof(struct ip6_hdr, ip6_dst)};

/* The reset that answers a SYN has the sequence number 0 and an acknowledgement (RFC 9293, 3.10.7.1). */
static void add_rule_that_finds_refusals(struct nft_batch *batch)
{
    const uint8_t flags = TH_RST | TH_ACK;
    const uint32_t sequence = 0;

    nft_add_rule(batch, OUTPUT_CHAIN);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_TCP);
    nft_match_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct tcphdr, th_flags), NFT_CMP_EQ,
                      &flags, sizeof flags);
    nft_match_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct tcphdr, th_seq), NFT_CMP_EQ,
                      &sequence, sizeof sequence);
    nft_append_jump_verdict(batch, REFUSALS.name);
}

/* The host's own connections are left alone, because a unit may need them to start or stop. */
static void add_rule_that_finds_syns(struct nft_batch *batch)
{
    nft_add_rule(batch, INPUT_CHAIN);
    nft_match_tcp_syn(batch, NFT_CMP_EQ);
    nft_match_meta(batch, NFT_META_IIFTYPE, NFT_CMP_NEQ, ARPHRD_LOOPBACK);
    nft_append_jump_verdict(batch, SYNS.name);
}

/* Other nodes probe a VIP at this port, and take a refusal as the proof that it is reachable. */
static void add_rule_that_accepts_port(struct nft_batch *batch, const struct drop_chain *chain, uint16_t port)
{
    nft_add_rule(batch, chain->name);
    nft_match_port(batch, chain->port_offset, NFT_CMP_EQ, port);
    nft_append_verdict(batch, NF_ACCEPT);
}

static void add_rule_that_drops_address(struct nft_batch *batch, const struct drop_chain *chain,
                                        const struct addr *addr)
{
    const bool is_ipv4 = addr->family == 4;
    const uint32_t offset = is_ipv4 ? chain->ipv4_offset : chain->ipv6_offset;
    const uint32_t size = is_ipv4 ? sizeof(struct in_addr) : sizeof(struct in6_addr);

    nft_add_rule(batch, chain->name);
    nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, is_ipv4 ? NFPROTO_IPV4 : NFPROTO_IPV6);
    nft_match_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, offset, NFT_CMP_EQ, addr->bytes, size);
    nft_append_verdict(batch, NF_DROP);
}

static int replace_table(struct nft_refusals *refusals, const struct nft_refusals_address *addrs, unsigned n)
{
    bool has_table = refusals->sock != NULL;

    if (!has_table) {
        int err = nft_open_socket(-1, &refusals->sock);
        if (err < 0) {
            return err;
        }
    }
    struct nft_batch *batch = nft_begin_transaction(&TABLE);
    if (batch == NULL) {
        return -ENOMEM;
    }
    if (has_table) {
        nft_delete_table(batch);
    }
    nft_add_table(batch, NFT_TABLE_F_OWNER);
    nft_add_chain(batch, REFUSALS.name);
    nft_add_base_chain(batch, OUTPUT_CHAIN, NF_INET_LOCAL_OUT, RAW_PRIORITY);
    add_rule_that_finds_refusals(batch);
    add_rule_that_accepts_port(batch, &REFUSALS, refusals->probed_port);
    nft_add_chain(batch, SYNS.name);
    nft_add_base_chain(batch, INPUT_CHAIN, NF_INET_LOCAL_IN, RAW_PRIORITY);
    add_rule_that_finds_syns(batch);
    add_rule_that_accepts_port(batch, &SYNS, refusals->probed_port);
    FOR_FIRST(item, addrs, n) {
        add_rule_that_drops_address(batch, &REFUSALS, &item->addr);
        if (item->drops_syns) {
            add_rule_that_drops_address(batch, &SYNS, &item->addr);
        }
    }
    return nft_commit_transaction(batch, refusals->sock);
}

int nft_refusals_set_addresses(struct nft_refusals *refusals, const struct nft_refusals_address *addrs,
                               unsigned n)
{
    assert(n <= NFT_REFUSALS_ADDRESSES_MAX);
    if (n == 0) {
        nft_refusals_close(refusals);
        return 0;
    }
    int err = replace_table(refusals, addrs, n);
    if (err < 0) {
        nft_refusals_close(refusals);
    }
    return err;
}

void nft_refusals_close(struct nft_refusals *refusals)
{
    nlsock_close(&refusals->sock);
}
