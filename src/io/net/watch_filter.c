/* Writes the filters in classic BPF, which needs no capability. See watch_filter.h. */

#include "io/net/watch_filter.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>

#include "base/big_endian.h"
#include "base/probe_mark.h"
#include "io/net/sockaddr.h"

/* These are offsets in a frame. Of an IPv6 address, the filter reads the last 32 bits. */
constexpr uint32_t ARP_OPERATION = 20;
constexpr uint32_t ARP_SENDER = 28;
constexpr uint32_t ARP_TARGET = 38;
constexpr uint32_t ARP_PADDING = 42;
constexpr uint32_t IPV6_FLOW_LABEL = 14;
constexpr uint32_t ND_SENDER = 34;
constexpr uint32_t ND_TYPE = 54;
constexpr uint32_t ND_TARGET = 74;

constexpr uint32_t PASS = UINT32_MAX;
constexpr uint32_t DROP = 0;
constexpr unsigned STEPS_PER_RANGE = 3;

struct program
{
    unsigned n;
    struct sock_filter steps[64 + 2 * WATCH_RANGES_MAX * STEPS_PER_RANGE];
};

/* ---------------------------------------------------------------- Addresses */

static uint32_t get_last_word(const struct addr *addr)
{
    return (uint32_t)big_endian_get(addr->bytes + (addr->family == 6 ? 12 : 0), sizeof(uint32_t));
}

static int compare_words(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a;
    uint32_t y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

/* Words that are at most `gap` apart share a range. Returns false if the ranges are too many. */
static bool merge_words(const uint32_t *words, size_t n, uint32_t gap, struct watch_ranges *ret)
{
    *ret = (struct watch_ranges){};
    FOR_FIRST(word, words, n) {
        if (ret->n > 0 && *word - ret->list[ret->n - 1].last <= gap) {
            ret->list[ret->n - 1].last = *word;
        } else if (ret->n == WATCH_RANGES_MAX) {
            return false;
        } else {
            ret->list[ret->n++] = (struct watch_range){.first = *word, .last = *word};
        }
    }
    return true;
}

struct watch_filter watch_filter_match_all(void)
{
    const struct watch_ranges all = {.n = 1, .list[0].last = UINT32_MAX};

    return (struct watch_filter){.ipv4 = all, .ipv6 = all};
}

int watch_filter_match(const struct addr *addrs, size_t n, const struct addr *gateway,
                       struct watch_filter *ret)
{
    AUTO_FREE uint32_t *words = HEAP_NEW(uint32_t, n);

    if (words == nullptr) {
        return -ENOMEM;
    }
    for (int family = 4; family <= 6; family += 2) {
        size_t n_words = 0;
        uint32_t gap = 1;

        FOR_FIRST(addr, addrs, n) {
            if (addr->family == family) {
                words[n_words++] = get_last_word(addr);
            }
        }
        qsort(words, n_words, sizeof *words, compare_words);
        while (!merge_words(words, n_words, gap, family == 4 ? &ret->ipv4 : &ret->ipv6)) {
            gap *= 2;
        }
    }
    ret->gateway = get_last_word(gateway);
    return 0;
}

unsigned watch_filter_get_group(const struct addr *sender, const struct addr *target)
{
    return (get_last_word(sender) + get_last_word(target)) % WATCH_GROUPS_N;
}

/* ---------------------------------------------------------------- The program */

static void add_step(struct program *program, uint16_t code, uint32_t value)
{
    program->steps[program->n++] = (struct sock_filter){.code = code, .k = value};
}

/* Adds a test that skips so many steps if it holds, and if it does not. */
static void add_test(struct program *program, uint16_t test, uint32_t value, uint8_t n_if, uint8_t n_else)
{
    program->steps[program->n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | test, value, n_if, n_else);
}

static void load(struct program *program, uint16_t size, uint32_t offset)
{
    add_step(program, BPF_LD | BPF_ABS | size, offset);
}

static void return_if(struct program *program, uint32_t value, uint32_t verdict)
{
    add_test(program, BPF_JEQ, value, 0, 1);
    add_step(program, BPF_RET, verdict);
}

static void return_unless(struct program *program, uint32_t value, uint32_t verdict)
{
    add_test(program, BPF_JEQ, value, 1, 0);
    add_step(program, BPF_RET, verdict);
}

static void pass_watched(struct program *program, uint32_t offset, const struct watch_ranges *ranges)
{
    load(program, BPF_W, offset);
    FOR_FIRST(range, ranges->list, ranges->n) {
        add_test(program, BPF_JGE, range->first, 0, 2);
        add_test(program, BPF_JGT, range->last, 1, 0);
        add_step(program, BPF_RET, PASS);
    }
}

/* A frame passes if its sender or its target is watched, unless its group is muted. One without a sender is a
 * probe, and belongs to no group. */
static void filter_by_addresses(struct program *program, uint32_t sender, uint32_t target,
                                const struct watch_ranges *ranges, uint32_t muted_groups)
{
    pass_watched(program, sender, ranges);
    add_test(program, BPF_JEQ, 0, 9, 0);
    add_step(program, BPF_MISC | BPF_TAX, 0);
    load(program, BPF_W, target);
    add_step(program, BPF_ALU | BPF_ADD | BPF_X, 0);
    add_step(program, BPF_ALU | BPF_AND, WATCH_GROUPS_N - 1);
    add_step(program, BPF_MISC | BPF_TAX, 0);
    add_step(program, BPF_LD | BPF_IMM, muted_groups);
    add_step(program, BPF_ALU | BPF_RSH | BPF_X, 0);
    add_test(program, BPF_JSET, 1, 0, 1);
    add_step(program, BPF_RET, DROP);
    pass_watched(program, target, ranges);
}

/* The accumulator has the type of the frame's destination. */
static void filter_arp(struct program *program, const struct watch_filter *filter, uint32_t muted_groups)
{
    add_test(program, BPF_JEQ, PACKET_HOST, 0, 3);
    load(program, BPF_H, ARP_OPERATION);
    return_if(program, ARPOP_REPLY, PASS);
    add_step(program, BPF_LD | BPF_LEN, 0);
    add_test(program, BPF_JGE, ARP_PADDING + sizeof(uint32_t), 0, 5);
    load(program, BPF_W, ARP_PADDING);
    return_if(program, PROBE_MARK_PADDING, PASS);
    return_if(program, PROBE_MARK_PADDING_OF_LAST_RESORT, PASS);
    filter_by_addresses(program, ARP_SENDER, ARP_TARGET, &filter->ipv4, muted_groups);
}

static void filter_ipv6(struct program *program, const struct watch_filter *filter, uint32_t muted_groups)
{
    load(program, BPF_B, WATCH_IPV6_PROTOCOL_OFFSET);
    return_if(program, WATCH_PROTOCOL_VRRP, PASS);
    return_unless(program, IPPROTO_ICMPV6, DROP);
    load(program, BPF_B, ND_TYPE);
    return_if(program, ND_NEIGHBOR_ADVERT, PASS);
    return_unless(program, ND_NEIGHBOR_SOLICIT, DROP);
    load(program, BPF_W, IPV6_FLOW_LABEL);
    add_step(program, BPF_ALU | BPF_AND, PROBE_MARK_LABEL_MASK);
    return_if(program, PROBE_MARK_LABEL, PASS);
    return_if(program, PROBE_MARK_LABEL_OF_LAST_RESORT, PASS);
    load(program, BPF_W, ND_TARGET);
    return_if(program, filter->gateway, PASS);
    filter_by_addresses(program, ND_SENDER, ND_TARGET, &filter->ipv6, muted_groups);
}

int watch_filter_attach(const struct watch_filter *filter, int fd, uint16_t protocol, uint32_t muted_groups)
{
    struct program program = {};

    /* The frames of a VLAN that has no interface here count as another host's. */
    load(&program, BPF_W, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE));
    return_if(&program, PACKET_OTHERHOST, DROP);
    if (protocol == ETH_P_ARP) {
        filter_arp(&program, filter, muted_groups);
    } else if (protocol == ETH_P_IPV6) {
        filter_ipv6(&program, filter, muted_groups);
    } else {
        load(&program, BPF_B, WATCH_IPV4_PROTOCOL_OFFSET);
        return_if(&program, WATCH_PROTOCOL_VRRP, PASS);
    }
    add_step(&program, BPF_RET, DROP);

    int err = socket_filter(fd, program.steps, program.n);
    /* The kernel may lack the room for the old filter beside the new one. */
    if (err < 0 && socket_set(fd, SOL_SOCKET, SO_DETACH_FILTER, 0) == 0) {
        return socket_filter(fd, program.steps, program.n);
    }
    return err;
}
