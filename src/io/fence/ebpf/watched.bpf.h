/* Part of fence.bpf.c: counts the attempts, answers and refusals at the ports of watched VIPs
 * (docs/design/readiness.md). It also alerts the daemon at a server's first refusal, and holds such refusals
 * back for a moment (docs/design/early-moves.md). Include it after kept.bpf.h. */

#define ALERTS_BYTES 4096 /* libbpf rounds this up to the size of a page. */
#define NS_PER_MS 1000000ull
#define ICMP_PORT_UNREACHABLE 3

#define ND_HOP_LIMIT 255

/* A longer frame is neither a SYN nor a reset: it exceeds an IPv6 header and the longest TCP header. */
#define HANDSHAKE_FRAME_BYTES_MAX (ETH_HLEN + 40 + 60)

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, struct fence_watched);
} watched SEC(".maps");

/* The ports that the table has. The daemon adds and removes the entries. */
struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_LEARNT_PORTS_MAX);
    __type(key, __u64);
    __type(value, struct fence_port_entry);
} learnt_ports SEC(".maps");

/* The other ports of watched VIPs that have had traffic. A port scan can displace only these. */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, FENCE_NEW_PORTS_MAX);
    __type(key, __u64);
    __type(value, struct fence_port_entry);
} new_ports SEC(".maps");

/* These are the first values of an entry. The SYN before a port's first answer has not been counted. */
static const struct fence_port_entry AT_FIRST_ARRIVAL = {0};
static const struct fence_port_entry AT_FIRST_HANDSHAKE = {.counts.total_attempts = 1};
static const struct fence_port_entry AT_FIRST_DEPARTURE = {.counts.is_outgoing = 1};

/* Each alert is the struct fence_key of a VIP. */
struct
{
    __uint(type, BPF_MAP_TYPE_RINGBUF);
    __uint(max_entries, ALERTS_BYTES);
} alerts SEC(".maps");

/* What a packet says about a port. */
enum port_sign
{
    SIGN_NONE,
    SIGN_ATTEMPT,
    SIGN_SERVED,
    SIGN_RESET,
    SIGN_UNREACHABLE,
};

/* The stack memory of these functions. The rules of struct work apply to it. */
struct watched_work
{
    /* Bytes of the packet are loaded into these members. They come first, because the compiler reuses the
     * first word for the 32-bit keys of later lookups. */
    union
    {
        struct iphdr ip4;
        struct ip6 ip6;
    };
    union
    {
        struct
        {
            __be16 source;
            __be16 destination;
            __be32 sequence;
            __be32 acknowledgement;
            __u8 data_offset;
            __u8 flags;
            __be16 window;
        } transport;
        struct
        {
            __u8 type;
            __u8 code;
        } icmp;
    };

    struct fence_port_key key;
    __u64 digest; /* of the key */
    __u64 client; /* a digest of its address */
    __u64 client_port;
    __u64 changes; /* FENCE_LEASE_WATCH_CHANGES, read before the maps */
    __u64 hop_limit;
    __u64 is_link_local; /* The packet may be neighbour discovery. */
};

static __always_inline void watched_set_ports(struct watched_work *work, __u32 protocol,
                                              enum direction direction)
{
    __be16 own = direction == IN ? work->transport.destination : work->transport.source;

    work->key.port = FRONT(protocol) | BACK(own);
    work->client_port = direction == IN ? work->transport.source : work->transport.destination;
}

static __always_inline enum port_sign watched_read_segment(struct __sk_buff *skb, struct watched_work *work,
                                                           __u32 offset, enum direction direction)
{
    if (skb->len > HANDSHAKE_FRAME_BYTES_MAX) {
        return SIGN_NONE;
    }
    if (bpf_skb_load_bytes(skb, offset, &work->transport, sizeof(work->transport)) != 0) {
        return SIGN_NONE;
    }
    watched_set_ports(work, IPPROTO_TCP, direction);
    __u8 flags = work->transport.flags & (TCP_SYN | TCP_RST | TCP_ACK);
    if (direction == IN) {
        return flags == TCP_SYN ? SIGN_ATTEMPT : SIGN_NONE;
    }
    if (flags == (TCP_SYN | TCP_ACK)) {
        return SIGN_SERVED;
    }
    /* A closed port answers a SYN with the sequence number 0 (RFC 9293, 3.10.7.1), unlike an abort. */
    return flags == (TCP_RST | TCP_ACK) && work->transport.sequence == 0 ? SIGN_RESET : SIGN_NONE;
}

static __always_inline bool watched_read_ports(struct __sk_buff *skb, struct watched_work *work, __u32 offset)
{
    return bpf_skb_load_bytes(skb, offset, &work->transport, 2 * sizeof(__be16)) == 0;
}

static __always_inline enum port_sign watched_read_datagram(struct __sk_buff *skb, struct watched_work *work,
                                                            __u32 offset, enum direction direction)
{
    if (!watched_read_ports(skb, work, offset)) {
        return SIGN_NONE;
    }
    watched_set_ports(work, IPPROTO_UDP, direction);
    return direction == IN ? SIGN_ATTEMPT : SIGN_SERVED;
}

static __always_inline enum port_sign watched_read_quoted_datagram(struct __sk_buff *skb,
                                                                   struct watched_work *work, __u32 offset)
{
    if (!watched_read_ports(skb, work, offset)) {
        return SIGN_NONE;
    }
    watched_set_ports(work, IPPROTO_UDP, IN);
    return SIGN_UNREACHABLE;
}

static __always_inline bool watched_is_icmp(struct __sk_buff *skb, struct watched_work *work, __u32 offset,
                                            __u8 type, __u8 code)
{
    if (bpf_skb_load_bytes(skb, offset, &work->icmp, sizeof(work->icmp)) != 0) {
        return false;
    }
    return work->icmp.type == type && work->icmp.code == code;
}

/* Returns false for a header with options, and for a later fragment. */
static __always_inline bool watched_load_ipv4(struct __sk_buff *skb, struct watched_work *work, __u32 offset)
{
    if (bpf_skb_load_bytes(skb, offset, &work->ip4, sizeof(work->ip4)) != 0) {
        return false;
    }
    return work->ip4.ihl * 4 == sizeof(work->ip4) && !(work->ip4.frag_off & bpf_htons(IPV4_FRAGMENT_OFFSET));
}

static __always_inline enum port_sign watched_read_ipv4(struct __sk_buff *skb, struct watched_work *work,
                                                        enum direction direction)
{
    const __u32 payload = ETH_HLEN + sizeof(work->ip4);
    const __u32 quote = payload + ICMP_HEADER_BYTES;

    if (!watched_load_ipv4(skb, work, ETH_HLEN)) {
        return SIGN_NONE;
    }
    work->key.vip.family = 4;
    work->key.vip.addr[0] = FRONT(direction == IN ? work->ip4.daddr : work->ip4.saddr);
    work->client = direction == IN ? work->ip4.saddr : work->ip4.daddr;
    work->hop_limit = work->ip4.ttl;
    if (work->ip4.protocol == IPPROTO_TCP) {
        return watched_read_segment(skb, work, payload, direction);
    }
    if (work->ip4.protocol == IPPROTO_UDP) {
        return watched_read_datagram(skb, work, payload, direction);
    }
    if (direction == IN || work->ip4.protocol != IPPROTO_ICMP ||
        !watched_is_icmp(skb, work, payload, ICMP_UNREACHABLE, ICMP_PORT_UNREACHABLE)) {
        return SIGN_NONE;
    }
    if (!watched_load_ipv4(skb, work, quote) || work->ip4.protocol != IPPROTO_UDP) {
        return SIGN_NONE;
    }
    work->key.vip.addr[0] = FRONT(work->ip4.daddr);
    return watched_read_quoted_datagram(skb, work, quote + sizeof(work->ip4));
}

static __always_inline enum port_sign watched_read_ipv6(struct __sk_buff *skb, struct watched_work *work,
                                                        enum direction direction)
{
    const __u32 payload = ETH_HLEN + sizeof(work->ip6);
    const __u32 quote = payload + ICMP_HEADER_BYTES;

    if (bpf_skb_load_bytes(skb, ETH_HLEN, &work->ip6, sizeof(work->ip6)) != 0) {
        return SIGN_NONE;
    }
    const __u64 *own = direction == IN ? work->ip6.target : work->ip6.source;
    const __u64 *client = direction == IN ? work->ip6.source : work->ip6.target;
    work->key.vip.family = 6;
    work->key.vip.addr[0] = own[0];
    work->key.vip.addr[1] = own[1];
    work->client = FENCE_DIGEST(client);
    work->hop_limit = work->ip6.hop_limit;
    if (work->ip6.next == IPPROTO_TCP) {
        return watched_read_segment(skb, work, payload, direction);
    }
    if (work->ip6.next == IPPROTO_UDP) {
        return watched_read_datagram(skb, work, payload, direction);
    }
    work->is_link_local = work->ip6.hop_limit == ND_HOP_LIMIT;
    if (direction == IN || work->ip6.next != IPPROTO_ICMPV6 ||
        !watched_is_icmp(skb, work, payload, ICMPV6_DEST_UNREACH, ICMPV6_PORT_UNREACH)) {
        return SIGN_NONE;
    }
    if (bpf_skb_load_bytes(skb, quote, &work->ip6, sizeof(work->ip6)) != 0 || work->ip6.next != IPPROTO_UDP) {
        return SIGN_NONE;
    }
    work->key.vip.addr[0] = work->ip6.target[0];
    work->key.vip.addr[1] = work->ip6.target[1];
    return watched_read_quoted_datagram(skb, work, quote + sizeof(work->ip6));
}

/* All processors read the lease beside this value, so only a change writes it. */
static __always_inline void watched_report_news(void)
{
    if (!lease[FENCE_LEASE_PORT_NEWS]) {
        lease[FENCE_LEASE_PORT_NEWS] = true;
    }
}

static __always_inline volatile struct fence_port_entry *watched_lookup_port(const __u64 *digest,
                                                                             bool may_be_learnt)
{
    struct fence_port_entry *port = NULL;

    if (may_be_learnt) {
        port = bpf_map_lookup_elem(&learnt_ports, digest);
    }
    if (port) {
        return port;
    }
    return bpf_map_lookup_elem(&new_ports, digest);
}

/* Returns the port's entry, or NULL. A port without one gets the value `first`, unless that is NULL. */
static __always_inline volatile struct fence_port_entry *
watched_find_port(struct watched_work *work, const struct fence_port_entry *first)
{
    work->digest = fence_digest_port(&work->key.vip, work->key.protocol, work->key.number);
    volatile struct fence_port_entry *port = watched_lookup_port(&work->digest, true);

    if (port) {
        return port;
    }
    /* Otherwise clang merges the two tests, and repeats the first one, which Linux 6.1 rejects. */
    __asm__ volatile("" ::: "memory");
    if (!first) {
        return NULL;
    }
    bpf_map_update_elem(&new_ports, &work->digest, first, BPF_NOEXIST);
    port = bpf_map_lookup_elem(&new_ports, &work->digest);
    if (!port) {
        return NULL;
    }
    port->key.port = work->key.port;
    port->key.vip.addr[0] = work->key.vip.addr[0];
    port->key.vip.addr[1] = work->key.vip.addr[1];
    port->key.vip.family = work->key.vip.family;
    return port;
}

/* Returns a digest of the client's address and port. */
static __always_inline __u64 watched_get_flow(__u64 client, __u64 client_port)
{
    return client * 0x9e3779b97f4a7c15ull + client_port;
}

/* Prepares the port's entry for this frame. Returns false if the frame belongs to a probe. */
static __always_inline bool watched_open_port(const struct watched_work *work,
                                              volatile struct fence_port_entry *entry, __u64 tenure)
{
    volatile struct fence_port_counts *port = &entry->counts;

    if (port->probe_flow == watched_get_flow(work->client, work->client_port)) {
        return false;
    }
    if (port->tenure != tenure && port->tenure != 0) {
        port->alert_ns = 0;
        port->n_unanswered = 0;
        port->n_replies = 0;
        port->total_attempts = 0;
        port->total_answers = 0;
        port->total_refusals = 0;
    }
    port->tenure = tenure;
    const struct fence_vip_links *links = bpf_map_lookup_elem(&vip_links, &work->key.vip);
    entry->links[0] = work->changes << 32 | (links ? links->ifindexes[0] : 0);
    entry->links[1] = work->changes << 32 | (links ? links->ifindexes[1] : 0);
    return true;
}

/* Adds the frame to a total, unless it also passes another interface, such as a bridge above this one. */
static __always_inline void watched_add_to_total(const struct __sk_buff *skb,
                                                 const volatile struct fence_port_entry *entry,
                                                 volatile __u64 *total)
{
    __u32 ifindex = skb->ifindex;

    if ((__u32)entry->links[0] == ifindex || (__u32)entry->links[1] == ifindex) {
        __sync_fetch_and_add(total, 1);
    }
}

/* Returns whether the flow differs from the last two at that port, and remembers it. */
static __always_inline bool watched_add_flow(volatile struct fence_port_counts *port, __u64 flow)
{
    if (port->flows[0] == flow || port->flows[1] == flow) {
        return false;
    }
    port->flows[1] = port->flows[0];
    port->flows[0] = flow;
    return true;
}

static __always_inline void watched_add_attempt(const struct __sk_buff *skb,
                                                volatile struct fence_port_entry *entry, __u64 flow,
                                                bool is_udp)
{
    volatile struct fence_port_counts *port = &entry->counts;

    watched_add_to_total(skb, entry, &port->total_attempts);
    port->n_unanswered++;
    if (is_udp && watched_add_flow(port, flow)) {
        port->n_clients++;
    }
    if (!port->is_outgoing || port->n_clients > 0) {
        watched_report_news();
    }
}

/* A datagram that begins a flow is remembered, so that the reply to it is not taken for a client's. */
static __always_inline void watched_add_answer(const struct __sk_buff *skb,
                                               volatile struct fence_port_entry *entry, __u64 flow,
                                               bool is_udp)
{
    volatile struct fence_port_counts *port = &entry->counts;

    watched_add_to_total(skb, entry, &port->total_answers);
    port->n_unanswered = 0;
    port->n_replies++;
    port->alert_ns = 0;
    if (watched_add_flow(port, flow) && !is_udp) {
        port->n_clients++;
    }
    if (port->n_clients > 0) {
        watched_report_news();
    }
}

/* Any SYN would make an entry for each port of a scan, so only that of a probe does. */
static __always_inline void watched_count_attempt(struct __sk_buff *skb, struct watched_work *work,
                                                  __u64 tenure)
{
    bool is_probe = FENCE_IS_PROBE_HOP_LIMIT(work->hop_limit);
    bool is_udp = work->key.protocol == IPPROTO_UDP;
    volatile struct fence_port_entry *entry =
        watched_find_port(work, is_probe || is_udp ? &AT_FIRST_ARRIVAL : NULL);

    if (!entry) {
        return;
    }
    if (is_probe) {
        entry->counts.probe_flow = watched_get_flow(work->client, work->client_port);
        return;
    }
    if (watched_open_port(work, entry, tenure)) {
        watched_add_attempt(skb, entry, watched_get_flow(work->client, work->client_port), is_udp);
    }
}

static __always_inline void watched_count_answer(struct __sk_buff *skb, struct watched_work *work,
                                                 __u64 tenure)
{
    bool is_udp = work->key.protocol == IPPROTO_UDP;
    volatile struct fence_port_entry *entry =
        watched_find_port(work, is_udp ? &AT_FIRST_DEPARTURE : &AT_FIRST_HANDSHAKE);

    if (entry && watched_open_port(work, entry, tenure)) {
        watched_add_answer(skb, entry, watched_get_flow(work->client, work->client_port), is_udp);
    }
}

/* What the shortcut has read of an attempt or an answer. */
struct watched_packet
{
    struct fence_key vip;
    __u64 client;        /* a digest of its address */
    const __be16 *ports; /* the source and the destination */
    __u8 protocol;
    __u8 hop_limit;
};

/* Counts a packet with the port's entry alone, if the full path has prepared that since the daemon's last
 * change. `hints` are those of the VIP. Returns whether it has counted the packet. */
static __always_inline bool watched_count_at_known_port(const struct __sk_buff *skb,
                                                        const struct watched_packet *packet, __u32 hints,
                                                        enum direction direction)
{
    if (direction == IN && FENCE_IS_PROBE_HOP_LIMIT(packet->hop_limit)) {
        return false;
    }
    bool is_udp = packet->protocol == IPPROTO_UDP;
    __u64 digest = fence_digest_port(&packet->vip, packet->protocol, packet->ports[direction == IN ? 1 : 0]);
    __u64 flow = watched_get_flow(packet->client, packet->ports[direction == IN ? 0 : 1]);
    volatile struct fence_port_entry *entry =
        watched_lookup_port(&digest, !is_udp || hints & FENCE_HINT_LEARNT_BIT);
    if (!entry) {
        return false;
    }
    __u64 changes = lease[FENCE_LEASE_WATCH_CHANGES] << 32;
    if (((entry->links[0] ^ changes) | (entry->links[1] ^ changes)) >> 32 != 0) {
        return false;
    }
    if (entry->counts.probe_flow == flow) {
        return false;
    }
    if (direction == IN) {
        watched_add_attempt(skb, entry, flow, is_udp);
    } else {
        watched_add_answer(skb, entry, flow, is_udp);
    }
    return true;
}

/* Alerts the daemon if that is due. Returns whether the refusal falls into the hold of an alert. */
static __always_inline bool watched_handle_refusal(struct __sk_buff *skb, struct watched_work *work,
                                                   volatile struct fence_watched *vip)
{
    volatile struct fence_port_entry *entry = watched_find_port(work, NULL);

    if (!entry || !watched_open_port(work, entry, vip->tenure)) {
        return false;
    }
    volatile struct fence_port_counts *port = &entry->counts;
    watched_add_to_total(skb, entry, &port->total_refusals);
    if (!vip->has_alerts || port->n_replies == 0 || (port->is_outgoing && port->n_clients == 0)) {
        return false;
    }
    __u64 alert_ns = vip->alert_ns;
    __u64 now_ns = bpf_ktime_get_boot_ns();
    if (port->alert_ns == 0 && now_ns - alert_ns >= FENCE_ALERT_INTERVAL_MS * NS_PER_MS) {
        vip->is_released = false;
        vip->alert_ns = now_ns;
        if (bpf_ringbuf_output(&alerts, &work->key.vip, sizeof(work->key.vip), 0) != 0) {
            vip->is_released = true;
            return false;
        }
        port->alert_ns = now_ns;
        return true;
    }
    if (vip->is_released || now_ns - alert_ns >= FENCE_ALERT_HOLD_MS * NS_PER_MS) {
        return false;
    }
    if (port->alert_ns == 0) {
        port->alert_ns = alert_ns;
    }
    return port->alert_ns == alert_ns;
}

/* Returns whether the frame is a segment of an open TCP connection over IPv4. Most frames are, and one load
 * shows it. */
static __always_inline bool watched_is_plain_segment(struct __sk_buff *skb)
{
    struct __attribute__((aligned(8)))
    {
        struct iphdr ip4;
        __u8 before_flags[13];
        __u8 flags;
    } start = {0};

    if (skb->protocol != bpf_htons(ETH_P_IP) ||
        bpf_skb_load_bytes(skb, ETH_HLEN, &start, sizeof(start)) != 0) {
        return false;
    }
    return start.ip4.ihl * 4 == sizeof(start.ip4) && start.ip4.protocol == IPPROTO_TCP &&
           !(start.flags & (TCP_SYN | TCP_RST));
}

/* Returns whether a frame must be dropped, because it is a refusal that is held back. */
static __always_inline bool watched_filter_frame(struct __sk_buff *skb, enum direction direction)
{
    volatile __u64 *is_awaited =
        &lease[direction == IN ? FENCE_LEASE_AWAITS_INPUT : FENCE_LEASE_AWAITS_OUTPUT];

    if (lease[FENCE_LEASE_N_WATCHED] == 0) {
        return false;
    }
    if (!*is_awaited && (skb->gso_size != 0 || watched_is_plain_segment(skb))) {
        return false;
    }
    struct watched_work work = {.changes = lease[FENCE_LEASE_WATCH_CHANGES]};
    enum port_sign sign = SIGN_NONE;
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        sign = watched_read_ipv4(skb, &work, direction);
    } else if (skb->protocol == bpf_htons(ETH_P_IPV6)) {
        sign = watched_read_ipv6(skb, &work, direction);
    }
    if (sign == SIGN_NONE && !*is_awaited) {
        return false;
    }
    struct fence_watched *vip = bpf_map_lookup_elem(&watched, &work.key.vip);
    if (!vip) {
        return false;
    }
    if (*is_awaited && !work.is_link_local) {
        *is_awaited = false;
    }
    switch (sign) {
    case SIGN_NONE:
        return false;
    case SIGN_ATTEMPT:
        watched_count_attempt(skb, &work, vip->tenure);
        return false;
    case SIGN_SERVED:
        watched_count_answer(skb, &work, vip->tenure);
        return false;
    case SIGN_RESET:
    case SIGN_UNREACHABLE:
        break;
    }
    /* "Port unreachable" passes, because it makes a resolver's client try again without a timeout. */
    return watched_handle_refusal(skb, &work, vip) && sign == SIGN_RESET;
}
