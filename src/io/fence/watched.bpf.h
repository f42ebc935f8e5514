/* Part of fence.bpf.c: counts the answers and refusals at the ports of watched VIPs (docs/design/serving.md).
 * It also alerts the daemon at a server's first refusal, and holds such refusals back for a moment
 * (docs/design/early-moves.md). Include it after kept.bpf.h. */

#define ALERTS_BYTES 4096 /* libbpf rounds this up to the size of a page. */
#define NS_PER_MS 1000000ull
#define ICMP_PORT_UNREACHABLE 3
#define ANSWER_PRECISION_MS                                                                                  \
    100 /* The processors share the counts of a busy port, so they seldom write them. */

/* A longer frame is neither a SYN-ACK nor a reset: it exceeds an IPv6 header and the longest TCP header. */
#define HANDSHAKE_FRAME_BYTES_MAX (ETH_HLEN + 40 + 60)

struct
{
    __uint(type, BPF_MAP_TYPE_HASH);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_VIPS_MAX);
    __type(key, struct fence_key);
    __type(value, struct fence_watched);
} watched SEC(".maps");

/* The ports on which the watched VIPs have served a client. */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, FENCE_PORTS_MAX);
    __type(key, struct fence_port_key);
    __type(value, struct fence_port_counts);
} served_ports SEC(".maps");

/* Each alert is the struct fence_key of a VIP. */
struct
{
    __uint(type, BPF_MAP_TYPE_RINGBUF);
    __uint(max_entries, ALERTS_BYTES);
} alerts SEC(".maps");

/* What an outgoing packet says about a port. */
enum port_sign
{
    SIGN_NONE,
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
    struct fence_port_counts no_counts;
    __u64 client_port;
};

static __always_inline bool watched_is_in_use(void)
{
    const __u32 key = FENCE_LEASE_N_WATCHED;
    volatile __u64 *n_entries = bpf_map_lookup_elem(&lease, &key);

    return n_entries && *n_entries != 0;
}

static __always_inline enum port_sign watched_read_segment(struct __sk_buff *skb, struct watched_work *work,
                                                           __u32 offset)
{
    if (skb->len > HANDSHAKE_FRAME_BYTES_MAX) {
        return SIGN_NONE;
    }
    if (bpf_skb_load_bytes(skb, offset, &work->transport, sizeof(work->transport)) != 0) {
        return SIGN_NONE;
    }
    work->key.port = FRONT(IPPROTO_TCP) | BACK(work->transport.source);
    work->client_port = work->transport.destination;
    __u8 flags = work->transport.flags & (TCP_SYN | TCP_RST | TCP_ACK);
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
                                                            __u32 offset)
{
    if (!watched_read_ports(skb, work, offset)) {
        return SIGN_NONE;
    }
    work->key.port = FRONT(IPPROTO_UDP) | BACK(work->transport.source);
    work->client_port = work->transport.destination;
    return SIGN_SERVED;
}

static __always_inline enum port_sign watched_read_quoted_datagram(struct __sk_buff *skb,
                                                                   struct watched_work *work, __u32 offset)
{
    if (!watched_read_ports(skb, work, offset)) {
        return SIGN_NONE;
    }
    work->key.port = FRONT(IPPROTO_UDP) | BACK(work->transport.destination);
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

static __always_inline enum port_sign watched_read_ipv4(struct __sk_buff *skb, struct watched_work *work)
{
    const __u32 payload = ETH_HLEN + sizeof(work->ip4);
    const __u32 quote = payload + ICMP_HEADER_BYTES;

    if (!watched_load_ipv4(skb, work, ETH_HLEN)) {
        return SIGN_NONE;
    }
    work->key.vip.family = 4;
    work->key.vip.addr[0] = FRONT(work->ip4.saddr);
    if (work->ip4.protocol == IPPROTO_TCP) {
        return watched_read_segment(skb, work, payload);
    }
    if (work->ip4.protocol == IPPROTO_UDP) {
        return watched_read_datagram(skb, work, payload);
    }
    if (work->ip4.protocol != IPPROTO_ICMP ||
        !watched_is_icmp(skb, work, payload, ICMP_UNREACHABLE, ICMP_PORT_UNREACHABLE)) {
        return SIGN_NONE;
    }
    if (!watched_load_ipv4(skb, work, quote) || work->ip4.protocol != IPPROTO_UDP) {
        return SIGN_NONE;
    }
    work->key.vip.addr[0] = FRONT(work->ip4.daddr);
    return watched_read_quoted_datagram(skb, work, quote + sizeof(work->ip4));
}

static __always_inline enum port_sign watched_read_ipv6(struct __sk_buff *skb, struct watched_work *work)
{
    const __u32 payload = ETH_HLEN + sizeof(work->ip6);
    const __u32 quote = payload + ICMP_HEADER_BYTES;

    if (bpf_skb_load_bytes(skb, ETH_HLEN, &work->ip6, sizeof(work->ip6)) != 0) {
        return SIGN_NONE;
    }
    work->key.vip.family = 6;
    work->key.vip.addr[0] = work->ip6.source[0];
    work->key.vip.addr[1] = work->ip6.source[1];
    if (work->ip6.next == IPPROTO_TCP) {
        return watched_read_segment(skb, work, payload);
    }
    if (work->ip6.next == IPPROTO_UDP) {
        return watched_read_datagram(skb, work, payload);
    }
    if (work->ip6.next != IPPROTO_ICMPV6 ||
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

/* A client has a port of its own. So neither the source port of an outgoing flow, nor a port that a router
 * translates for another host, counts as one that has served. */
static __always_inline void watched_count_answer(struct __sk_buff *skb, struct watched_work *work,
                                                 __u64 tenure)
{
    volatile struct fence_port_counts *port = bpf_map_lookup_elem(&served_ports, &work->key);

    if (!port) {
        bpf_map_update_elem(&served_ports, &work->key, &work->no_counts, BPF_NOEXIST);
        port = bpf_map_lookup_elem(&served_ports, &work->key);
    }
    if (!port) {
        return;
    }
    if (port->n_clients < FENCE_CLIENTS_MIN && port->client_port != work->client_port &&
        skb->ingress_ifindex == 0) {
        port->client_port = work->client_port;
        port->n_clients++;
    }
    __u64 now_ns = bpf_ktime_get_boot_ns();
    if (port->tenure == tenure && port->alert_ns == 0 && port->n_refusals == 0 &&
        now_ns - port->answered_ns < ANSWER_PRECISION_MS * NS_PER_MS) {
        return;
    }
    port->tenure = tenure;
    port->alert_ns = 0;
    port->n_refusals = 0;
    port->answered_ns = now_ns;
}

static __always_inline void watched_count_refusal(volatile struct fence_port_counts *port, __u64 tenure)
{
    const __u32 key = FENCE_LEASE_REFUSAL_STAMP;
    volatile __u64 *stamp = bpf_map_lookup_elem(&lease, &key);
    __u64 now_ns = bpf_ktime_get_boot_ns();

    if (!stamp || port->n_clients < FENCE_CLIENTS_MIN) {
        return;
    }
    bool is_after_pause = now_ns - port->last_refused_ns > FENCE_REFUSAL_PAUSE_MS * NS_PER_MS;
    if (port->refusal_tenure != tenure || (port->n_refusals < FENCE_CLIENTS_MIN && is_after_pause)) {
        port->n_refusals = 0;
    }
    if (port->n_refusals == 0) {
        port->refusal_tenure = tenure;
        port->first_refused_ns = now_ns;
    }
    port->last_refused_ns = now_ns;
    port->n_refusals++;
    if (port->n_refusals >= FENCE_CLIENTS_MIN) {
        *stamp = now_ns;
    }
}

/* Alerts the daemon if that is due. Returns whether the refusal falls into the hold of an alert. */
static __always_inline bool watched_handle_refusal(struct watched_work *work,
                                                   volatile struct fence_watched *vip)
{
    volatile struct fence_port_counts *port = bpf_map_lookup_elem(&served_ports, &work->key);

    if (!port) {
        return false;
    }
    watched_count_refusal(port, vip->tenure);
    if (!vip->has_alerts || port->tenure != vip->tenure) {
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

/* Returns whether an outgoing frame must be dropped, because it is a refusal that is held back. */
static __always_inline bool watched_filter_frame(struct __sk_buff *skb)
{
    if (!watched_is_in_use()) {
        return false;
    }
    struct watched_work work = {0};
    enum port_sign sign = SIGN_NONE;
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        sign = watched_read_ipv4(skb, &work);
    } else if (skb->protocol == bpf_htons(ETH_P_IPV6)) {
        sign = watched_read_ipv6(skb, &work);
    }
    if (sign == SIGN_NONE) {
        return false;
    }
    struct fence_watched *vip = bpf_map_lookup_elem(&watched, &work.key.vip);
    if (!vip) {
        return false;
    }
    if (sign == SIGN_SERVED) {
        watched_count_answer(skb, &work, vip->tenure);
        return false;
    }
    /* "Port unreachable" passes, because it makes a resolver's client try again without a timeout. */
    return watched_handle_refusal(&work, vip) && sign == SIGN_RESET;
}
