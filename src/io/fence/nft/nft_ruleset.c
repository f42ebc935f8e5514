/* The rules of the nftables fence. The comment of each function shows them in the language of nft. */

#include "io/fence/nft/nft_ruleset.h"

#include <endian.h>
#include <errno.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>

#include <linux/netfilter_arp.h>

#include "io/fence/nft/nft_ports.h"
#include "io/fence/ebpf/ports_map.h"
#include "io/net/mirror.h"
#include "table/timing.h"

#define KEYS_PER_COMMAND_MAX 16
#define SLICES_PER_COMMAND 8
#define PORT_BLOCKS_PER_COMMAND 7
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
#define TYPE_PROTOCOL 12
#define TYPE_PORT 13
#define TYPE_MARK 19
#define TYPE_IFINDEX 20
#define TYPE_TIME 43
#define TYPE_IPV4_AND_IFINDEX (TYPE_IPV4 << 6 | TYPE_IFINDEX)
#define TYPE_IPV6_AND_IFINDEX (TYPE_IPV6 << 6 | TYPE_IFINDEX)
#define TYPE_WITH_TWO_PORTS(first, second) ((first) << 18 | (second) << 12 | TYPE_PORT << 6 | TYPE_PORT)

#define PART_SIZE 4 /* A protocol or a port takes this many bytes of a key. */
#define REPLIES_MAX (1 << 18)

#define IN_INET 1u
#define IN_ARP 2u

struct set_definition
{
    const char *name;
    uint32_t key_type;
    uint32_t key_size;
    unsigned families;
    uint32_t capacity; /* 0 for the kernel's default */
};

static const struct set_definition SETS[] = {
    [NFT_SET_VIPS4] = {"vips4", TYPE_IPV4, IPV4_SIZE, IN_INET | IN_ARP},
    [NFT_SET_VIPS6] = {"vips6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_VIPS_LINK_LOCAL] = {"vips_link_local", TYPE_IPV6_AND_IFINDEX, NFT_KEY_BYTES_MAX, IN_INET},
    [NFT_SET_LINKS4] = {"links4", TYPE_IPV4_AND_IFINDEX, IPV4_SIZE + sizeof(uint32_t), IN_INET},
    [NFT_SET_LINKS6] = {"links6", TYPE_IPV6_AND_IFINDEX, NFT_KEY_BYTES_MAX, IN_INET},
    [NFT_SET_HERE4] = {"here4", TYPE_IPV4, IPV4_SIZE, IN_ARP},
    [NFT_SET_HERE6] = {"here6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_HERE_LINK_LOCAL] = {"here_link_local", TYPE_IPV6_AND_IFINDEX, NFT_KEY_BYTES_MAX, IN_INET},
    [NFT_SET_CLOSED4] = {"closed4", TYPE_IPV4, IPV4_SIZE, IN_INET},
    [NFT_SET_CLOSED6] = {"closed6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_OPEN4] = {"open4", TYPE_WITH_TWO_PORTS(TYPE_IPV4, TYPE_PROTOCOL), IPV4_SIZE + 3 * PART_SIZE,
                       IN_INET, FENCE_PORT_RULES_MAX},
    [NFT_SET_OPEN6] = {"open6", TYPE_WITH_TWO_PORTS(TYPE_IPV6, TYPE_PROTOCOL), IPV6_SIZE + 3 * PART_SIZE,
                       IN_INET, FENCE_PORT_RULES_MAX},
    [NFT_SET_STATELESS4] = {"stateless4", TYPE_IPV4, IPV4_SIZE, IN_INET | IN_ARP},
    [NFT_SET_STATELESS6] = {"stateless6", TYPE_IPV6, IPV6_SIZE, IN_INET},
    [NFT_SET_VMAC4] = {"vmac4", TYPE_IPV4, IPV4_SIZE, IN_ARP},
    [NFT_SET_SLICES] = {"slices_8ms", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_SLICES_SMALL] = {"slices_4ms", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_SLICES_MEDIUM] = {"slices_67ms", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_SLICES_LARGE] = {"slices_1s", TYPE_TIME, sizeof(uint64_t), IN_INET | IN_ARP},
    [NFT_SET_TIMER] = {"timer", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_DAEMON] = {"daemon", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_READY] = {"ready", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_ACKS] = {"acks", TYPE_MARK, sizeof(uint32_t), IN_INET | IN_ARP},
    [NFT_SET_DROPPED] = {"dropped", TYPE_MARK, sizeof(uint32_t), IN_INET},
    [NFT_SET_REPLIES4] = {"replies4", TYPE_WITH_TWO_PORTS(TYPE_IPV4, TYPE_IPV4), 2 * (IPV4_SIZE + PART_SIZE),
                          IN_INET, REPLIES_MAX},
    [NFT_SET_REPLIES6] = {"replies6", TYPE_WITH_TWO_PORTS(TYPE_IPV6, TYPE_IPV6), 2 * (IPV6_SIZE + PART_SIZE),
                          IN_INET, REPLIES_MAX},
};
static_assert(countof(SETS) == NFT_SETS_N, "every set has a definition");
static_assert(NFT_SET_TIMER - NFT_SET_SLICES == NFT_SLICE_SIZES_N, "every size of slices has a set");
static_assert(NFT_SLICES_PER_RENEWAL <= SLICES_PER_COMMAND, "a renewal is one command");
static_assert(PORT_BLOCKS_PER_COMMAND * (IPV6_SIZE + 3 * PART_SIZE) <= NFT_COMMAND_KEY_BYTES, "the keys fit");
static_assert(NFT_COMMAND_OFFSET + sizeof(struct nft_command) <= UINT8_MAX, "every key can be loaded");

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

/* ------------------------------------------------------------------ The names and key sizes of the sets */

const char *nft_get_set_name(enum nft_set set)
{
    return SETS[set].name;
}

size_t nft_get_key_size(enum nft_set set)
{
    return SETS[set].key_size;
}

/* Returns the size of a set's keys without the interface index with which they may end. */
static uint32_t get_key_size_without_ifindex(enum nft_set set)
{
    bool has_ifindex =
        SETS[set].key_type == TYPE_IPV4_AND_IFINDEX || SETS[set].key_type == TYPE_IPV6_AND_IFINDEX;

    return has_ifindex ? SETS[set].key_size - (uint32_t)sizeof(uint32_t) : SETS[set].key_size;
}

static bool is_set_of_open_ports(enum nft_set set)
{
    return set == NFT_SET_OPEN4 || set == NFT_SET_OPEN6;
}

size_t nft_count_keys_per_command(enum nft_set set)
{
    if (set == NFT_SET_TIMER || set == NFT_SET_READY) {
        return 1;
    }
    if (set >= NFT_SET_SLICES && set < NFT_SET_SLICES + NFT_SLICE_SIZES_N) {
        return SLICES_PER_COMMAND;
    }
    if (is_set_of_open_ports(set)) {
        return PORT_BLOCKS_PER_COMMAND;
    }
    return MIN(KEYS_PER_COMMAND_MAX, NFT_COMMAND_KEY_BYTES / SETS[set].key_size);
}

bool nft_family_has_set(uint8_t family, enum nft_set set)
{
    unsigned bit = family == NFPROTO_INET ? IN_INET : IN_ARP;

    return (SETS[set].families & bit) != 0;
}

/* ------------------------------------------------------------------ Expressions that several rules share */

/* Loads 0, the key of the lease timer's set element. nft cannot print a rule that looks up a constant, so the
 * key is computed as `meta mark & 0`. */
static void load_timer_key(struct nft_batch *batch)
{
    const uint32_t zero = 0;

    nft_load_meta(batch, NFT_META_MARK);
    nft_append_mask_expression(batch, &zero, sizeof zero);
}

/*
 * Ends the rule unless the loaded address is a stateless VIP whose daemon is gone.
 *
 *     ... @stateless4 0 != @daemon
 */
static void match_abandoned_vip(struct nft_batch *batch, uint8_t protocol)
{
    nft_match_in_set(batch, SETS[protocol == NFPROTO_IPV4 ? NFT_SET_STATELESS4 : NFT_SET_STATELESS6].name);
    load_timer_key(batch);
    nft_match_not_in_set(batch, SETS[NFT_SET_DAEMON].name);
}

/* ---------------------------------------- The chain `gate`, which drops packets unless the lease is valid */

/*
 * The chain returns while the lease lasts, and drops the packet afterwards.
 *
 *     0 != @timer drop
 *     meta time & ~(8 ms - 1) @slices_8ms return      and the same for the other sizes
 *     drop
 */
static void add_lease_check_chain(struct nft_batch *batch)
{
    nft_add_chain(batch, "gate");
    nft_add_rule(batch, "gate");
    load_timer_key(batch);
    nft_match_not_in_set(batch, SETS[NFT_SET_TIMER].name);
    nft_append_verdict(batch, NF_DROP);

    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        const uint64_t mask = ~(nft_get_time_slice_length_ns(size) - 1);
        nft_add_rule(batch, "gate");
        nft_load_meta(batch, NFT_META_TIME_NS);
        nft_append_mask_expression(batch, &mask, sizeof mask);
        nft_match_in_set(batch, SETS[NFT_SET_SLICES + size].name);
        nft_append_verdict(batch, NFT_RETURN);
    }
    nft_add_rule(batch, "gate");
    nft_append_verdict(batch, NF_DROP);
}

/* ---------------------------------------------------- The rules that execute the daemon's command packets */

static void load_command_field(struct nft_batch *batch, size_t offset, size_t size)
{
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, (uint32_t)(NFT_COMMAND_OFFSET + offset),
                     (uint32_t)size);
}

static void load_command_sequence_number(struct nft_batch *batch)
{
    load_command_field(batch, offsetof(struct nft_command, sequence), sizeof(uint32_t));
}

static void match_command_timeout_number(struct nft_batch *batch, enum nft_cmp_ops op, uint8_t number)
{
    load_command_field(batch, offsetof(struct nft_command, timeout), sizeof number);
    nft_append_compare_expression(batch, op, &number, sizeof number);
}

static void begin_command_rule(struct nft_batch *batch, enum nft_operation operation, unsigned target)
{
    const uint8_t fields[] = {(uint8_t)operation, (uint8_t)target};

    nft_add_rule(batch, "commands");
    load_command_field(batch, offsetof(struct nft_command, operation), sizeof fields);
    nft_append_compare_expression(batch, NFT_CMP_EQ, fields, sizeof fields);
}

/* Ends a command's rule by adding the command's sequence number to the set of acknowledgements. A rule stops
 * at the first change that fails, so an acknowledgement proves that all changes before it were made. */
static void append_command_acknowledgement(struct nft_batch *batch)
{
    load_command_sequence_number(batch);
    nft_append_dynset_expression(batch, SETS[NFT_SET_ACKS].name, NFT_DYNSET_OP_ADD, ACK_TIMEOUT_MS);
    nft_append_verdict(batch, NFT_RETURN);
}

/* command.timeout 1 update @timer { 0 timeout 10ms } return */
static void add_timeout_rule(struct nft_batch *batch, int number)
{
    nft_add_rule(batch, "timeouts");
    match_command_timeout_number(batch, NFT_CMP_EQ, (uint8_t)number);
    load_timer_key(batch);
    nft_append_dynset_expression(batch, SETS[NFT_SET_TIMER].name, NFT_DYNSET_OP_UPDATE,
                                 nft_get_timeout_ms(number));
    nft_append_verdict(batch, NFT_RETURN);
}

/*
 * The timeout of an element is a constant of the rule that adds it, so each timeout has a rule. The caches
 * are cold when a renewal arrives, so each rule that it passes costs a cache miss. The chain therefore begins
 * with the timeout of the fastest profile, and has the longer timeouts, which are needed less often, at its
 * end.
 */
static void add_timeouts_chain(struct nft_batch *batch)
{
    const struct timing *fast = timing_find_profile("fast");
    int first = nft_choose_lease_timeout((uint64_t)(fast->promise_ms - fast->margin_ms) * NS_PER_MS);

    nft_add_chain(batch, "timeouts");
    for (int number = first; number >= 1; number--) {
        add_timeout_rule(batch, number);
    }
    for (int number = first + 1; number <= NFT_TIMEOUTS_N; number++) {
        add_timeout_rule(batch, number);
    }
}

static void concatenate_command_field(struct nft_batch *batch, uint32_t key_offset, uint32_t position,
                                      uint32_t size)
{
    nft_concatenate_payload_to_key(batch, position, NFT_PAYLOAD_NETWORK_HEADER,
                                   NFT_COMMAND_OFFSET + key_offset + position, size);
}

/* Loads the key at `offset` of a command, part by part. */
static void load_command_key(struct nft_batch *batch, enum nft_set set, uint32_t offset)
{
    if (is_set_of_open_ports(set)) {
        uint32_t address_size = SETS[set].key_size - 3 * PART_SIZE;
        load_command_field(batch, offset, address_size);
        concatenate_command_field(batch, offset, address_size, sizeof(uint8_t));
        concatenate_command_field(batch, offset, address_size + PART_SIZE, sizeof(uint16_t));
        concatenate_command_field(batch, offset, address_size + 2 * PART_SIZE, sizeof(uint16_t));
        return;
    }
    uint32_t head_size = get_key_size_without_ifindex(set);
    load_command_field(batch, offset, head_size);
    if (SETS[set].key_size > head_size) {
        concatenate_command_field(batch, offset, head_size, sizeof(uint32_t));
    }
}

/* command.operation OPERATION command.target SET update @SET { command.keys[0] } ... */
static void begin_set_command(struct nft_batch *batch, enum nft_operation operation, enum nft_set set,
                              uint64_t timeout_ms)
{
    size_t key_size = SETS[set].key_size;
    size_t n_keys =
        operation == NFT_OPERATION_RENEW ? NFT_SLICES_PER_RENEWAL : nft_count_keys_per_command(set);
    enum nft_dynset_ops op = operation == NFT_OPERATION_DELETE ? NFT_DYNSET_OP_DELETE : NFT_DYNSET_OP_UPDATE;

    begin_command_rule(batch, operation, set);
    for (size_t i = 0; i < n_keys; i++) {
        load_command_key(batch, set, (uint32_t)(offsetof(struct nft_command, keys) + i * key_size));
        nft_append_dynset_expression(batch, SETS[set].name, op, timeout_ms);
    }
}

static void add_rule_for_set_update_command(struct nft_batch *batch, enum nft_operation operation,
                                            enum nft_set set, uint64_t timeout_ms)
{
    begin_set_command(batch, operation, set, timeout_ms);
    append_command_acknowledgement(batch);
}

/* This timeout only frees the memory of a slice, well after the slice has passed. */
static uint64_t get_slice_timeout_ms(int size)
{
    return nft_get_time_slice_length_ns(size) * NFT_SLICES_MAX * 2 / NS_PER_MS;
}

/* command.operation KEEP_ALIVE command.target 0 update @daemon { 0 timeout 8s } ... */
static void add_rules_for_keep_alive_commands(struct nft_batch *batch)
{
    for (int number = 0; number < NFT_SILENCES_N; number++) {
        begin_command_rule(batch, NFT_OPERATION_KEEP_ALIVE, (unsigned)number);
        load_timer_key(batch);
        nft_append_dynset_expression(batch, SETS[NFT_SET_DAEMON].name, NFT_DYNSET_OP_UPDATE,
                                     nft_get_silence_ms(number));
        append_command_acknowledgement(batch);
    }
}

static void add_commands_chain(struct nft_batch *batch, uint8_t family, enum nft_copy copy)
{
    nft_add_chain(batch, "commands");

    /* Nearly all commands are renewals, so their rules come first. */
    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        begin_set_command(batch, NFT_OPERATION_RENEW, NFT_SET_SLICES + size, get_slice_timeout_ms(size));
        nft_goto(batch, "timeouts");
    }

    nft_add_rule(batch, "commands");
    load_command_sequence_number(batch);
    nft_match_in_set(batch, SETS[NFT_SET_ACKS].name);
    nft_append_verdict(batch, NFT_RETURN);

    nft_add_rule(batch, "commands");
    match_command_timeout_number(batch, NFT_CMP_NEQ, 0);
    nft_append_jump_verdict(batch, "timeouts");

    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        add_rule_for_set_update_command(batch, NFT_OPERATION_ADD, NFT_SET_SLICES + size,
                                        get_slice_timeout_ms(size));
        add_rule_for_set_update_command(batch, NFT_OPERATION_DELETE, NFT_SET_SLICES + size, 0);
    }
    for (enum nft_set set = NFT_SET_VIPS4; set <= NFT_SET_VMAC4; set++) {
        if (nft_family_has_set(family, set)) {
            add_rule_for_set_update_command(batch, NFT_OPERATION_ADD, set, 0);
            add_rule_for_set_update_command(batch, NFT_OPERATION_DELETE, set, 0);
        }
    }
    add_rule_for_set_update_command(batch, NFT_OPERATION_DELETE, NFT_SET_TIMER, 0);
    add_rule_for_set_update_command(batch, NFT_OPERATION_ADD, NFT_SET_READY, 0);
    add_rules_for_keep_alive_commands(batch);

    begin_command_rule(batch, NFT_OPERATION_NONE, 0);
    append_command_acknowledgement(batch);
    begin_command_rule(batch, NFT_OPERATION_TEST_GATE, copy);
    nft_append_jump_verdict(batch, "gate");
    begin_command_rule(batch, NFT_OPERATION_TEST_GATE, copy);
    append_command_acknowledgement(batch);
}

static void begin_rule_for_commands(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                    uint32_t run)
{
    nft_add_rule(batch, chain);
    nft_match_meta(batch, interface, NFT_CMP_EQ, NFT_LOOPBACK_IFINDEX);
    nft_match_meta(batch, NFT_META_MARK, NFT_CMP_EQ, NFT_COMMAND_MARK);
    load_command_field(batch, offsetof(struct nft_command, run), sizeof run);
    nft_append_compare_expression(batch, NFT_CMP_EQ, &run, sizeof run);
}

/*
 *     iif lo meta mark MARK command.run RUN jump commands
 *     iif lo meta mark MARK command.run RUN drop           in the last table that gets the command
 */
static void add_rules_for_commands(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                   uint32_t run, bool is_last)
{
    begin_rule_for_commands(batch, chain, interface, run);
    nft_append_jump_verdict(batch, "commands");
    if (is_last) {
        begin_rule_for_commands(batch, chain, interface, run);
        nft_append_verdict(batch, NF_DROP);
    }
}

/*
 * Returns whether a table is the last of its family to get a packet. In the family arp, the main table
 * follows the spare table, so its acknowledgement shows that both have had the command. In the family inet,
 * the spare table is the last, so the sender notices when it is gone (nft_channel.c).
 */
static bool is_last_table(uint8_t family, enum nft_copy copy, uint32_t flags)
{
    if (family == NFPROTO_ARP) {
        return copy == NFT_COPY_MAIN;
    }
    bool has_no_spare = (flags & NFT_TABLE_PERSIST) != 0;
    return copy == NFT_COPY_SPARE || has_no_spare;
}

static int32_t get_early_chain_priority(bool is_last)
{
    return is_last ? PRIORITY_EARLY : PRIORITY_EARLY - 1;
}

/* ------------------------------------------------------------------ The chains that filter ARP */

static void begin_rule_for_arp_sender(struct nft_batch *batch, enum nft_set set)
{
    nft_add_rule(batch, "output");
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_OFFSET, IPV4_SIZE);
    nft_match_in_set(batch, SETS[set].name);
}

/*
 * Linux answers for an address on every interface, so the third rule leaves a VIP with a virtual MAC address
 * to the interface that has this MAC address.
 *
 *     arp saddr ip @stateless4 0 != @daemon accept
 *     arp saddr ip @vips4 arp saddr ip != @here4 drop
 *     arp saddr ip @vmac4 arp operation != request arp saddr ether != 00:00:5e:00:*:* drop
 *     arp saddr ip @vips4 jump gate
 */
static void add_arp_chains(struct nft_batch *batch, uint32_t run, bool is_last)
{
    static const uint8_t VMAC_PREFIX[] = {0x00, 0x00, 0x5e, 0x00};
    const uint16_t request = htobe16(ARPOP_REQUEST);

    nft_add_base_chain(batch, "input", NF_ARP_IN, get_early_chain_priority(is_last));
    add_rules_for_commands(batch, "input", NFT_META_IIF, run, is_last);

    nft_add_base_chain(batch, "output", NF_ARP_OUT, get_early_chain_priority(is_last));
    nft_add_rule(batch, "output");
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_OFFSET, IPV4_SIZE);
    match_abandoned_vip(batch, NFPROTO_IPV4);
    nft_append_verdict(batch, NF_ACCEPT);

    begin_rule_for_arp_sender(batch, NFT_SET_VIPS4);
    nft_load_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_OFFSET, IPV4_SIZE);
    nft_match_not_in_set(batch, SETS[NFT_SET_HERE4].name);
    nft_append_verdict(batch, NF_DROP);

    begin_rule_for_arp_sender(batch, NFT_SET_VMAC4);
    nft_match_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_OPERATION_OFFSET, NFT_CMP_NEQ, &request,
                      sizeof request);
    nft_match_payload(batch, NFT_PAYLOAD_NETWORK_HEADER, ARP_SENDER_MAC_OFFSET, NFT_CMP_NEQ, VMAC_PREFIX,
                      sizeof VMAC_PREFIX);
    nft_append_verdict(batch, NF_DROP);

    begin_rule_for_arp_sender(batch, NFT_SET_VIPS4);
    nft_append_jump_verdict(batch, "gate");
}

/* ------------------------------------------------------------------ The chains that filter IPv4 and IPv6 */

/* Loads an address of the packet as the key of a set, with the interface if the set's keys have one. */
static void load_address(struct nft_batch *batch, enum nft_set set, enum nft_payload_bases base,
                         uint32_t offset, enum nft_meta_keys interface)
{
    uint32_t address_size = get_key_size_without_ifindex(set);

    nft_load_payload(batch, base, offset, address_size);
    if (SETS[set].key_size > address_size) {
        nft_concatenate_meta_to_key(batch, address_size, interface);
    }
}

/*
 * `interface` is NFT_META_IIF for packets to a VIP, and NFT_META_OIF for packets from a VIP. A chain that
 * also sees forwarded packets must let those of the VIP's present owner pass, so it tests whether the address
 * is local.
 *
 *     iif lo accept
 *     ip daddr @stateless4 0 != @daemon accept
 *     ip daddr @vips4 [fib daddr type local] jump gate      and the same for IPv6
 */
static void add_rules_for_packets(struct nft_batch *batch, const char *chain, enum nft_meta_keys interface,
                                  bool sees_forwarded)
{
    bool is_incoming = interface == NFT_META_IIF;

    nft_add_rule(batch, chain);
    nft_match_meta(batch, interface, NFT_CMP_EQ, NFT_LOOPBACK_IFINDEX);
    nft_append_verdict(batch, NF_ACCEPT);

    FOR_ALL(kind, ADDRESS_KINDS) {
        if (sees_forwarded && kind->vips == NFT_SET_VIPS_LINK_LOCAL) {
            continue; /* Link-local packets are never forwarded. */
        }
        uint32_t offset = is_incoming ? kind->destination_offset : kind->source_offset;
        if (kind->vips != NFT_SET_VIPS_LINK_LOCAL) {
            nft_add_rule(batch, chain);
            nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, kind->protocol);
            load_address(batch, kind->vips, NFT_PAYLOAD_NETWORK_HEADER, offset, interface);
            match_abandoned_vip(batch, kind->protocol);
            nft_append_verdict(batch, NF_ACCEPT);
        }
        nft_add_rule(batch, chain);
        nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, kind->protocol);
        load_address(batch, kind->vips, NFT_PAYLOAD_NETWORK_HEADER, offset, interface);
        nft_match_in_set(batch, SETS[kind->vips].name);
        if (sees_forwarded) {
            nft_match_local_address(batch, is_incoming ? NFTA_FIB_F_DADDR : NFTA_FIB_F_SADDR, NFT_CMP_EQ);
        }
        nft_append_jump_verdict(batch, "gate");
    }
}

static void load_advertised_address(struct nft_batch *batch, const struct address_kind *kind)
{
    load_address(batch, kind->vips, NFT_PAYLOAD_TRANSPORT_HEADER,
                 offsetof(struct nd_neighbor_advert, nd_na_target), NFT_META_OIF);
}

static void match_advertisement(struct nft_batch *batch)
{
    const uint8_t type = ND_NEIGHBOR_ADVERT;

    nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, NFPROTO_IPV6);
    nft_match_meta(batch, NFT_META_L4PROTO, NFT_CMP_EQ, IPPROTO_ICMPV6);
    nft_match_payload(batch, NFT_PAYLOAD_TRANSPORT_HEADER, 0, NFT_CMP_EQ, &type, sizeof type);
}

/* The rule repeats the packet's type, without which nft would print the address as raw bytes. */
static void begin_rule_for_advertisements(struct nft_batch *batch, const struct address_kind *kind)
{
    nft_add_rule(batch, "advertisements");
    match_advertisement(batch);
    load_advertised_address(batch, kind);
}

/*
 * An advertisement may name one VIP and come from another. So these rules have their own chain, after which
 * the packet's source is still tested.
 *
 *     oif != lo icmpv6 type nd-neighbor-advert jump advertisements
 *
 *     icmpv6 taddr @stateless6 0 != @daemon return
 *     icmpv6 taddr @vips6 icmpv6 taddr != @here6 drop
 *     icmpv6 taddr @vips6 jump gate
 */
static void add_rules_for_advertisements(struct nft_batch *batch)
{
    nft_add_chain(batch, "advertisements");
    nft_add_rule(batch, "output");
    nft_match_meta(batch, NFT_META_OIF, NFT_CMP_NEQ, NFT_LOOPBACK_IFINDEX);
    match_advertisement(batch);
    nft_append_jump_verdict(batch, "advertisements");

    FOR_ALL(kind, ADDRESS_KINDS) {
        if (kind->protocol != NFPROTO_IPV6) {
            continue;
        }
        if (kind->vips != NFT_SET_VIPS_LINK_LOCAL) {
            begin_rule_for_advertisements(batch, kind);
            match_abandoned_vip(batch, kind->protocol);
            nft_append_verdict(batch, NFT_RETURN);
        }
        begin_rule_for_advertisements(batch, kind);
        nft_match_in_set(batch, SETS[kind->vips].name);
        load_advertised_address(batch, kind);
        nft_match_not_in_set(batch, SETS[kind->here].name);
        nft_append_verdict(batch, NF_DROP);

        begin_rule_for_advertisements(batch, kind);
        nft_match_in_set(batch, SETS[kind->vips].name);
        nft_append_jump_verdict(batch, "gate");
    }
}

/* ------------------------------------------ The rules that stop NAT for a VIP that this host does not have
 */

struct nat_family
{
    const struct address_kind *kind;
    enum nft_set links;
};

static const struct nat_family NAT_FAMILIES[] = {{&ADDRESS_KINDS[0], NFT_SET_LINKS4},
                                                 {&ADDRESS_KINDS[1], NFT_SET_LINKS6}};

static void match_destination(struct nft_batch *batch, const struct address_kind *kind, enum nft_set set)
{
    nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, kind->protocol);
    load_address(batch, set, NFT_PAYLOAD_NETWORK_HEADER, kind->destination_offset, NFT_META_IIF);
    nft_match_in_set(batch, SETS[set].name);
}

/*
 * Changes the type of a packet that has arrived on a VIP's interface, if the host does not have the VIP. The
 * second lookup finds an address in a VRF.
 *
 *     pkttype FROM ip daddr . iif @links4 fib daddr type != local fib daddr . iif type != local
 *         pkttype set TO
 */
static void add_rules_for_misdirected_packets(struct nft_batch *batch, const char *chain, uint8_t from,
                                              uint8_t to)
{
    FOR_ALL(family, NAT_FAMILIES) {
        nft_add_rule(batch, chain);
        nft_match_meta(batch, NFT_META_PKTTYPE, NFT_CMP_EQ, from);
        match_destination(batch, family->kind, family->links);
        nft_match_local_address(batch, NFTA_FIB_F_DADDR, NFT_CMP_NEQ);
        nft_match_local_address(batch, NFTA_FIB_F_DADDR | NFTA_FIB_F_IIF, NFT_CMP_NEQ);
        nft_set_packet_type(batch, to);
    }
}

/*
 * Drops misdirected packets whose destination has been translated. A `ct` expression would switch connection
 * tracking on for the whole host. So such a packet is flagged before NAT, by a type that no packet has at
 * this hook, and loses the flag afterwards if it is still addressed to the VIP. The drop has its own, later
 * chain, because the flag may be from another of vipd's tables.
 */
static void add_rules_against_dnat(struct nft_batch *batch)
{
    add_rules_for_misdirected_packets(batch, "prerouting", PACKET_HOST, PACKET_OTHERHOST);

    nft_add_base_chain(batch, "untranslated", NF_INET_PRE_ROUTING, PRIORITY_LATE);
    add_rules_for_misdirected_packets(batch, "untranslated", PACKET_OTHERHOST, PACKET_HOST);

    nft_add_base_chain(batch, "translated", NF_INET_PRE_ROUTING, PRIORITY_LATE + 1);
    nft_add_rule(batch, "translated"); /* The drop has its own rule, because this one can fail. */
    nft_match_meta(batch, NFT_META_PKTTYPE, NFT_CMP_EQ, PACKET_OTHERHOST);
    load_timer_key(batch);
    nft_append_dynset_expression(batch, SETS[NFT_SET_DROPPED].name, NFT_DYNSET_OP_UPDATE,
                                 NFT_DROPPED_TIMEOUT_MS);
    nft_add_rule(batch, "translated");
    nft_match_meta(batch, NFT_META_PKTTYPE, NFT_CMP_EQ, PACKET_OTHERHOST);
    nft_append_verdict(batch, NF_DROP);
}

/*
 * The interface of a virtual MAC address outlives the VIP's address if the daemon hangs or dies.
 *
 *     iifname "vipd.*" ip daddr @vips4 jump gate
 */
static void add_rules_for_vmac_interfaces(struct nft_batch *batch)
{
    FOR_ALL(family, NAT_FAMILIES) {
        nft_add_rule(batch, "prerouting");
        nft_load_meta(batch, NFT_META_IIFNAME);
        nft_append_compare_expression(batch, NFT_CMP_EQ, MIRROR_VMAC_PREFIX, sizeof MIRROR_VMAC_PREFIX - 1);
        match_destination(batch, family->kind, family->kind->vips);
        nft_append_jump_verdict(batch, "gate");
    }
}

/*
 * A packet from a VIP that leaves by the VIP's interface, and has not arrived there, has got its source on
 * this host. The first rule passes bridged frames, which br_netfilter shows without an incoming interface.
 *
 *     iif 0 oifkind "bridge" accept
 *     ip saddr . oif @links4 ip saddr . iif != @links4 jump gate
 */
static void add_rules_against_snat(struct nft_batch *batch)
{
    static const char BRIDGE[IFNAMSIZ] = "bridge";

    nft_add_rule(batch, "postrouting");
    nft_match_meta(batch, NFT_META_IIF, NFT_CMP_EQ, 0);
    nft_load_meta(batch, NFT_META_OIFKIND);
    nft_append_compare_expression(batch, NFT_CMP_EQ, BRIDGE, sizeof BRIDGE);
    nft_append_verdict(batch, NF_ACCEPT);

    FOR_ALL(family, NAT_FAMILIES) {
        nft_add_rule(batch, "postrouting");
        nft_match_meta(batch, NFT_META_NFPROTO, NFT_CMP_EQ, family->kind->protocol);
        load_address(batch, family->links, NFT_PAYLOAD_NETWORK_HEADER, family->kind->source_offset,
                     NFT_META_OIF);
        nft_match_in_set(batch, SETS[family->links].name);
        load_address(batch, family->links, NFT_PAYLOAD_NETWORK_HEADER, family->kind->source_offset,
                     NFT_META_IIF);
        nft_match_not_in_set(batch, SETS[family->links].name);
        nft_append_jump_verdict(batch, "gate");
    }
}

/* ------------------------------------------------------------------ Creating a table */

/* Adds the chains of the inet table. The chains input and output fence the host's own sockets. The chains
 * prerouting and postrouting fence what NAT forwards with a VIP's address, such as the published ports of
 * containers. */
static void add_inet_chains(struct nft_batch *batch, uint32_t run, bool is_last)
{
    nft_add_base_chain(batch, "prerouting", NF_INET_PRE_ROUTING, get_early_chain_priority(is_last));
    add_rules_for_packets(batch, "prerouting", NFT_META_IIF, true);
    nft_ports_add_incoming_rules(batch, "prerouting");
    add_rules_for_vmac_interfaces(batch);
    add_rules_against_dnat(batch);

    nft_add_base_chain(batch, "input", NF_INET_LOCAL_IN, get_early_chain_priority(is_last));
    add_rules_for_packets(batch, "input", NFT_META_IIF, false);

    nft_add_base_chain(batch, "output", NF_INET_LOCAL_OUT, get_early_chain_priority(is_last));
    add_rules_for_commands(batch, "output", NFT_META_OIF, run, is_last);
    add_rules_for_advertisements(batch);
    add_rules_for_packets(batch, "output", NFT_META_OIF, false);

    nft_add_base_chain(batch, "postrouting", NF_INET_POST_ROUTING, PRIORITY_LATE);
    add_rules_for_packets(batch, "postrouting", NFT_META_OIF, true);
    nft_ports_add_outgoing_rules(batch, "postrouting");
    add_rules_against_snat(batch);
}

int nft_create_table(struct nl_sock *sock, uint8_t family, uint32_t run, enum nft_copy copy, uint32_t flags)
{
    const struct nft_table table = nft_make_table_name(family, run, copy);
    struct nft_batch *batch = nft_begin_transaction(&table);

    if (batch == NULL) {
        return -ENOMEM;
    }
    nft_add_table(batch, flags);
    for (enum nft_set set = 0; set < NFT_SETS_N; set++) {
        if (nft_family_has_set(family, set)) {
            nft_add_dynamic_set(batch, SETS[set].name, SETS[set].key_type, SETS[set].key_size,
                                SETS[set].capacity);
        }
    }
    add_lease_check_chain(batch);
    add_timeouts_chain(batch);
    add_commands_chain(batch, family, copy);
    if (family == NFPROTO_ARP) {
        add_arp_chains(batch, run, is_last_table(family, copy, flags));
    } else {
        add_inet_chains(batch, run, is_last_table(family, copy, flags));
    }
    return nft_commit_transaction(batch, sock);
}
