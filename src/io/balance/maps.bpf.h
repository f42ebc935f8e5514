/* Part of balance.bpf.c: the tables, and what a program works with. */

#define PACKET_HOST 0 /* <linux/if_packet.h> */
#define FAMILY_INET 2
#define FAMILY_INET6 10
#define PORT_TRIES 8
#define GREEDY_TRIES 4 /* after those: a client above its share gives up its port */
#define PORT_REST_S 60
#define PORT_TURN_S 8 /* a client sends its SYN several times meanwhile */
#define PORT_FIRST 1024

#define TCP_FIN 1
#define TCP_SYN 2
#define TCP_RST 4
#define TCP_ACK 16

/* In tc_index, as the fence's: sent on from here, so there is nothing to do when it leaves, or only its MAC addresses are noted */
#define SENT_MARK 0x7680
#define NEW_HOP_MARK 0x76a0
/* ... and on its way in: this host's own process sent it, and it comes from `lo` */
#define OWN_MARK 0x76c0
#define LOOPBACK 1 /* the interface `lo` of every network namespace */

#define EARLY_NS 1000000000 /* what came before its datagram's first fragment waits for so long */
#define EARLY_CLIENTS 16
#define EARLY_OFFSETS 67 /* a prime number, so that fragments of usual sizes have a place each */
#define EARLY_WORDS 188  /* 1504 bytes */

#define NOT_TAKEN (-2) /* beside the actions of tc, which begin with -1: somebody else has to decide */

#define CHECKSUM_IPV6 (1ull << 7) /* BPF_F_IPV6: kernels that do not know it are asked without */

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PLACES_MAX);
    __type(key, struct fence_key);
    __type(value, struct place);
} places SEC(".maps");

/* Those that have just left: until when what still comes for them is passed on, CLOCK_BOOTTIME in ns; or that have just come: until when connections
 * of clients behind this host may not be known yet. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PLACES_MAX);
    __type(key, struct fence_key);
    __type(value, __u64);
} moving SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PORTS_MAX);
    __type(key, struct service_key);
    __type(value, struct service_value);
} services SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, BALANCE_TABLES_MAX * BALANCE_WORDS);
    __type(key, __u32);
    __type(value, __u64);
} slots SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, BALANCE_TABLES_MAX * BALANCE_POOL_MAX);
    __type(key, __u32);
    __type(value, __u64);
} pools SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX * BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, struct backend_value);
} backends SEC(".maps");

/* Where backends answer from; value unused. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PORTS_MAX);
    __type(key, struct service_key);
    __type(value, __u32);
} sources SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_ALLOW_MAX);
    __type(key, struct allow_key);
    __type(value, __u32);
} allowed SEC(".maps");

/* Value: the interface. */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_NEAR_MAX);
    __type(key, struct near_key);
    __type(value, __u32);
} near SEC(".maps");

/* Clients with more than their share of a backend's ports, or of this table's room for flows (backend 0); value unused. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_GREEDY_MAX);
    __type(key, struct share_key);
    __type(value, __u32);
} greedy SEC(".maps");

/* The MTU of interfaces. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_LINKS_MAX);
    __type(key, __u32);
    __type(value, __u32);
} mtus SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_FORWARDERS_MAX);
    __type(key, __u64);
    __type(value, __u32);
} forwarders SEC(".maps");

/* Own addresses of the cluster's nodes. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_NODE_ADDRS_MAX);
    __type(key, struct fence_key);
    __type(value, __u32);
} node_addrs SEC(".maps");

/* Both ports of the first fragment. */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_FRAGMENTS_MAX);
    __type(key, struct fragment_key);
    __type(value, __u32);
} fragments SEC(".maps");

/* A later fragment that came before the first one, without its frame's header. */
struct early
{
    struct bpf_spin_lock lock;
    __u16 offset; /* of its data in the datagram */
    __u16 size;
    struct fragment_key datagram;
    __u64 until_ns; /* CLOCK_BOOTTIME */
    __u64 packet[EARLY_WORDS];
};

/* By the client, who can only overwrite what it shares with a few others, and by the offset. */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, EARLY_CLIENTS * EARLY_OFFSETS);
    __type(key, __u32);
    __type(value, struct early);
} early SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_FLOWS_MAX);
    __type(key, struct tuple);
    __type(value, struct flow_value);
} flows SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_FLOWS_MAX);
    __type(key, struct tuple);
    __type(value, struct origin);
} replies SEC(".maps");

/* The daemon looks from time to time; what it is too late for is lost, and copied with all the others. */
struct
{
    __uint(type, BPF_MAP_TYPE_RINGBUF);
    __uint(max_entries, BALANCE_NEWS_SIZE);
} news SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, COUNTS_N);
    __type(key, __u32);
    __type(value, __u64);
} counters SEC(".maps");

/* New flows of each backend, by its number. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX * BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, __u64);
} totals SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX * BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, struct traffic);
} traffic SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, 1);
    __type(key, __u32);
    __type(value, struct balance_settings);
} settings SEC(".maps");

/* What became of a packet like this one a moment ago, with the MAC addresses that the kernel found, so that flow, backend, route and neighbour
 * need not be searched for each. For a short time only: another host may have the next address by then. Each processor has its own. */
struct path
{
    struct tuple packet;
    struct tuple next;
    __u64 backend;  /* its number; 0: an answer */
    __u64 until_ns; /* CLOCK_BOOTTIME */
    __u32 now_s;   /* flows are looked at once a second */
    __u32 changes; /* balance_settings, when it was searched */
    __u32 from, to; /* interfaces; to 0: this host */
    __u8 macs[2 * ETH_ALEN]; /* as they begin a frame */
    __u32 reserved;
    __u64 vips_changes; /* of the fence's set of VIPs, likewise */
};
#define PATHS_N 1024
#define PATH_NS 50000000

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, PATHS_N);
    __type(key, __u32);
    __type(value, struct path);
} paths SEC(".maps");

/* Where packets from one address to another one went a moment ago. Likewise. */
struct hop
{
    __u64 source[2];
    __u64 target[2];
    __u64 until_ns;
    __u32 to; /* interface */
    __u32 changes;
    __u16 protocol;
    __u16 family;
    __u8 macs[2 * ETH_ALEN];
};
#define HOPS_N 1024
#define TOO_BIG_NS 1000000 /* between two answers to packets that are too big */
#define HOP_SENT_NS 1000000 /* what leaves later has waited for its neighbour */

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, HOPS_N);
    __type(key, __u32);
    __type(value, struct hop);
} hops SEC(".maps");

/* RFC 9293, 3.1, as far as it is read; a UDP header begins with the ports, too. */
struct tcp_head
{
    __u16 source, target;
    __u32 sequence, acknowledged;
    __u8 offset, flags;
    __u16 window;
};
#define TCP_HEAD_SIZE 14 /* to the flags */
#define TCP_OPTIONS_OFFSET 20

struct work
{
    struct tuple packet; /* as it came */
    struct tuple next;   /* as it goes on */
    struct tuple reply;
    struct flow_value flow;
    struct origin origin;
    struct flow_news news;
    struct too_big too_big;
    struct
    {
        __u32 lock; /* as struct early, which may be in tables only that all processors share */
        __u16 offset, size;
        struct fragment_key datagram;
        __u64 until_ns;
        __u64 packet[EARLY_WORDS];
    } early;
    struct share_key share;
    __u64 told_ns; /* of the last one */
    struct traffic traffic;
    struct fence_key vip;
    struct fence_key client;
    struct service_key service;
    struct tuple inner;      /* of the packet that an ICMP error is about, turned round: as its answers would be */
    struct tuple inner_next; /* ... and as its sender knows it */
    struct allow_key allow;
    struct near_key near_client;
    struct fragment_key fragment;
    __u64 now_ns;
    __u8 unused[2]; /* so that the IP header is aligned */
    __u8 frame[ETH_HLEN];
    union
    {
        struct iphdr ip4;
        __u8 ip6[40];    /* RFC 8200, 3 */
        __u32 words[14]; /* either, and what comes behind it, if has_more */
    };
    __u8 unused_too[2];
    __u8 sent[ETH_HLEN]; /* likewise, as the kernel sends it */
    __u32 sent_ip[10];
    __u8 fragment_header[8]; /* ... 4.5 */
    struct iphdr inner_ip4;
    __u8 inner_ip6[40];
    __u32 inner_transport;
    __u8 mac[8];
    __u16 ports[2];
    struct tcp_head head;
    __u32 options[3];
    __u32 near[5]; /* struct bpf_redir_neigh */
    struct bpf_sock_tuple socket;
    __u64 forwarder;
    __u64 pass_to[2];
    __u32 transport; /* offset of its header */
    __u32 offset;    /* of a fragment's data in the datagram */
    __u32 from;      /* the interface by which its sender is reached */
    __u32 now_s;
    __u64 hop_until_ns;
    __u32 hop_at; /* in the table, of what was sent last */
    __u32 path_at;
    struct fence_key place_of; /* what was looked up last, as good as the table as long as balance_settings.changes stays */
    struct place place;
    struct service_key service_of;
    struct service_value service_value;
    __u32 place_changes, service_changes;
    struct fence_key no_place_of; /* likewise: no VIP, as this host's own address */
    __u32 no_place_changes;
    struct fence_key here_of; /* likewise, of the fence's set, as long as vips_changes stays */
    __u64 here_changes;
    bool here;
    __u32 changes;
    __u64 vips_changes;
    __u32 both_ports;
    __u8 tcp_flags;
    bool is_transit;      /* it comes by another interface than the VIP's: from a container on this host, or another link */
    bool comes_anew;    /* a known flow's client, by another interface than before, or after a pause */
    bool has_transport; /* it is in this packet: not in a later fragment */
    bool has_ports;
    bool has_more; /* `words` goes on behind the IP header */
    bool is_fragment; /* of TCP or UDP */
    bool is_first; /* ... of several */
    bool is_large; /* some interface cannot take it */
};

/* After a check of a pointer for NULL. The compiler would join it with the condition that follows, and ask for NULL twice; without CAP_PERFMON
 * the verifier of 6.1 then follows a path on which the answers differ. */
#define CHECKED() __asm__ volatile("" ::: "memory")

/* A program is not interrupted by another one on its processor. */
struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, 1);
    __type(key, __u32);
    __type(value, struct work);
} memory SEC(".maps");

static __always_inline void count(__u32 what)
{
    __u64 *n = bpf_map_lookup_elem(&counters, &what);
    if (n) {
        *n += 1;
    }
}

static __always_inline int drop(__u32 why)
{
    count(why);
    return TC_ACT_SHOT;
}

/* Of work->vip. */
static __always_inline struct place *find_place(struct work *work)
{
    if (work->place_changes == work->changes && work->place_of.addr[0] == work->vip.addr[0] && work->place_of.addr[1] == work->vip.addr[1] &&
        work->place_of.family == work->vip.family) {
        return &work->place;
    }
    if (work->no_place_changes == work->changes && work->no_place_of.addr[0] == work->vip.addr[0] &&
        work->no_place_of.addr[1] == work->vip.addr[1] && work->no_place_of.family == work->vip.family) {
        return NULL;
    }
    struct place *found = bpf_map_lookup_elem(&places, &work->vip);
    if (!found) {
        work->no_place_of = work->vip;
        work->no_place_changes = work->changes;
        return NULL;
    }
    work->place = *found;
    work->place_of = work->vip;
    work->place_changes = work->changes;
    return &work->place;
}

/* Whether the fence's set says that work->vip is on this host. */
static __always_inline bool is_here(struct work *work)
{
    if (work->here_changes != work->vips_changes || work->here_of.family != work->vip.family || work->here_of.addr[0] != work->vip.addr[0] ||
        work->here_of.addr[1] != work->vip.addr[1]) {
        __u8 *here = bpf_map_lookup_elem(&vips, &work->vip);
        work->here = here && *here;
        work->here_of = work->vip;
        work->here_changes = work->vips_changes;
    }
    return work->here;
}

/* As the fence does it: the lease is read before the clock, never after it. */
static __always_inline bool leased(struct work *work)
{
    __u32 zero = 0;
    volatile __u64 *end = bpf_map_lookup_elem(&lease, &zero);
    if (!end) {
        return false;
    }
    __u64 until = *end;
    __u64 now = bpf_ktime_get_boot_ns();
    work->now_ns = now;
    work->now_s = (__u32)(now / 1000000000);
    return now < until;
}

/* The fence before this program has left all to the tc filters, among which an older version's program of services may be. */
static __always_inline bool has_yielded(void)
{
    __u32 yielded = FENCE_LEASE_YIELDED;
    volatile __u64 *told = bpf_map_lookup_elem(&lease, &yielded);
    return told && *told;
}
