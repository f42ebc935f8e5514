/* Part of balance.bpf.c: the BPF maps, the per-CPU scratch memory, and cached lookups of a VIP's state. */

#define PACKET_HOST 0 /* from <linux/if_packet.h> */
#define FAMILY_INET 2
#define FAMILY_INET6 10
#define PORT_TRIES 8         /* attempts to find a free source port for a new flow */
#define PORT_STEAL_TRIES 4   /* further attempts, which may take the port of a client above its fair share */
#define PORT_QUARANTINE_S 60 /* A backend may keep a closed connection in TIME_WAIT for this long. */

/*
 * The later attempts to find a source port try a different set of ports after this time. A client repeats
 * its SYN meanwhile, and so gets another chance.
 */
#define PORT_ROTATION_S 8
#define PORT_FIRST 1024
/* As in netfilter, a reserved source port is replaced with one from here to 1023. */
#define RESERVED_PORT_FIRST 600

#define TCP_FIN 1
#define TCP_SYN 2
#define TCP_RST 4
#define TCP_PSH 8
#define TCP_ACK 16

/* The programs mark packets in skb->tc_index, as the packet fence does. */
#define FORWARDED_MARK 0x7680 /* The packet was forwarded here, so the egress program skips it. */

/* The packet was forwarded here, and the egress program caches its MAC addresses. */
#define NEW_HOP_MARK 0x76a0

#define LOOPBACK_IFINDEX 1 /* the index of `lo` in every network namespace */

/* A fragment that arrives before its datagram's first one is kept for this long. */
#define EARLY_TIMEOUT_NS 1000000000

/* hash buckets of clients in the map `early` */
#define EARLY_CLIENTS 16
#define EARLY_OFFSETS 67 /* entries per bucket; a prime, so that usual fragment offsets do not collide */
#define EARLY_WORDS 188  /* maximum size of a kept fragment: 1504 bytes */

/* A handler returns this instead of a tc action, which is -1 or more, if the next handler must decide. */
#define NOT_HANDLED (-2)

/*
 * This is BPF_F_IPV6, a flag of the checksum helper. If the kernel rejects the flag, the helper is called
 * again without it.
 */
#define CHECKSUM_IPV6 (1ull << 7)

/* The VIPs that have services. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PLACES_MAX);
    __type(key, struct fence_key);
    __type(value, struct place);
} places SEC(".maps");

/*
 * The VIPs that are moving, each with a deadline (CLOCK_BOOTTIME in ns). For a VIP that has left this node,
 * packets are passed to the new owner until the deadline. For a VIP that has arrived, the daemon has until
 * the deadline to adopt the connections of clients behind this host (transit.c).
 */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PLACES_MAX);
    __type(key, struct fence_key);
    __type(value, __u64);
} moving SEC(".maps");

/* The service at each VIP, port and protocol. */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PORT_BLOCKS_MAX);
    __type(key, struct service_key);
    __type(value, struct service_value);
} services SEC(".maps");

/*
 * The slot tables, which select the backend of a new flow. A hash of the client selects a slot. Each slot is
 * one byte, and holds a backend's position in the table's pool (its array of backends).
 */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_SLOT_WORDS);
    __type(key, __u32);
    __type(value, __u64);
} slots SEC(".maps");

/* The id of the backend at each position of each slot table's pool. */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_POOL_MAX);
    __type(key, __u32);
    __type(value, __u64);
} pools SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, struct backend_value);
} backends SEC(".maps");

/* The addresses and ports from which backends reply. The value has the bits of enum source_flag. */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_PORT_BLOCKS_MAX);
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

/* This host's addresses and subnets. The value is the interface that leads there. */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_NEAR_MAX);
    __type(key, struct near_key);
    __type(value, __u32);
} near SEC(".maps");

/* A copy of the host's routes (reply_routes.c). */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_ROUTE_ENTRIES_MAX);
    __type(key, struct route_key);
    __type(value, struct route_value);
} routes SEC(".maps");

/* The clients that a BACKEND_DNAT behind a router reaches without passing this host (neighbours.c). The value
 * is the time at which the daemon deletes the entry (CLOCK_BOOTTIME). */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_NEIGHBOURS_MAX);
    __type(key, struct share_key);
    __type(value, __u32);
} neighbours SEC(".maps");

/* The set of clients with more than their fair share of a backend's ports or, with backend 0, of the flow
 * map. The value is unused. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_GREEDY_MAX);
    __type(key, struct share_key);
    __type(value, __u32);
} greedy SEC(".maps");

/* The MTU of each interface, by its index. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_LINKS_MAX);
    __type(key, __u32);
    __type(value, __u32);
} mtus SEC(".maps");

/* The set of interfaces that lead to a network of other nodes too, unlike a bridge for containers. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_LINKS_MAX);
    __type(key, __u32);
    __type(value, __u32);
} shared_links SEC(".maps");

/* The set of MAC addresses of the cluster's nodes. See FORWARDER(). */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_FORWARDERS_MAX);
    __type(key, __u64);
    __type(value, __u32);
} forwarders SEC(".maps");

/* The set of the nodes' own addresses. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_NODE_ADDRS_MAX);
    __type(key, struct fence_key);
    __type(value, __u32);
} node_addrs SEC(".maps");

/* The two ports of each fragmented datagram, taken from its first fragment. */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_FRAGMENTS_MAX);
    __type(key, struct fragment_key);
    __type(value, __u32);
} fragments SEC(".maps");

/* An IP fragment, without its Ethernet header, that arrived before the first fragment of its datagram. */
struct early
{
    struct bpf_spin_lock lock;
    __u16 offset; /* offset of the fragment's data in the datagram */
    __u16 size;
    struct fragment_key datagram;
    __u64 until_ns; /* CLOCK_BOOTTIME */
    __u64 packet[EARLY_WORDS];
};

/*
 * The fragments that wait for the first fragment of their datagram, indexed by a hash of the client and by
 * the offset. So one client can overwrite only the fragments of the few clients in its bucket.
 */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, EARLY_CLIENTS *EARLY_OFFSETS);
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

struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_STICKY_MAX);
    __type(key, struct tuple);
    __type(value, struct sticky_flows);
} sticky SEC(".maps");

/* The connections that leave this host from a service's port (outgoing.bpf.h). The key is the tuple of their
 * replies, and the value the time of their last packet (CLOCK_BOOTTIME). */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, BALANCE_OUTGOING_MAX);
    __type(key, struct tuple);
    __type(value, __u32);
} outgoing SEC(".maps");

/* Events for the daemon, which polls this ring buffer. If it overflows, the lost flows reach other nodes with
 * the next full synchronisation. */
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

/*
 * The number of flows ever started to each backend, by the backend's id.
 *
 * The values are incremented atomically, so they must be aligned to 8 bytes. Since Linux 6.1, an element that
 * is allocated on demand follows a pointer, which misaligns it on a 32-bit host. On ARM the increment then
 * panics the kernel. Preallocated elements are aligned, and cost 1 MB.
 */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
#if HOST_POINTER_SIZE == 8
    __uint(map_flags, BPF_F_NO_PREALLOC);
#endif
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, __u64);
} totals SEC(".maps");

/* The key is the backend's id. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_POOL_MAX);
    __type(key, __u64);
    __type(value, struct handshake);
} handshakes SEC(".maps");

/* For each slot table, the id of the BACKEND_ON_TRIAL that gets the next connection, or 0. */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(max_entries, BALANCE_TABLES_MAX);
    __type(key, __u32);
    __type(value, __u64);
} trials SEC(".maps");

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, BALANCE_TABLES_MAX *BALANCE_POOL_MAX);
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

/* An entry of the per-CPU fast path: how a recent packet with the same tuple was forwarded, including the MAC
 * addresses. It saves the lookups of flow, backend, route and neighbour. It expires quickly, because the next
 * hop's address may move to another host. */
struct path
{
    struct tuple packet;
    struct tuple next;
    __u64 backend;  /* the backend's id; 0 for a reply */
    __u64 until_ns; /* CLOCK_BOOTTIME */
    __u32 now_s;    /* The entry is valid only in this second, so that its flow is updated once a second. */
    __u32 changes;  /* balance_settings.changes when the entry was made */
    __u32 from, to; /* incoming and outgoing interface; `to` is 0 for a backend on this host */
    __u8 macs[2 * ETH_ALEN]; /* destination and source MAC address, as in the Ethernet header */
    __u32 reserved;
    __u64 vips_changes; /* FENCE_LEASE_CHANGES when the entry was made */
};
#define PATHS_N 1024
#define PATH_LIFETIME_NS 50000000

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, PATHS_N);
    __type(key, __u32);
    __type(value, struct path);
} paths SEC(".maps");

/* An entry of the per-CPU next-hop cache: the MAC addresses with which the kernel has recently sent packets
 * from `source` to `target`. It expires as quickly as a struct path. */
struct hop
{
    __u64 source[2];
    __u64 target[2];
    __u64 until_ns;
    __u32 asked; /* the interface for which the entry was looked up */
    __u32 to;    /* outgoing interface; for a reply it may differ from `asked` */
    __u32 changes;
    __u16 protocol;
    __u16 family;
    __u8 macs[2 * ETH_ALEN];
};
#define HOPS_N 1024
#define TOO_BIG_INTERVAL_NS 1000000 /* minimum time between two reports of packets that are too big */

/*
 * A forwarded packet that reaches the egress later than this was queued for neighbour resolution, and is not
 * used to fill the next-hop cache.
 */
#define HOP_LEARN_WINDOW_NS 1000000

struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, HOPS_N);
    __type(key, __u32);
    __type(value, struct hop);
} hops SEC(".maps");

/* The start of a TCP header (RFC 9293, 3.1). A UDP header begins with the same two ports. */
struct tcp_head
{
    __u16 source, target;
    __u32 sequence, acknowledged;
    __u8 offset, flags;
    __u16 window;
};
#define TCP_HEAD_SIZE 14 /* bytes up to and including the flags */
#define TCP_CHECKSUM_OFFSET 16
#define TCP_OPTIONS_OFFSET 20

/* Per-CPU scratch memory for the packet that is being processed. The fields at the end cache lookups from one
 * packet to the next. */
struct work
{
    struct tuple packet; /* the packet's tuple as received */
    struct tuple next;   /* the packet's tuple after rewriting */
    struct tuple reply;
    struct flow_value flow;
    struct origin origin;
    struct flow_news news;
    struct too_big too_big;
    struct
    {
        /* This is a struct early without its spin lock, which a per-CPU map must not contain. */
        __u32 lock;
        __u16 offset, size;
        struct fragment_key datagram;
        __u64 until_ns;
        __u64 packet[EARLY_WORDS];
    } early;
    struct share_key share;
    struct tuple sticky_key;
    struct sticky_flows sticky_flows; /* Only the first position is ever written. */
    __u64 sticky_backend;             /* the result of find_sticky_backend(), or 0 */
    __u64 began_in_drain;             /* whether the flow that this function has just read began in a drain */
    struct
    {
        __u16 unused, mtu;
        __u32 ifindex;
        __u16 ethertype;
    } oversized; /* From `mtu` on, this is the end of an Ethernet header; see OVERSIZED_ETHERTYPE. */
    __u64 too_big_reported_ns; /* time of the last report of a packet that was too big */
    struct traffic traffic;
    struct fence_key vip;
    struct fence_key client;
    struct service_key service;
    struct tuple inner;      /* reversed tuple of the packet that an ICMP error quotes */
    struct tuple inner_next; /* `inner` after rewriting */
    struct allow_key allow;
    struct near_key near_client;
    struct route_key route;
    struct fragment_key fragment;
    __u64 now_ns;
    __u8 unused[2]; /* aligns the IP header */
    __u8 frame[ETH_HLEN];
    union
    {
        struct iphdr ip4;
        __u8 ip6[40];    /* the IPv6 header (RFC 8200, 3) */
        __u32 words[14]; /* either IP header, and the bytes after it if `has_more` is set */
    };
    __u8 unused_too[2];
    __u8 sent[ETH_HLEN]; /* the Ethernet header of an outgoing packet, as the kernel has built it */
    __u32 sent_ip[10];
    __u8 fragment_header[8]; /* the IPv6 fragment header (RFC 8200, 4.5) */
    struct iphdr inner_ip4;
    __u8 inner_ip6[40];
    __u32 inner_transport;
    __u8 mac[8];
    __u16 ports[2];
    struct tcp_head head;
    __u32 options[3];
    struct route_probe route_probe;
    __u32 near[5]; /* holds a struct bpf_redir_neigh */
    struct bpf_sock_tuple socket;
    __u64 forwarder;
    __u64 pass_to[2];
    __u32 transport; /* offset of the transport header in the frame */
    __u32 offset;    /* offset of a fragment's data in the datagram */
    __u32 from;      /* interface that leads to the packet's sender */
    __u32 now_s;
    __u64 hop_until_ns;
    __u32 hop_index;   /* index in `hops` for the last forwarded packet */
    __u32 hop_ifindex; /* outgoing interface of that packet */
    __u32 path_index;
    /* The last lookups in `places` and `services` are cached while balance_settings.changes is the same. */
    struct fence_key cached_place_key;
    struct place place;
    struct service_key cached_service_key;
    struct service_value service_value;
    __u32 place_changes, service_changes;
    /* the last address that was not found in `places`, usually this host's own */
    struct fence_key missing_place_key;
    __u32 no_place_changes;
    /* key of the last lookup in `vips`, valid while vips_changes is the same */
    struct fence_key cached_here_key;
    __u64 here_changes;
    bool here;
    __u32 changes;
    __u64 vips_changes;
    __u32 both_ports;
    __u8 tcp_flags;
    bool is_transit; /* The packet did not arrive on the VIP's interface; it may be from a container. */
    bool needs_reply_refresh; /* The flow's client uses another interface than before, or has paused. */
    bool has_transport;       /* The packet contains the transport header, so it is not a later fragment. */
    bool has_ports;
    bool has_more;          /* `words` also holds the bytes after the IP header. */
    bool is_fragment;       /* The packet is a fragment of TCP or UDP. */
    bool is_first_fragment; /* The packet is the first of several fragments. */
    bool is_large;          /* The packet exceeds the MTU of at least one interface. */
};

/* Put this barrier after a NULL check. Otherwise the compiler merges the check with the next condition and
 * tests for NULL twice. Without CAP_PERFMON, the verifier of Linux 6.1 then follows a path on which the two
 * tests differ. */
#define COMPILER_BARRIER() __asm__ volatile("" ::: "memory")

/* One instance per CPU is enough, because a tc program is not interrupted by another one on the same CPU. */
struct
{
    __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
    __uint(max_entries, 1);
    __type(key, __u32);
    __type(value, struct work);
} memory SEC(".maps");

static __always_inline void increment_counter(__u32 counter)
{
    __u64 *n = bpf_map_lookup_elem(&counters, &counter);
    if (n) {
        *n += 1;
    }
}

static __always_inline int drop_packet(__u32 counter)
{
    increment_counter(counter);
    return TC_ACT_SHOT;
}

/* Returns the entry of the map `places` for work->vip, or NULL. The last hit and the last miss are cached. */
static __always_inline struct place *lookup_vip_state(struct work *work)
{
    if (work->place_changes == work->changes && work->cached_place_key.addr[0] == work->vip.addr[0] &&
        work->cached_place_key.addr[1] == work->vip.addr[1] &&
        work->cached_place_key.family == work->vip.family) {
        return &work->place;
    }
    if (work->no_place_changes == work->changes && work->missing_place_key.addr[0] == work->vip.addr[0] &&
        work->missing_place_key.addr[1] == work->vip.addr[1] &&
        work->missing_place_key.family == work->vip.family) {
        return NULL;
    }
    struct place *found = bpf_map_lookup_elem(&places, &work->vip);
    if (!found) {
        work->missing_place_key = work->vip;
        work->no_place_changes = work->changes;
        return NULL;
    }
    work->place = *found;
    work->cached_place_key = work->vip;
    work->place_changes = work->changes;
    return &work->place;
}

/* Returns whether the packet fence's set of VIPs lists work->vip as being on this host. */
static __always_inline bool is_vip_on_this_host(struct work *work)
{
    if (work->here_changes != work->vips_changes || work->cached_here_key.family != work->vip.family ||
        work->cached_here_key.addr[0] != work->vip.addr[0] ||
        work->cached_here_key.addr[1] != work->vip.addr[1]) {
        __u8 *here = bpf_map_lookup_elem(&vips, &work->vip);
        work->here = here && *here;
        work->cached_here_key = work->vip;
        work->here_changes = work->vips_changes;
    }
    return work->here;
}

/*
 * Returns whether this node's lease has not expired, or the link has given work->vip to this node. It stores
 * the current time in `work`. As in the packet fence, the lease must be read before the clock.
 */
static __always_inline bool is_lease_running(struct work *work)
{
    __u64 until = lease[FENCE_LEASE_END];
    __u64 now = bpf_ktime_get_boot_ns();
    work->now_ns = now;
    work->now_s = (__u32)(now / 1000000000);
    return now < until || is_open_by_link(bpf_map_lookup_elem(&vips, &work->vip));
}
