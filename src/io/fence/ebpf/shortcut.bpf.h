/* Part of fence.bpf.c: passes the TCP and UDP frames that the rest of the fence would pass unchanged
 * (docs/design/fence.md#the-shortcut). It never drops a frame, and leaves every doubt to the full path.
 * It reads the frame directly, and needs almost no stack. Include it after watched.bpf.h. */

/* This is no global variable, because one computed offset makes the verifier of Linux 6.1 explore every path
 * of a program separately, unless the process has CAP_PERFMON. The kernel inlines the lookups. */
struct
{
    __uint(type, BPF_MAP_TYPE_ARRAY);
    __uint(map_flags, BPF_F_MMAPABLE);
    __uint(max_entries, FENCE_HINT_WORDS);
    __type(key, __u32);
    __type(value, __u64);
} hints SEC(".maps");

/* These are the headers of a frame from its source MAC address on, which aligns their addresses. */
struct shortcut_ipv4
{
    __u8 source_mac[ETH_ALEN];
    __be16 type;
    struct iphdr ip;
    __be16 ports[2];
};

struct shortcut_ipv6
{
    __u8 source_mac[ETH_ALEN];
    __be16 type;
    struct ip6 ip;
    __be16 ports[2];
};

enum shortcut_verdict
{
    SHORTCUT_FULL_PATH,
    SHORTCUT_PASS,
    SHORTCUT_COUNT, /* The frame is an attempt or an answer. It passes once it is counted. */
};

static __always_inline __u32 shortcut_get_hints(__u64 index)
{
    const __u64 key = FRONT(FENCE_HINT_WORD(index));
    const volatile __u64 *word = bpf_map_lookup_elem(&hints, &key);

    if (!word) {
        return 0xff;
    }
    return (__u8)(*word >> FENCE_HINT_SHIFT(index));
}

static __always_inline const void *shortcut_get_headers(const struct __sk_buff *skb)
{
    return (const __u8 *)(long)skb->data + ETH_ALEN;
}

/* Returns whether the bytes before `end` are in the linear part of the frame, and so can be read directly. */
static __always_inline bool shortcut_can_read(const struct __sk_buff *skb, const void *end)
{
    return end <= (const void *)(long)skb->data_end;
}

/* The full path has rules only for an incoming SYN without ACK, and for an outgoing SYN-ACK or reset. */
static __always_inline enum shortcut_verdict
shortcut_classify_segment(const struct __sk_buff *skb, const __u8 *header, enum direction direction)
{
    const __u8 counted = direction == IN ? TCP_SYN : TCP_SYN | TCP_ACK;

    if (!shortcut_can_read(skb, header + TCP_FLAGS_OFFSET + 1)) {
        return SHORTCUT_FULL_PATH;
    }
    __u8 flags = header[TCP_FLAGS_OFFSET];
    if (flags & TCP_RST) {
        return SHORTCUT_FULL_PATH;
    }
    if ((flags & (TCP_SYN | TCP_ACK)) != counted) {
        return SHORTCUT_PASS;
    }
    return skb->len <= HANDSHAKE_FRAME_BYTES_MAX ? SHORTCUT_COUNT : SHORTCUT_FULL_PATH;
}

/* Decides on a frame that has a hint. `own` has those of this host's end, and `peer` those of the sender of
 * an incoming frame. */
static __always_inline enum shortcut_verdict shortcut_decide(struct __sk_buff *skb, __u32 own, __u32 peer,
                                                             __u8 protocol, const void *transport_header,
                                                             enum direction direction)
{
    const __u32 absent = FENCE_HINT_BIT(FENCE_HINT_ABSENT);
    const __u32 kept = FENCE_HINT_BIT(FENCE_HINT_KEPT);
    const __u32 ports = FENCE_HINT_BIT(FENCE_HINT_PORTS);
    const __u32 watched = FENCE_HINT_BIT(FENCE_HINT_WATCHED);

    if (direction == IN && (own & (absent | kept) || peer & kept)) {
        return SHORTCUT_FULL_PATH;
    }
    if (!leased()) {
        return SHORTCUT_FULL_PATH;
    }
    if (!(own & (kept | ports | watched))) {
        return SHORTCUT_PASS;
    }
    if (lease[direction == IN ? FENCE_LEASE_AWAITS_INPUT : FENCE_LEASE_AWAITS_OUTPUT]) {
        return SHORTCUT_FULL_PATH;
    }
    if (protocol == IPPROTO_TCP) {
        enum shortcut_verdict verdict = shortcut_classify_segment(skb, transport_header, direction);
        if (verdict != SHORTCUT_COUNT) {
            return verdict;
        }
    }
    if (own & ports || skb->gso_size != 0) {
        return SHORTCUT_FULL_PATH;
    }
    return own & watched ? SHORTCUT_COUNT : SHORTCUT_PASS;
}

/* The sender's hints matter only to an incoming frame. One for a VIP passes only with the lease anyway, and
 * then they matter only if a bridge passes it on. */
static __always_inline bool shortcut_needs_peer(const struct __sk_buff *skb, __u32 own,
                                                enum direction direction)
{
    return direction == IN && (own == 0 || skb->pkt_type == PACKET_OTHERHOST);
}

static __always_inline bool shortcut_knows_protocol(__u8 protocol)
{
    return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP;
}

static __always_inline bool shortcut_pass_ipv4(struct __sk_buff *skb, enum direction direction)
{
    const struct shortcut_ipv4 *frame = shortcut_get_headers(skb);

    if (!shortcut_can_read(skb, frame + 1)) {
        return false;
    }
    if (frame->type != bpf_htons(ETH_P_IP) || !shortcut_knows_protocol(frame->ip.protocol)) {
        return false;
    }
    __u32 own = shortcut_get_hints(fence_index_ipv4(direction == IN ? frame->ip.daddr : frame->ip.saddr));
    __u32 peer = 0;
    if (shortcut_needs_peer(skb, own, direction)) {
        peer = shortcut_get_hints(fence_index_ipv4(frame->ip.saddr));
    }
    if (!(own | peer)) {
        return true;
    }
    if (frame->ip.ihl * 4 != sizeof(frame->ip) || frame->ip.frag_off & bpf_htons(IPV4_FRAGMENT_OFFSET)) {
        return false;
    }
    enum shortcut_verdict verdict =
        shortcut_decide(skb, own, peer, frame->ip.protocol, frame->ports, direction);
    if (verdict != SHORTCUT_COUNT) {
        return verdict == SHORTCUT_PASS;
    }
    const struct watched_packet packet = {
        .vip = {.family = 4, .addr = {FRONT(direction == IN ? frame->ip.daddr : frame->ip.saddr)}},
        .client = direction == IN ? frame->ip.saddr : frame->ip.daddr,
        .ports = frame->ports,
        .protocol = frame->ip.protocol,
        .hop_limit = frame->ip.ttl};
    return watched_count_at_known_port(skb, &packet, own, direction);
}

static __always_inline bool shortcut_pass_ipv6(struct __sk_buff *skb, enum direction direction)
{
    const struct shortcut_ipv6 *frame = shortcut_get_headers(skb);

    if (!shortcut_can_read(skb, frame + 1)) {
        return false;
    }
    if (frame->type != bpf_htons(ETH_P_IPV6) || !shortcut_knows_protocol(frame->ip.next)) {
        return false;
    }
    const __u64 *vip = direction == IN ? frame->ip.target : frame->ip.source;
    const __u64 *client = direction == IN ? frame->ip.source : frame->ip.target;
    __u32 own = shortcut_get_hints(fence_index_ipv6(vip));
    __u32 peer = 0;
    if (shortcut_needs_peer(skb, own, direction)) {
        peer = shortcut_get_hints(fence_index_ipv6(client));
    }
    if (!(own | peer)) {
        return true;
    }
    enum shortcut_verdict verdict = shortcut_decide(skb, own, peer, frame->ip.next, frame->ports, direction);
    if (verdict != SHORTCUT_COUNT) {
        return verdict == SHORTCUT_PASS;
    }
    const struct watched_packet packet = {.vip = {.family = 6, .addr = {vip[0], vip[1]}},
                                          .client = FENCE_DIGEST(client),
                                          .ports = frame->ports,
                                          .protocol = frame->ip.next,
                                          .hop_limit = frame->ip.hop_limit};
    return watched_count_at_known_port(skb, &packet, own, direction);
}

/* Returns whether the frame passes without the full path. skb->protocol only chooses the layout to try: the
 * frame's own type must agree. */
static __always_inline bool shortcut_pass_frame(struct __sk_buff *skb, enum direction direction)
{
    if (direction == IN ? echo_has_length(skb, ETH_HLEN) : has_relayed_mark(skb)) {
        return false;
    }
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        return shortcut_pass_ipv4(skb, direction);
    }
    return skb->protocol == bpf_htons(ETH_P_IPV6) && shortcut_pass_ipv6(skb, direction);
}
