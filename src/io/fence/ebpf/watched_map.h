#ifndef VIPD_IO_FENCE_EBPF_WATCHED_MAP_H
#define VIPD_IO_FENCE_EBPF_WATCHED_MAP_H

/* The layout of the packet fence's maps `watched`, `learnt_ports` and `new_ports`, which watched.bpf.h
 * and watched.c share. */

#include <linux/types.h>

#include "io/fence/ebpf/map.h"
#include "placement/slot_hash.h"

/* The fence drops resets for this long after its alert. A client repeats its SYN after a second. */
#define FENCE_ALERT_HOLD_MS 800

/* A VIP has at most one alert in this time. */
#define FENCE_ALERT_INTERVAL_MS 1000

/* The value for a VIP, whose key is a struct fence_key. */
struct fence_watched
{
    __u64 tenure;      /* The ports that the programs have learnt under another value do not count. */
    __u64 alert_ns;    /* The programs store the CLOCK_BOOTTIME of their last alert. */
    __u64 is_released; /* The daemon has ended the hold of that alert. */
    __u64 has_alerts;  /* Otherwise the programs only count answers and refusals. */
};

#define FENCE_LEARNT_PORTS_MAX (2 * FENCE_VIPS_MAX)
#define FENCE_NEW_PORTS_MAX 4096

/* Hosts send with a hop limit of 64, 128 or 255, and no route is long enough to bring that into this range.
 * So it tells the probes of other nodes (io/net/port_probe.h) from clients. */
#define FENCE_IS_PROBE_HOP_LIMIT(hop_limit) ((hop_limit) > 160 && (hop_limit) <= 200)

struct fence_port_key
{
    struct fence_key vip;
    union
    {
        __u64 port; /* The programs write whole words. */
        struct
        {
            __u32 protocol;
            __u32 number; /* a __be16 */
        };
    };
};

/* Returns the key of a port in both maps. A key of one word halves the cost of a lookup. That of an IPv6
 * address is a hash, which another port has with a probability of 2^-64. `number` is a __be16. */
static inline __attribute__((always_inline)) __u64 fence_digest_port(const struct fence_key *vip,
                                                                     __u32 protocol, __u32 number)
{
    const __u64 port = (__u64)protocol << 16 | number;

    if (vip->family == 6) {
        return slot_mix_bits(slot_mix_bits(vip->addr[1]) + vip->addr[0]) + port;
    }
    return (vip->addr[0] << 32 | vip->addr[0] >> 32 << 32) | port; /* Either half may have the address. */
}

/* The counts of a port. An attempt is a SYN or an incoming UDP datagram, and an answer is a SYN-ACK or an
 * outgoing one. A flow is a digest of a client's address and port. */
struct fence_port_counts
{
    __u64 is_outgoing; /* The port's first packet was a datagram from this host. */
    __u64 flows[2];    /* the latest ones */
    __u64 n_clients;   /* the flows that differed from those two, and that another host has begun */
    __u64 probe_flow;  /* that of the last probe, whose packets are not counted */

    /* The remaining members restart with each tenure. */
    __u64 tenure;
    __u64 alert_ns;     /* the VIP's alert during which the port has refused a client, or 0 */
    __u64 n_unanswered; /* the attempts since the last answer */
    __u64 n_replies;    /* the answers on any interface */

    /* Only the totals are exact. */
    __u64 total_attempts;
    __u64 total_answers;
    __u64 total_refusals;
};

/* The value for a port. */
struct fence_port_entry
{
    struct fence_port_counts counts;

    /* A copy of the VIP's interfaces. The upper half of each word is the FENCE_LEASE_WATCH_CHANGES at which
     * the programs have copied it, and have found the VIP watched under the tenure of `counts`. */
    __u64 links[FENCE_LINKS_PER_VIP];

    struct fence_port_key key; /* The programs write it just after they have added the entry. */
};

#endif
