/* The rules of the nftables fence. The comment of each function shows them in the language of nft. */

#include "io/fence/nft_ruleset.h"

#include <endian.h>
#include <errno.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>

#include <linux/netfilter_arp.h>

#define LOOPBACK_IFINDEX 1
#define KEYS_PER_COMMAND_MAX 16
#define SLICES_PER_COMMAND 8 /* A renewal with the timing "fast" needs five, and pays for all. */
#define ACK_TIMEOUT_MS 2000
#define NS_PER_MS 1000000u

/* The chains run before connection tracking and destination NAT, and after source NAT. */
#define PRIORITY_EARLY (-500)
#define PRIORITY_LATE 500

#define ARP_OPERATION_OFFSET 6
#define ARP_SENDER_MAC_OFFSET 8
#define ARP_SENDER_OFFSET 14
#define IPV4_SOURCE_OFFSET 12
#define IPV4_DESTINATION_OFFSET 16
#define IPV6_SOURCE_OFFSET 8
#define IPV6_DESTINATION_OFFSET 24
#define IPV4_SIZE 4
#define IPV6_SIZE 16

/* These are the numbers of nft's data types. A concatenation has six bits for each of its parts. */
#define TYPE_IPV4 7
#define TYPE_IPV6 8
#define TYPE_MARK 19
#define TYPE_IFINDEX 20
#define TYPE_TIME 43
#define TYPE_LINK_LOCAL (TYPE_IPV6 << 6 | TYPE_IFINDEX)

#define IN_INET 1u
#define IN_ARP 2u

struct set_definition
{
    const char *name;
    uint32_t key_type;
    uint32_t key_size;
    unsigned families;
};

static const struct set_definition SETS[] = {
    [NFT_SET_VIPS4] = {"vips4", TYPE_IPV4, IPV4_SIZE, IN_INET | IN_ARP},
    [NFT_SET_VIPS6] = {"vips6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_VIPS_LINK_LOCAL] = {"vips_link_local", TYPE_LINK_LOCAL, NFT_KEY_BYTES_MAX, IN_INET},
    [NFT_SET_HERE4] = {"here4", TYPE_IPV4, IPV4_SIZE, IN_ARP},
    [NFT_SET_HERE6] = {"here6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_HERE_LINK_LOCAL] = {"here_link_local", TYPE_LINK_LOCAL, NFT_KEY_BYTES_MAX, IN_INET},
    [NFT_SET_VMAC4] = {"vmac4", TYPE_IPV4, IPV4_SIZE, IN_ARP},
    [NFT_SET_SLICES] = {"slices_4ms", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_SLICES_MEDIUM] = {"slices_67ms", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_SLICES_LARGE] = {"slices_1s", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_TIMER] = {"timer", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_READY] = {"ready", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_ACKS] = {"acks", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
};
_Static_assert(LENGTH(SETS) == NFT_SETS_N, "every set has a definition");
_Static_assert(NFT_SET_TIMER - NFT_SET_SLICES == NFT_SLICE_SIZES_N, "every size of slices has a set");
_Static_assert(NFT_COMMAND_OFFSET + sizeof(struct nft_command) <= UINT8_MAX, "every key can be loaded");

/* Describes where a packet has the addresses that are looked up in a set of VIPs. */
struct address_kind
{
    enum nft_set vips;
    enum nft_set here;
    uint8_t protocol;
    uint32_t source_offset;
    uint32_t destination_offset;
};

static const struct address_kind ADDRESS_KINDS[] = {
    {NFT_SET_VIPS4, NFT_SET_HERE4, NFPROTO_IPV4, IPV4_SOURCE_OFFSET, IPV4_DESTINATION_OFFSET},
    {NFT_SET_VIPS6, NFT_SET_HERE6, NFPROTO_IPV6, IPV6_SOURCE_OFFSET, IPV6_DESTINATION_OFFSET},
    {NFT_SET_VIPS_LINK_LOCAL, NFT_SET_HERE_LINK_LOCAL, NFPROTO_IPV6, IPV6_SOURCE_OFFSET,
     IPV6_DESTINATION_OFFSET},
};

/* ------------------------------------------------------------------ names */

const char *nft_get_set_name(enum nft_set set)
{
    return SETS[set].name;
}

size_t nft_get_key_size(enum nft_set set)
{
    return SETS[set].key_size;
}

size_t nft_count_keys_per_command(enum nft_set set)
{
    if (set == NFT_SET_TIMER || set == NFT_SET_READY) {
        return 1;
    }
    if (set >= NFT_SET_SLICES && set < NFT_SET_SLICES + NFT_SLICE_SIZES_N) {
        return SLICES_PER_COMMAND;
    }
    return MIN(KEYS_PER_COMMAND_MAX, NFT_COMMAND_KEY_BYTES / SETS[set].key_size);
}

bool nft_family_has_set(uint8_t family, enum nft_set set)
{
    unsigned bit = family == NFPROTO_INET ? IN_INET : IN_ARP;

    return (SETS[set].families & bit) != 0;
}

/* ------------------------------------------------------------------ parts of rules */

static void match_meta_u8(struct nft_batch *batch, enum nft_meta_keys key, uint8_t value)
{
    nft_load_meta(batch, key);
    nft_compare(batch, NFT_CMP_EQ, &value, sizeof value);
}

static void match_meta_u32(struct nft_batch *batch, enum nft_meta_keys key, uint32_t value)
{
    nft_load_meta(batch, key);
    nft_compare(batch, NFT_CMP_EQ, &value, sizeof value);
}

/* Loads the key of the timer. nft cannot print a rule that looks up a constant, so it is `meta mark & 0`. */
static void load_zero(struct nft_batch *batch)
{
    const uint32_t zero = 0;

    nft_load_meta(batch, NFT_META_MARK);
    nft_mask(batch, &zero, sizeof zero);
}

/* ------------------------------------------------------------------ the gate */

/*
 * The chain returns while the lease lasts, and drops the packet afterwards.
 *
 *     0 != @timer drop
 *     meta time & ~(4 ms - 1) @slices_4ms return      and the same for the other sizes
 *     drop
 */
static void add_gate_chain(struct nft_batch *batch)
{
    nft_add_chain(batch, "gate");
    nft_add_rule(batch, "gate");
    load_zero(batch);
    nft_match_not_in_set(batch, SETS[NFT_SET_TIMER].name);
    nft_verdict(batch, NF_DROP);

    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        const uint64_t mask = ~(nft_get_slice_ns(size) - 1);
        nft_add_rule(batch, "gate");
        nft_load_meta(batch, NFT_META_TIME_NS);
        nft_mask(batch, &mask, sizeof mask);
        nft_match_in_set(batch, SETS[NFT_SET_SLICES + size].name);
        nft_verdict(batch, NFT_RETURN);
    }
    nft_add_rule(batch, "gate");
    nft_verdict(batch, NF_DROP);
}

/* ------------------------------------------------------------------ commands */

static void load_command_field(struct nft_batch *batch, size_t offset, size_t size)
{
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, (uint32_t)(NFT_COMMAND_OFFSET + offset),
                     (uint32_t)size);
}

static void load_sequence(struct nft_batch *batch)
{
    load_command_field(batch, offsetof(struct nft_command, sequence), sizeof(uint32_t));
}

static void match_timeout(struct nft_batch *batch, enum nft_cmp_ops op, uint8_t number)
{
    load_command_field(batch, offsetof(struct nft_command, timeout), sizeof number);
    nft_compare(batch, op, &number, sizeof number);
}

static void begin_command_rule(struct nft_batch *batch, enum nft_operation operation, unsigned target)
{
    const uint8_t fields[] = {(uint8_t)operation, (uint8_t)target};

    nft_add_rule(batch, "commands");
    load_command_field(batch, offsetof(struct nft_command, operation), sizeof fields);
    nft_compare(batch, NFT_CMP_EQ, fields, sizeof fields);
}

/* A rule ends at the first change that fails, so an acknowledgement proves all changes before it. */
static void acknowledge_command(struct nft_batch *batch)
{
    load_sequence(batch);
    nft_change_set(batch, SETS[NFT_SET_ACKS].name, NFT_DYNSET_OP_ADD, ACK_TIMEOUT_MS);
    nft_verdict(batch, NFT_RETURN);
}

/*
 * The timeout of an element is a constant of the rule that adds it, so each timeout has a rule.
 *
 *     command.timeout 1 update @timer { 0 timeout 10ms } return
 */
static void add_timeouts_chain(struct nft_batch *batch)
{
    nft_add_chain(batch, "timeouts");
    for (int number = 1; number <= NFT_TIMEOUTS_N; number++) {
        nft_add_rule(batch, "timeouts");
        match_timeout(batch, NFT_CMP_EQ, (uint8_t)number);
        load_zero(batch);
        nft_change_set(batch, SETS[NFT_SET_TIMER].name, NFT_DYNSET_OP_UPDATE, nft_get_timeout_ms(number));
        nft_verdict(batch, NFT_RETURN);
    }
}

/* command.operation OPERATION command.target SET update @SET { command.keys[0] } ... add @acks { ... } */
static void add_set_command(struct nft_batch *batch, enum nft_operation operation, enum nft_set set,
                            uint64_t timeout_ms)
{
    size_t key_size = SETS[set].key_size;
    enum nft_dynset_ops op = operation == NFT_OPERATION_ADD ? NFT_DYNSET_OP_UPDATE : NFT_DYNSET_OP_DELETE;

    begin_command_rule(batch, operation, set);
    for (size_t i = 0; i < nft_count_keys_per_command(set); i++) {
        size_t offset = offsetof(struct nft_command, keys) + i * key_size;
        load_command_field(batch, offset, MIN(key_size, IPV6_SIZE));
        if (key_size > IPV6_SIZE) {
            nft_append_payload(batch, NFT_PAYLOAD_NETWORK_HEADER,
                               (uint32_t)(NFT_COMMAND_OFFSET + offset + IPV6_SIZE));
        }
        nft_change_set(batch, SETS[set].name, op, timeout_ms);
    }
    acknowledge_command(batch);
}

static void add_commands_chain(struct nft_batch *batch, uint8_t family, enum nft_copy copy)
{
    nft_add_chain(batch, "commands");
    nft_add_rule(batch, "commands");
    load_sequence(batch);
    nft_match_in_set(batch, SETS[NFT_SET_ACKS].name);
    nft_verdict(batch, NFT_RETURN);

    nft_add_rule(batch, "commands");
    match_timeout(batch, NFT_CMP_NEQ, 0);
    nft_jump(batch, "timeouts");

    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        /* This timeout only frees the memory of a slice, well after the slice has passed. */
        uint64_t timeout_ms = nft_get_slice_ns(size) * NFT_SLICES_MAX * 2 / NS_PER_MS;
        add_set_command(batch, NFT_OPERATION_ADD, NFT_SET_SLICES + size, timeout_ms);
        add_set_command(batch, NFT_OPERATION_DELETE, NFT_SET_SLICES + size, 0);
    }
    for (enum nft_set set = NFT_SET_VIPS4; set <= NFT_SET_VMAC4; set++) {
        if (nft_family_has_set(family, set)) {
            add_set_command(batch, NFT_OPERATION_ADD, set, 0);
            add_set_command(batch, NFT_OPERATION_DELETE, set, 0);
        }
    }
    add_set_command(batch, NFT_OPERATION_DELETE, NFT_SET_TIMER, 0);
    add_set_command(batch, NFT_OPERATION_ADD, NFT_SET_READY, 0);

    begin_command_rule(batch, NFT_OPERATION_NONE, 0);
    acknowledge_command(batch);
    begin_command_rule(batch, NFT_OPERATION_TEST_GATE, copy);
    nft_jump(batch, "gate");
    begin_command_rule(batch, NFT_OPERATION_TEST_GATE, copy);
    acknowledge_command(batch);
}

static void begin_rule_for_commands(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                    uint32_t run)
{
    nft_add_rule(batch, chain);
    match_meta_u32(batch, interface, LOOPBACK_IFINDEX);
    match_meta_u32(batch, NFT_META_MARK, NFT_COMMAND_MARK);
    load_command_field(batch, offsetof(struct nft_command, run), sizeof run);
    nft_compare(batch, NFT_CMP_EQ, &run, sizeof run);
}

/*
 * The spare table gets a command first, and passes it on to the main table.
 *
 *     iif lo meta mark MARK command.run RUN jump commands
 *     iif lo meta mark MARK command.run RUN drop           in the main table
 */
static void add_rules_for_commands(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                   uint32_t run, enum nft_copy copy)
{
    begin_rule_for_commands(batch, chain, interface, run);
    nft_jump(batch, "commands");
    if (copy == NFT_COPY_MAIN) {
        begin_rule_for_commands(batch, chain, interface, run);
        nft_verdict(batch, NF_DROP);
    }
}

static int32_t get_early_priority(enum nft_copy copy)
{
    return copy == NFT_COPY_SPARE ? PRIORITY_EARLY - 1 : PRIORITY_EARLY;
}

/* ------------------------------------------------------------------ ARP */

static void begin_rule_for_arp_sender(struct nft_batch *batch, enum nft_set set)
{
    nft_add_rule(batch, "output");
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_OFFSET, IPV4_SIZE);
    nft_match_in_set(batch, SETS[set].name);
}

/*
 * Linux answers for an address on every interface, so the second rule leaves a VIP with a virtual MAC address
 * to the interface that has this MAC address.
 *
 *     arp saddr ip @vips4 arp saddr ip != @here4 drop
 *     arp saddr ip @vmac4 arp operation != request arp saddr ether != 00:00:5e:00:*:* drop
 *     arp saddr ip @vips4 jump gate
 */
static void add_arp_chains(struct nft_batch *batch, uint32_t run, enum nft_copy copy)
{
    static const uint8_t VMAC_PREFIX[] = {0x00, 0x00, 0x5e, 0x00};
    const uint16_t request = htobe16(ARPOP_REQUEST);

    nft_add_base_chain(batch, "input", NF_ARP_IN, get_early_priority(copy));
    add_rules_for_commands(batch, "input", NFT_META_IIF, run, copy);

    nft_add_base_chain(batch, "output", NF_ARP_OUT, get_early_priority(copy));
    begin_rule_for_arp_sender(batch, NFT_SET_VIPS4);
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_OFFSET, IPV4_SIZE);
    nft_match_not_in_set(batch, SETS[NFT_SET_HERE4].name);
    nft_verdict(batch, NF_DROP);

    begin_rule_for_arp_sender(batch, NFT_SET_VMAC4);
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_OPERATION_OFFSET, sizeof request);
    nft_compare(batch, NFT_CMP_NEQ, &request, sizeof request);
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_MAC_OFFSET, sizeof VMAC_PREFIX);
    nft_compare(batch, NFT_CMP_NEQ, VMAC_PREFIX, sizeof VMAC_PREFIX);
    nft_verdict(batch, NF_DROP);

    begin_rule_for_arp_sender(batch, NFT_SET_VIPS4);
    nft_jump(batch, "gate");
}

/* ------------------------------------------------------------------ IPv4 and IPv6 */

/* Loads an address of the packet as the key of kind->vips. A link-local key includes the interface. */
static void load_address(struct nft_batch *batch, const struct address_kind *kind,
                         enum nft_payload_bases base, uint32_t offset, enum nft_meta_keys interface)
{
    uint32_t key_size = SETS[kind->vips].key_size;

    nft_load_payload(batch, base, offset, MIN(key_size, IPV6_SIZE));
    if (key_size > IPV6_SIZE) {
        nft_append_meta(batch, interface);
    }
}

/*
 * `interface` is NFT_META_IIF for packets to a VIP, and NFT_META_OIF for packets from a VIP. A chain that
 * also sees forwarded packets must let those of the VIP's present owner pass, so it tests whether the address
 * is local.
 *
 *     iif lo accept
 *     ip daddr @vips4 [fib daddr type local] jump gate      and the same for IPv6
 */
static void add_rules_for_packets(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                  bool sees_forwarded)
{
    const uint32_t local = RTN_LOCAL;
    bool is_incoming = interface == NFT_META_IIF;

    nft_add_rule(batch, chain);
    match_meta_u32(batch, interface, LOOPBACK_IFINDEX);
    nft_verdict(batch, NF_ACCEPT);

    FOR_ALL(kind, ADDRESS_KINDS) {
        if (sees_forwarded && kind->vips == NFT_SET_VIPS_LINK_LOCAL) {
            continue; /* Such packets are never forwarded. */
        }
        uint32_t offset = is_incoming ? kind->destination_offset : kind->source_offset;
        nft_add_rule(batch, chain);
        match_meta_u8(batch, NFT_META_NFPROTO, kind->protocol);
        load_address(batch, kind, NFT_PAYLOAD_NETWORK_HEADER, offset, interface);
        nft_match_in_set(batch, SETS[kind->vips].name);
        if (sees_forwarded) {
            nft_load_address_type(batch, is_incoming ? NFTA_FIB_F_DADDR : NFTA_FIB_F_SADDR);
            nft_compare(batch, NFT_CMP_EQ, &local, sizeof local);
        }
        nft_jump(batch, "gate");
    }
}

static void load_advertised_address(struct nft_batch *batch, const struct address_kind *kind)
{
    load_address(batch, kind, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct nd_neighbor_advert, nd_na_target),
                 NFT_META_OIF);
}

static void begin_rule_for_advertisements(struct nft_batch *batch, const struct address_kind *kind)
{
    const uint8_t type = ND_NEIGHBOR_ADVERT;

    nft_add_rule(batch, "output");
    match_meta_u8(batch, NFT_META_NFPROTO, NFPROTO_IPV6);
    match_meta_u8(batch, NFT_META_L4PROTO, IPPROTO_ICMPV6);
    nft_load_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof type);
    nft_compare(batch, NFT_CMP_EQ, &type, sizeof type);
    load_advertised_address(batch, kind);
    nft_match_in_set(batch, SETS[kind->vips].name);
}

/*
 *     icmpv6 type nd-neighbor-advert icmpv6 taddr @vips6 icmpv6 taddr != @here6 drop
 *     icmpv6 type nd-neighbor-advert icmpv6 taddr @vips6 jump gate
 */
static void add_rules_for_advertisements(struct nft_batch *batch)
{
    FOR_ALL(kind, ADDRESS_KINDS) {
        if (kind->protocol != NFPROTO_IPV6) {
            continue;
        }
        begin_rule_for_advertisements(batch, kind);
        load_advertised_address(batch, kind);
        nft_match_not_in_set(batch, SETS[kind->here].name);
        nft_verdict(batch, NF_DROP);

        begin_rule_for_advertisements(batch, kind);
        nft_jump(batch, "gate");
    }
}

/* The chains input and output fence the host's own sockets. The other two fence what NAT forwards in the name
 * of a VIP, such as the published ports of containers. */
static void add_inet_chains(struct nft_batch *batch, uint32_t run, enum nft_copy copy)
{
    nft_add_base_chain(batch, "prerouting", NF_INET_PRE_ROUTING, get_early_priority(copy));
    add_rules_for_packets(batch, "prerouting", NFT_META_IIF, true);

    nft_add_base_chain(batch, "input", NF_INET_LOCAL_IN, get_early_priority(copy));
    add_rules_for_packets(batch, "input", NFT_META_IIF, false);

    nft_add_base_chain(batch, "output", NF_INET_LOCAL_OUT, get_early_priority(copy));
    add_rules_for_commands(batch, "output", NFT_META_OIF, run, copy);
    add_rules_for_packets(batch, "output", NFT_META_OIF, false);
    add_rules_for_advertisements(batch);

    nft_add_base_chain(batch, "postrouting", NF_INET_POST_ROUTING, PRIORITY_LATE);
    add_rules_for_packets(batch, "postrouting", NFT_META_OIF, true);
}

int nft_create_table(struct nl_sock *sock, uint8_t family, uint32_t run, enum nft_copy copy, uint32_t flags)
{
    const struct nft_table table = nft_name_table(family, run, copy);
    struct nft_batch *batch = nft_begin(&table);

    if (batch == NULL) {
        return -ENOMEM;
    }
    nft_add_table(batch, flags);
    for (enum nft_set set = 0; set < NFT_SETS_N; set++) {
        if (nft_family_has_set(family, set)) {
            nft_add_dynamic_set(batch, SETS[set].name, SETS[set].key_type, SETS[set].key_size);
        }
    }
    add_gate_chain(batch);
    add_timeouts_chain(batch);
    add_commands_chain(batch, family, copy);
    if (family == NFPROTO_ARP) {
        add_arp_chains(batch, run, copy);
    } else {
        add_inet_chains(batch, run, copy);
    }
    return nft_commit(batch, sock);
}
