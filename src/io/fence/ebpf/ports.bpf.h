/* Part of fence.bpf.c: closes the ports of VIPs (docs/design/ports.md). Include it after kept.bpf.h. */

#define REPLIES_MAX 16384
#define NS_PER_S 1000000000ull

/* A TCP header's flags and an SCTP header's verification tag are in the words at these offsets. */
#define TCP_FLAGS_WORD_OFFSET 12
#define SCTP_TAG_OFFSET 4

struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_PORT_RULES_MAX);
    __uint(key_size, sizeof(struct fence_ports_key));
    __uint(value_size, sizeof(__u64));
} ports SEC(".maps");

/* The UDP flows that have left from a closed port. In the key, `tail` has the VIP's port and the peer's. The
 * value is the time of the last packet, in seconds of CLOCK_BOOTTIME. */
struct
{
    __uint(type, BPF_MAP_TYPE_LRU_HASH);
    __uint(max_entries, REPLIES_MAX);
    __uint(key_size, sizeof(struct fence_ports_key));
    __uint(value_size, sizeof(__u64));
} udp_replies SEC(".maps");

/* The stack memory of these functions. The rules of struct work apply to it. */
struct ports_work
{
    struct fence_ports_key key;
    struct fence_key vip;
    __u64 peer[2];
    __u64 protocol;
    __u64 offset; /* of the next header */
    __u64 now_s;

    /* Bytes of the packet are loaded into these members. */
    union
    {
        struct iphdr ip4;
        struct ip6 ip6;
    };
    union
    {
        struct vlan_tag tag;
        struct
        {
            __u8 next;
            __u8 length;
            __be16 fragment_offset;
        } extension;
        __be32 word;
    };
    __be16 ports[2];
};

/* What is known of a packet after a part of it has been read. */
enum ports_progress
{
    PORTS_GO_ON,
    PORTS_PASS,
    PORTS_DROP,
};

static __always_inline enum ports_progress ports_read_ipv4(struct __sk_buff *skb, struct ports_work *work,
                                                           enum direction direction)
{
    if (bpf_skb_load_bytes(skb, work->offset, &work->ip4, sizeof(work->ip4)) != 0) {
        return PORTS_PASS;
    }
    if (work->ip4.frag_off & bpf_htons(IPV4_FRAGMENT_OFFSET)) {
        return PORTS_PASS;
    }
    work->vip.family = 4;
    work->vip.addr[0] = FRONT(direction == IN ? work->ip4.daddr : work->ip4.saddr);
    work->peer[0] = FRONT(direction == IN ? work->ip4.saddr : work->ip4.daddr);
    work->protocol = work->ip4.protocol;
    work->offset += work->ip4.ihl * 4;
    return PORTS_GO_ON;
}

static __always_inline enum ports_progress ports_read_ipv6(struct __sk_buff *skb, struct ports_work *work,
                                                           enum direction direction)
{
    if (bpf_skb_load_bytes(skb, work->offset, &work->ip6, sizeof(work->ip6)) != 0) {
        return PORTS_PASS;
    }
    work->vip.family = 6;
    work->vip.addr[0] = direction == IN ? work->ip6.target[0] : work->ip6.source[0];
    work->vip.addr[1] = direction == IN ? work->ip6.target[1] : work->ip6.source[1];
    work->peer[0] = direction == IN ? work->ip6.source[0] : work->ip6.target[0];
    work->peer[1] = direction == IN ? work->ip6.source[1] : work->ip6.target[1];
    work->protocol = work->ip6.next;
    work->offset += sizeof(work->ip6);
    return PORTS_GO_ON;
}

/* Reads the IP header. The kernel strips any number of priority tags without running the programs again. */
static __always_inline enum ports_progress ports_read_ip(struct __sk_buff *skb, struct ports_work *work,
                                                         enum direction direction)
{
    __be16 proto = skb->protocol;

#pragma unroll
    for (int i = 0; i < TAGS_MAX && is_tag(proto); i++) {
        if (bpf_skb_load_bytes(skb, work->offset, &work->tag, sizeof(work->tag)) != 0) {
            return PORTS_PASS;
        }
        work->offset += sizeof(work->tag);
        proto = work->tag.proto;
    }
    if (proto == bpf_htons(ETH_P_IP)) {
        return ports_read_ipv4(skb, work, direction);
    }
    if (proto == bpf_htons(ETH_P_IPV6)) {
        return ports_read_ipv6(skb, work, direction);
    }
    return is_tag(proto) ? PORTS_DROP : PORTS_PASS;
}

static __always_inline bool is_extension_header(__u64 protocol)
{
    return protocol == IPPROTO_HOPOPTS || protocol == IPPROTO_DSTOPTS || protocol == IPPROTO_ROUTING ||
           protocol == IPPROTO_FRAGMENT;
}

static __always_inline enum ports_progress ports_skip_extension_headers(struct __sk_buff *skb,
                                                                        struct ports_work *work)
{
#pragma unroll
    for (int i = 0; i <= EXTENSIONS_MAX; i++) {
        if (!is_extension_header(work->protocol)) {
            return PORTS_GO_ON;
        }
        if (bpf_skb_load_bytes(skb, work->offset, &work->extension, sizeof(work->extension)) != 0) {
            return PORTS_DROP;
        }
        if (work->protocol != IPPROTO_FRAGMENT) {
            work->offset += work->extension.length * 8;
        } else if (work->extension.fragment_offset & bpf_htons(IPV6_FRAGMENT_OFFSET)) {
            return PORTS_PASS;
        }
        work->offset += 8;
        work->protocol = work->extension.next;
    }
    return PORTS_DROP;
}

static __always_inline void ports_set_key_length(struct ports_work *work, __u32 n_bits)
{
    work->key.head = FRONT(n_bits) | BACK((__u32)work->vip.family);
}

/* Reads a packet up to its transport header, if it is to or from a VIP that has closed ports and that this
 * kernel has. */
static __always_inline enum ports_progress ports_read_headers(struct __sk_buff *skb, struct ports_work *work,
                                                              enum direction direction)
{
    if (skb->vlan_present && (skb->vlan_tci & VLAN_ID_MASK)) {
        return PORTS_PASS; /* The frame is also seen on the VLAN's interface. */
    }
    enum ports_progress progress = ports_read_ip(skb, work, direction);
    if (progress != PORTS_GO_ON) {
        return progress;
    }
    ports_set_key_length(work, FENCE_PORTS_VIP_BITS);
    work->key.vip[0] = work->vip.addr[0];
    work->key.vip[1] = work->vip.addr[1];
    if (!bpf_map_lookup_elem(&ports, &work->key)) {
        return PORTS_PASS;
    }
    const __u8 *state = bpf_map_lookup_elem(&kernel_has, &work->vip);
    if ((state && *state == FENCE_KERNEL_HAS_NOT) || is_abandoned(&work->vip)) {
        return PORTS_PASS;
    }
    return work->vip.family == 6 ? ports_skip_extension_headers(skb, work) : PORTS_GO_ON;
}

static __always_inline bool ports_has_open_entry(struct ports_work *work, __u32 protocol, __be16 port)
{
    ports_set_key_length(work, FENCE_PORTS_PROTOCOL_BITS + 16);
    work->key.tail = FRONT(protocol) | BACK(bpf_htonl(bpf_ntohs(port)));
    const __u64 *verdict = bpf_map_lookup_elem(&ports, &work->key);
    return !verdict || *verdict == FENCE_PORTS_OPEN;
}

/* Returns whether a rule passes a UDP flow. If not, work->key becomes the flow's key in `udp_replies`. */
static __always_inline bool ports_has_rule_for_datagram(struct ports_work *work, __be16 own, __be16 peers)
{
    if (ports_has_open_entry(work, IPPROTO_UDP, own)) {
        return true;
    }
    work->key.peer[0] = work->peer[0];
    work->key.peer[1] = work->peer[1];
    if (ports_has_open_entry(work, IPPROTO_UDP | FENCE_PORTS_OF_PEER, peers)) {
        return true;
    }
    work->key.tail = FRONT(own) | BACK(peers);
    work->now_s = bpf_ktime_get_boot_ns() / NS_PER_S;
    return false;
}

static __always_inline bool ports_admit_datagram(struct ports_work *work)
{
    if (ports_has_rule_for_datagram(work, work->ports[1], work->ports[0])) {
        return true;
    }
    __u64 *seen_s = bpf_map_lookup_elem(&udp_replies, &work->key);
    if (!seen_s || work->now_s >= *seen_s + FENCE_REPLIES_IDLE_S) {
        return false;
    }
    *seen_s = work->now_s;
    return true;
}

/* Returns whether a TCP or SCTP packet may open a connection. One that is cut short counts too. */
static __always_inline bool ports_may_open_connection(struct __sk_buff *skb, struct ports_work *work)
{
    bool is_tcp = work->protocol == IPPROTO_TCP;
    __u32 offset = work->offset + (is_tcp ? TCP_FLAGS_WORD_OFFSET : SCTP_TAG_OFFSET);

    if (bpf_skb_load_bytes(skb, offset, &work->word, sizeof(work->word)) != 0) {
        return true;
    }
    if (is_tcp) {
        return (bpf_ntohl(work->word) >> 16 & (TCP_SYN | TCP_ACK)) == TCP_SYN;
    }
    return work->word == 0; /* Only an INIT has this tag (RFC 9260, 8.5.1). */
}

/* Returns whether an incoming packet may pass. Its IP header, or a VLAN tag, is at `offset`. */
static __always_inline bool ports_admit_packet(struct __sk_buff *skb, __u32 offset)
{
    struct ports_work work = {.offset = offset};

    if (skb->tc_index == LOCAL_ORIGIN_MARK) {
        return true;
    }
    enum ports_progress progress = ports_read_headers(skb, &work, IN);
    if (progress != PORTS_GO_ON) {
        return progress == PORTS_PASS;
    }
    if (work.protocol != IPPROTO_TCP && work.protocol != IPPROTO_UDP && work.protocol != IPPROTO_SCTP) {
        return true;
    }
    if (work.protocol != IPPROTO_UDP && !ports_may_open_connection(skb, &work)) {
        return true;
    }
    if (bpf_skb_load_bytes(skb, work.offset, work.ports, sizeof(work.ports)) != 0) {
        return false;
    }
    if (work.protocol == IPPROTO_UDP) {
        return ports_admit_datagram(&work);
    }
    return ports_has_open_entry(&work, work.protocol, work.ports[1]);
}

/* Records an outgoing datagram from a closed port, so that its replies pass. */
static __always_inline void ports_record_datagram(struct __sk_buff *skb, __u32 offset)
{
    struct ports_work work = {.offset = offset};

    if (ports_read_headers(skb, &work, OUT) != PORTS_GO_ON || work.protocol != IPPROTO_UDP) {
        return;
    }
    if (bpf_skb_load_bytes(skb, work.offset, work.ports, sizeof(work.ports)) != 0) {
        return;
    }
    if (ports_has_rule_for_datagram(&work, work.ports[0], work.ports[1])) {
        return;
    }
    __u64 *seen_s = bpf_map_lookup_elem(&udp_replies, &work.key);
    if (seen_s) {
        *seen_s = work.now_s;
        return;
    }
    bpf_map_update_elem(&udp_replies, &work.key, &work.now_s, BPF_ANY);
}

/* Returns whether the packet must be dropped, because it is for a closed port. */
static __always_inline bool ports_filter_packet(struct __sk_buff *skb, __u32 offset, enum direction direction)
{
    if (!lease[FENCE_LEASE_HAS_PORT_RULES]) {
        return false;
    }
    if (direction == IN) {
        return !ports_admit_packet(skb, offset);
    }
    ports_record_datagram(skb, offset);
    return false;
}
