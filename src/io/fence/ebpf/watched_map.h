#ifndef VIPD_IO_FENCE_EBPF_WATCHED_MAP_H
#define VIPD_IO_FENCE_EBPF_WATCHED_MAP_H

/* The layout of the packet fence's maps `watched`, `served_ports` and `known_clients`, which watched.bpf.h
 * and watched.c share. */

#include <linux/types.h>

#include "io/fence/ebpf/map.h"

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

#define FENCE_PORTS_MAX 4096

/* A port has served when it has answered this many clients, and it is refusing when it has then refused this
 * many. Until then, a longer pause than FENCE_REFUSAL_PAUSE_MS restarts the count of refusals. */
#define FENCE_CLIENTS_MIN 3
#define FENCE_REFUSAL_PAUSE_MS 10000

/* A port that has answered nobody for this long no longer counts as one that has served. */
#define FENCE_PORT_MEMORY_MS (3600 * 1000)

/* The map `known_clients` has the tags of recently answered clients. A tag is a hash of the client's address,
 * the VIP and its port, and is never 0. A later tag replaces an earlier one at the same index. */
#define FENCE_KNOWN_CLIENTS_N 128
#define FENCE_KNOWN_CLIENT_INDEX(tag) (((tag) >> 1) % FENCE_KNOWN_CLIENTS_N)

/* What has happened at the served ports since the daemon last asked. */
enum fence_port_news
{
    FENCE_NEWS_NONE,
    FENCE_NEWS_COUNTS,
    FENCE_NEWS_URGENT, /* A port has begun to serve, or a refusing port has refused another client. */
};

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

/* The value for a port from which a VIP has sent an answer. The times are those of CLOCK_BOOTTIME. */
struct fence_port_counts
{
    __u64 tenure;         /* that of the last answer */
    __u64 alert_ns;       /* the VIP's alert during which the port has refused a client, or 0 */
    __u64 n_clients;      /* at most FENCE_CLIENTS_MIN */
    __u64 client_port;    /* that of the last client in `n_clients` */
    __u64 answered_ns;    /* on this host, or on the one from which the port was inherited */
    __u64 n_refusals;     /* since the last answer */
    __u64 refusal_tenure; /* A refusal under another tenure restarts the count. */
    __u64 first_refused_ns;
    __u64 last_refused_ns;

    /* These totals restart with each tenure. An attempt is a SYN or a UDP datagram. */
    __u64 totals_tenure;
    __u64 total_attempts;
    __u64 total_known_attempts; /* those of known clients */
    __u64 total_answers;
    __u64 total_refusals;
};

#endif
