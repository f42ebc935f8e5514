/* The rules that close the ports of VIPs. The comment of each function shows them in the language of nft. */

#include "io/fence/nft/nft_ports.h"

#include <endian.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>

#include <linux/netfilter.h>

#include "io/fence/ebpf/ports_map.h"

#define PART_SIZE 4 /* A protocol or a port takes this many bytes of a key. */
#define SOURCE_PORT_OFFSET 0
#define DESTINATION_PORT_OFFSET 2
#define SCTP_TAG_OFFSET 4
#define MS_PER_S 1000

struct family
{
    uint8_t protocol;
    uint32_t address_size;
    uint32_t source_offset;
    uint32_t destination_offset;
    enum nft_set closed;
    enum nft_set open;
    enum nft_set replies;
    const char *incoming_chain;
    const char *outgoing_chain;
};

static const struct family FAMILIES[] = {
    {NFPROTO_IPV4, sizeof(struct in_addr), offsetof(struct ip, ip_src), offsetof(struct ip, ip_dst),
     NFT_SET_CLOSED4, NFT_SET_OPEN4, NFT_SET_REPLIES4, "ports_in4", "ports_out4"},
    {NFPROTO_IPV6, sizeof(struct in6_addr), offsetof(struct ip6_hdr, ip6_src),
     offsetof(struct ip6_hdr, ip6_dst), NFT_SET_CLOSED6, NFT_SET_OPEN6, NFT_SET_REPLIES6, "ports_in6",
     "ports_out6"},
};

/* Describes a chain, and where its packets have the addresses and ports of the VIP and the other host. */
struct side
{
    const struct family *family;
    const char *chain;
    uint32_t vip_offset;
    uint32_t peer_offset;
    uint32_t vip_port_offset;
    uint32_t peer_port_offset;
};

enum nft_set nft_ports_get_set(uint8_t family, bool closing_rules)
{
    const struct family *sets = &FAMILIES[family == 6];

    return closing_rules ? sets->closed : sets->open;
}

void nft_ports_make_key(const struct port_rule *rule, uint8_t ret[NFT_PORTS_KEY_BYTES_MAX])
{
    const uint16_t first = htobe16(rule->port);
    const uint16_t last = htobe16((uint16_t)(rule->port | UINT16_MAX >> rule->prefix_len));
    uint8_t *part = ret + addr_size(&rule->vip);

    memset(ret, 0, NFT_PORTS_KEY_BYTES_MAX);
    memcpy(ret, rule->vip.bytes, addr_size(&rule->vip));
    *part = rule->protocol;
    part += PART_SIZE;
    memcpy(part, &first, sizeof first);
    part += PART_SIZE;
    memcpy(part, &last, sizeof last);
}

/* Begins a rule with a test of the family, without which nft would print addresses as raw bytes. */
static void begin_rule(struct nft_batch *batch, const char *chain, const struct family *family)
{
    nft_add_rule(batch, chain);
    nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, family->protocol);
}

static void load_vip(struct nft_batch *batch, const struct side *side)
{
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, side->vip_offset, side->family->address_size);
}

static void concatenate_port(struct nft_batch *batch, uint32_t position, uint32_t offset)
{
    nft_concatenate_payload_to_key(batch, position, NFT_PAYLOAD_TRANSPORT_HEADER, offset, sizeof(uint16_t));
}

/* ip daddr . ip saddr . th dport . th sport      for an incoming packet */
static void load_flow(struct nft_batch *batch, const struct side *side)
{
    uint32_t size = side->family->address_size;

    load_vip(batch, side);
    nft_concatenate_payload_to_key(batch, size, NFT_PAYLOAD_NETWORK_HEADER, side->peer_offset, size);
    concatenate_port(batch, 2 * size, side->vip_port_offset);
    concatenate_port(batch, 2 * size + PART_SIZE, side->peer_port_offset);
}

static void record_flow(struct nft_batch *batch, const struct side *side)
{
    load_flow(batch, side);
    nft_append_dynset_expression(batch, nft_get_set_name(side->family->replies), NFT_DYNSET_OP_UPDATE,
                                 (uint64_t)FENCE_REPLIES_IDLE_S * MS_PER_S);
}

/* ip frag-off & 0x1fff != 0 return      or, for IPv6: frag frag-off != 0 return */
static void add_rule_for_later_fragments(struct nft_batch *batch, const struct side *side)
{
    const uint16_t zero = 0;
    uint16_t mask = IP6F_OFF_MASK;

    begin_rule(batch, side->chain, side->family);
    if (side->family->protocol == NFPROTO_IPV4) {
        mask = htobe16(IP_OFFMASK);
        nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, offsetof(struct ip, ip_off), sizeof mask);
    } else {
        nft_load_extension_header(batch, IPPROTO_FRAGMENT, offsetof(struct ip6_frag, ip6f_offlg),
                                  sizeof mask);
    }
    nft_append_mask_expression(batch, &mask, sizeof mask);
    nft_append_compare_expression(batch, NFT_CMP_NEQ, &zero, sizeof zero);
    nft_append_verdict(batch, NFT_RETURN);
}

/*
 * A set that rules can change has no intervals. So each size of block has a rule, beginning with single
 * ports.
 *
 *     ip daddr . meta l4proto . th dport & 0xfff0 . th dport | 0xf @open4 return
 */
static void add_rules_for_open_ports(struct nft_batch *batch, const struct side *side)
{
    uint32_t first_position = side->family->address_size + PART_SIZE;
    uint32_t last_position = first_position + PART_SIZE;

    for (unsigned n_free_bits = 0; n_free_bits < PORT_RANGE_BITS; n_free_bits++) {
        const uint16_t mask = (uint16_t)(UINT16_MAX << n_free_bits);

        begin_rule(batch, side->chain, side->family);
        load_vip(batch, side);
        nft_concatenate_meta_to_key(batch, side->family->address_size, NFT_META_L4PROTO);
        concatenate_port(batch, first_position, side->vip_port_offset);
        if (n_free_bits > 0) {
            nft_mask_port_in_key(batch, first_position, mask, 0);
        }
        concatenate_port(batch, last_position, side->vip_port_offset);
        if (n_free_bits > 0) {
            nft_mask_port_in_key(batch, last_position, mask, (uint16_t)~mask);
        }
        nft_match_in_set(batch, nft_get_set_name(side->family->open));
        nft_append_verdict(batch, NFT_RETURN);
    }
}

/*
 *     tcp flags & (syn | ack) != syn return
 *     sctp vtag != 0 return
 *     meta l4proto != tcp meta l4proto != udp meta l4proto != sctp return
 */
static void add_rules_for_packets_that_open_nothing(struct nft_batch *batch, const char *chain)
{
    const uint32_t tag_of_init = 0;

    nft_add_rule(batch, chain);
    nft_match_tcp_syn(batch, NFT_CMP_NEQ);
    nft_append_verdict(batch, NFT_RETURN);

    nft_add_rule(batch, chain);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_SCTP);
    nft_match_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, SCTP_TAG_OFFSET, NFT_CMP_NEQ, &tag_of_init,
                      sizeof tag_of_init);
    nft_append_verdict(batch, NFT_RETURN);

    nft_add_rule(batch, chain);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_NEQ, IPPROTO_TCP);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_NEQ, IPPROTO_UDP);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_NEQ, IPPROTO_SCTP);
    nft_append_verdict(batch, NFT_RETURN);
}

/* meta l4proto udp FLOW @replies4 update @replies4 { FLOW } return */
static void add_rule_for_replies(struct nft_batch *batch, const struct side *side)
{
    begin_rule(batch, side->chain, side->family);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_UDP);
    load_flow(batch, side);
    nft_match_in_set(batch, nft_get_set_name(side->family->replies));
    record_flow(batch, side);
    nft_append_verdict(batch, NFT_RETURN);
}

static void match_closed_vip(struct nft_batch *batch, const struct side *side)
{
    load_vip(batch, side);
    nft_match_in_set(batch, nft_get_set_name(side->family->closed));
}

/*
 * Drops a packet unless it is for a VIP that the host does not have. The second lookup finds an address in a
 * VRF.
 *
 *     fib daddr type != local fib daddr . iif type != local return
 *     drop
 */
static void add_final_rules(struct nft_batch *batch, const char *chain)
{
    nft_add_rule(batch, chain);
    nft_match_local_address(batch, NFTA_FIB_F_DADDR, NFT_CMP_NEQ);
    nft_match_local_address(batch, NFTA_FIB_F_DADDR | NFTA_FIB_F_IIF, NFT_CMP_NEQ);
    nft_append_verdict(batch, NFT_RETURN);

    nft_add_rule(batch, chain);
    nft_append_verdict(batch, NF_DROP);
}

/* ip daddr @closed4 jump ports_in4 */
void nft_ports_add_incoming_rules(struct nft_batch *batch, const char *chain)
{
    FOR_ALL(family, FAMILIES) {
        const struct side side = {.family = family,
                                  .chain = family->incoming_chain,
                                  .vip_offset = family->destination_offset,
                                  .peer_offset = family->source_offset,
                                  .vip_port_offset = DESTINATION_PORT_OFFSET,
                                  .peer_port_offset = SOURCE_PORT_OFFSET};

        nft_add_chain(batch, side.chain);
        add_rule_for_later_fragments(batch, &side);
        add_rules_for_packets_that_open_nothing(batch, side.chain);
        add_rule_for_replies(batch, &side);
        add_rules_for_open_ports(batch, &side);
        add_final_rules(batch, side.chain);

        begin_rule(batch, chain, family);
        match_closed_vip(batch, &side);
        nft_append_jump_verdict(batch, side.chain);
    }
}

/*
 *     meta l4proto udp ip saddr @closed4 jump ports_out4
 *
 * That chain returns for an open port, and otherwise ends with `update @replies4 { FLOW }`.
 */
void nft_ports_add_outgoing_rules(struct nft_batch *batch, const char *chain)
{
    FOR_ALL(family, FAMILIES) {
        const struct side side = {.family = family,
                                  .chain = family->outgoing_chain,
                                  .vip_offset = family->source_offset,
                                  .peer_offset = family->destination_offset,
                                  .vip_port_offset = SOURCE_PORT_OFFSET,
                                  .peer_port_offset = DESTINATION_PORT_OFFSET};

        nft_add_chain(batch, side.chain);
        add_rule_for_later_fragments(batch, &side);
        add_rules_for_open_ports(batch, &side);
        begin_rule(batch, side.chain, family);
        record_flow(batch, &side);

        begin_rule(batch, chain, family);
        nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_UDP);
        match_closed_vip(batch, &side);
        nft_append_jump_verdict(batch, side.chain);
    }
}
