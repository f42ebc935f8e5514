/* Part of fence.bpf.c: handles the packets of kept connections (docs/design/kept-connections.md). A VIP's
 * holder forwards them to their keeper, and the keeper accepts them although it lacks the address. */

#define KEPT_NOT_HANDLED (-2) /* This is no tc action. */

#define IPV4_MORE_FRAGMENTS 0x2000
#define IPV4_FRAGMENT_OFFSET 0x1fff
#define IPV6_FRAGMENT_OFFSET 0xfff8
#define ICMP_HEADER_BYTES 8
#define ICMP_UNREACHABLE 3
#define ICMP_TIME_IS_EXCEEDED 11
#define ICMP_PARAMETER_PROBLEM 12
#define TCP_SEQUENCE_OFFSET 4
#define TCP_FLAGS_OFFSET 13
#define TCP_SYN 0x02
#define TCP_RST 0x04
#define TCP_ACK 0x10

/* kube-vip announces its addresses every three seconds. */
#define KEPT_ANNOUNCEMENT_VALID_NS (10 * 1000000000ULL)

struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_KEPT_MAX);
    __uint(key_size, sizeof(struct fence_kept_key));
    __uint(value_size, sizeof(struct fence_kept));
} kept SEC(".maps");

/* The last reset that was dropped for each connection during a grace. The daemon empties this map. */
struct
{
    __uint(type, BPF_MAP_TYPE_LPM_TRIE);
    __uint(map_flags, BPF_F_NO_PREALLOC);
    __uint(max_entries, FENCE_WITHHELD_MAX);
    __uint(key_size, sizeof(struct fence_kept_key));
    __uint(value_size, sizeof(__u64));
} withheld SEC(".maps");

enum fragment_position
{
    NO_FRAGMENT,
    FIRST_FRAGMENT,
    LATER_FRAGMENT,
};

/* The stack memory of these functions. The rules of struct work apply to it. */
struct kept_work
{
    struct fence_kept_key key;

    /* These members describe the IP header that was read last. */
    __u64 family;
    __u64 source[2];
    __u64 destination[2];
    __u64 protocol;
    __u64 payload_offset;
    __u64 fragment_position;
    __u64 fragment_id;

    /* Bytes of the packet are loaded into these members. */
    union
    {
        struct iphdr ip4;
        struct ip6 ip6;
        struct arp_ipv4 arp;
    };
    struct
    {
        __u8 next;
        __u8 reserved;
        __be16 offset;
        __u32 id;
    } fragment_header;
    __u64 ifindex; /* the key of the map `interfaces` */
    __u64 mac;
    __u64 sequence;
    __u32 ports;
    __u8 byte;
    __u8 padding[3];
};

static __always_inline bool kept_read_ipv4(struct __sk_buff *skb, struct kept_work *work, __u32 offset)
{
    if (bpf_skb_load_bytes(skb, offset, &work->ip4, sizeof(work->ip4)) != 0) {
        return false;
    }
    work->family = 4;
    work->source[0] = FRONT(work->ip4.saddr);
    work->destination[0] = FRONT(work->ip4.daddr);
    work->protocol = work->ip4.protocol;
    work->payload_offset = offset + work->ip4.ihl * 4;
    work->fragment_id = work->ip4.id;
    if (work->ip4.frag_off & bpf_htons(IPV4_FRAGMENT_OFFSET)) {
        work->fragment_position = LATER_FRAGMENT;
    } else if (work->ip4.frag_off & bpf_htons(IPV4_MORE_FRAGMENTS)) {
        work->fragment_position = FIRST_FRAGMENT;
    }
    return true;
}

static __always_inline bool kept_read_ipv6(struct __sk_buff *skb, struct kept_work *work, __u32 offset)
{
    if (bpf_skb_load_bytes(skb, offset, &work->ip6, sizeof(work->ip6)) != 0) {
        return false;
    }
    work->family = 6;
    work->source[0] = work->ip6.source[0];
    work->source[1] = work->ip6.source[1];
    work->destination[0] = work->ip6.target[0];
    work->destination[1] = work->ip6.target[1];
    work->protocol = work->ip6.next;
    work->payload_offset = offset + sizeof(work->ip6);
    if (work->ip6.next != IPPROTO_FRAGMENT) {
        return true;
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->fragment_header,
                           sizeof(work->fragment_header)) != 0) {
        return false;
    }
    bool is_later = work->fragment_header.offset & bpf_htons(IPV6_FRAGMENT_OFFSET);
    work->protocol = work->fragment_header.next;
    work->payload_offset += sizeof(work->fragment_header);
    work->fragment_id = work->fragment_header.id;
    work->fragment_position = is_later ? LATER_FRAGMENT : FIRST_FRAGMENT;
    return true;
}

/* Reads the IP header at `offset`. Returns false if there is none. */
static __always_inline bool kept_read_ip(struct __sk_buff *skb, struct kept_work *work, __u32 offset)
{
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        return kept_read_ipv4(skb, work, offset);
    }
    return skb->protocol == bpf_htons(ETH_P_IPV6) && kept_read_ipv6(skb, work, offset);
}

/* Returns the entry of the VIP in work->key, or NULL. */
static __always_inline struct fence_kept *kept_lookup_vip(struct kept_work *work)
{
    work->key.head = FRONT(FENCE_KEPT_VIP_BITS) | BACK((__u32)work->family);
    return bpf_map_lookup_elem(&kept, &work->key);
}

static __always_inline __u32 kept_digest_fragment(const struct kept_work *work)
{
    __u64 client = FENCE_DIGEST(work->source);

    return (__u32)(client ^ client >> 32 ^ work->fragment_id);
}

/* A later fragment has no ports, so it gets those of its first fragment. */
static __always_inline bool kept_recall_ports(struct kept_work *work)
{
    const volatile struct fence_kept *entry = kept_lookup_vip(work);

    if (!entry) {
        return false;
    }
    __u64 last = entry->vip.last_fragment;
    work->key.ports = FRONT((__u32)last);
    return last >> 32 == kept_digest_fragment(work);
}

static __always_inline void kept_record_ports(struct kept_work *work)
{
    volatile struct fence_kept *entry = kept_lookup_vip(work);

    if (entry) {
        entry->vip.last_fragment = (__u64)kept_digest_fragment(work) << 32 | work->ports;
    }
}

static __always_inline bool kept_is_icmp_error(struct __sk_buff *skb, struct kept_work *work)
{
    if (work->protocol != (work->family == 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6) ||
        work->fragment_position != NO_FRAGMENT) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->byte, sizeof(work->byte)) != 0) {
        return false;
    }
    if (work->family == 6) {
        return !(work->byte & ICMPV6_INFOMSG_MASK);
    }
    return work->byte == ICMP_UNREACHABLE || work->byte == ICMP_TIME_IS_EXCEEDED ||
           work->byte == ICMP_PARAMETER_PROBLEM;
}

/* Completes the key from the segment that an ICMP error quotes. The VIP has sent that segment. */
static __always_inline bool kept_read_quoted_segment(struct __sk_buff *skb, struct kept_work *work)
{
    if (!kept_read_ip(skb, work, work->payload_offset + ICMP_HEADER_BYTES) || work->protocol != IPPROTO_TCP) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->ports, sizeof(work->ports)) != 0) {
        return false;
    }
    work->key.client[0] = work->destination[0];
    work->key.client[1] = work->destination[1];
    work->key.ports = FRONT(work->ports << 16 | work->ports >> 16);
    work->fragment_position = LATER_FRAGMENT; /* Its flags and ports say nothing about this packet. */
    return true;
}

/* Completes the key from a packet to the VIP. Returns false if it belongs to no TCP connection. */
static __always_inline bool kept_read_connection(struct __sk_buff *skb, struct kept_work *work)
{
    if (work->protocol != IPPROTO_TCP) {
        return kept_is_icmp_error(skb, work) && kept_read_quoted_segment(skb, work);
    }
    work->key.client[0] = work->source[0];
    work->key.client[1] = work->source[1];
    if (work->fragment_position == LATER_FRAGMENT) {
        return kept_recall_ports(work);
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->ports, sizeof(work->ports)) != 0) {
        return false;
    }
    work->key.ports = FRONT(work->ports);
    return true;
}

/* Returns whether exactly `flag` is set among SYN, RST and ACK. */
static __always_inline bool kept_has_only_flag(struct __sk_buff *skb, struct kept_work *work, __u8 flag)
{
    if (work->fragment_position == LATER_FRAGMENT) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset + TCP_FLAGS_OFFSET, &work->byte, sizeof(work->byte)) !=
        0) {
        return false;
    }
    return (work->byte & (TCP_SYN | TCP_RST | TCP_ACK)) == flag;
}

/* A frame for a bridge or for a virtual MAC address is not yet marked as this host's. */
static __always_inline bool kept_is_frame_for_host(struct __sk_buff *skb, struct kept_work *work,
                                                   const struct fence_kept *entry)
{
    if (skb->pkt_type == PACKET_HOST) {
        return true;
    }
    if (bpf_skb_load_bytes(skb, 0, &work->mac, ETH_ALEN) != 0) {
        return false;
    }
    return work->mac == entry->connection.own_mac ||
           (work->mac & FRONT(0xffffffff)) == FRONT(bpf_htonl(VMAC_PREFIX));
}

/* Returns whether the frame has arrived on a port of the bridge that leads to the connection's keeper. */
static __always_inline bool kept_is_on_bridge_port(struct __sk_buff *skb, struct kept_work *work,
                                                   const struct fence_kept *entry)
{
    work->ifindex = skb->ifindex;
    const struct fence_link *port = bpf_map_lookup_elem(&interfaces, &work->ifindex);

    return port && port->bridge == entry->connection.ifindex;
}

/* Records the port of a frame that the bridge passes from a keeper to its client. The IP header must have
 * been read. */
static __always_inline void kept_record_reply_port(struct __sk_buff *skb, struct kept_work *work)
{
    if (work->protocol != IPPROTO_TCP || work->fragment_position == LATER_FRAGMENT) {
        return;
    }
    work->key.head = FRONT(FENCE_KEPT_CONNECTION_BITS) | BACK((__u32)work->family);
    work->key.vip[0] = work->source[0];
    work->key.vip[1] = work->source[1];
    work->key.client[0] = work->destination[0];
    work->key.client[1] = work->destination[1];
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->ports, sizeof(work->ports)) != 0) {
        return;
    }
    work->key.ports = FRONT(work->ports << 16 | work->ports >> 16);
    struct fence_kept *entry = bpf_map_lookup_elem(&kept, &work->key);
    if (!entry || entry->kind != FENCE_KEPT_ELSEWHERE || !kept_is_on_bridge_port(skb, work, entry)) {
        return;
    }
    if (bpf_skb_load_bytes(skb, ETH_ALEN, &work->mac, ETH_ALEN) == 0 &&
        work->mac == entry->connection.keeper_mac) {
        entry->connection.reply_port = work->ifindex;
    }
}

static __always_inline int kept_forward_frame(struct __sk_buff *skb, struct kept_work *work,
                                              const struct fence_kept *entry)
{
    /* A keeper that lacks its local route may route the packet back to this host. */
    if (bpf_skb_load_bytes(skb, ETH_ALEN, &work->mac, ETH_ALEN) != 0 ||
        work->mac == entry->connection.keeper_mac) {
        return TC_ACT_SHOT;
    }
    if (bpf_skb_store_bytes(skb, 0, &entry->connection.keeper_mac, ETH_ALEN, 0) != 0) {
        return TC_ACT_SHOT;
    }
    /* This host's bridge passes the replies to a guest, so its firewall must see the guest's segments too. */
    __u64 reply_port = entry->connection.reply_port;
    if (reply_port != 0 && kept_is_on_bridge_port(skb, work, entry) && reply_port != work->ifindex) {
        return TC_ACT_UNSPEC;
    }
    if (bpf_skb_store_bytes(skb, ETH_ALEN, &entry->connection.own_mac, ETH_ALEN, 0) != 0) {
        return TC_ACT_SHOT;
    }
    return (int)bpf_redirect(entry->connection.ifindex, 0);
}

/* The daemon learns from the frame's sender whether the holder's frames arrive. */
static __always_inline int kept_accept_frame(struct __sk_buff *skb, struct kept_work *work)
{
    struct fence_kept *entry = kept_lookup_vip(work);

    if (entry && bpf_skb_load_bytes(skb, ETH_ALEN, &work->mac, ETH_ALEN) == 0) {
        __builtin_memcpy(entry->vip.sender, &work->mac, ETH_ALEN);
    }
    return TC_ACT_UNSPEC;
}

/* Returns the entry of the packet's source if that is a VIP to which this host has a local route, or NULL. */
static __always_inline const struct fence_kept *kept_lookup_routed_source(struct kept_work *work)
{
    work->key.vip[0] = work->source[0];
    work->key.vip[1] = work->source[1];
    const struct fence_kept *entry = kept_lookup_vip(work);

    return entry && entry->vip.has_route ? entry : NULL;
}

/* Returns whether another load balancer may serve the VIP from this host, although its local route remains.
 * The caller has found that there is no lease. */
static __always_inline bool kept_is_abandoned(const struct fence_kept *entry)
{
    return entry->vip.is_managed && !is_before_deadline(FENCE_LEASE_DAEMON_END);
}

/* Returns whether the frame has arrived on the VIP's interface, or on a port of that bridge. */
static __always_inline bool kept_is_on_link_of_vip(struct __sk_buff *skb, struct kept_work *work,
                                                   const struct fence_kept *entry)
{
    work->ifindex = skb->ifindex;
    const struct fence_link *port = bpf_map_lookup_elem(&interfaces, &work->ifindex);

    return work->ifindex == entry->vip.ifindex || (port && port->bridge == entry->vip.ifindex);
}

/* The local route outlives a killed daemon, so a keeper without a lease accepts nothing for the VIP. Once the
 * daemon is gone, it passes the packets that the bypass route sends to the holder, as those of containers. */
static __always_inline int kept_filter_without_lease(struct __sk_buff *skb, struct kept_work *work)
{
    const struct fence_kept *entry = kept_lookup_vip(work);

    if (!entry || !entry->vip.has_route || skb->pkt_type != PACKET_HOST || kept_is_abandoned(entry)) {
        return KEPT_NOT_HANDLED;
    }
    if (is_before_deadline(FENCE_LEASE_DAEMON_END) || kept_is_on_link_of_vip(skb, work, entry)) {
        return drop(FENCE_DROP_IP_IN);
    }
    return KEPT_NOT_HANDLED;
}

/* Reads an ARP packet. Returns the entry of its sender if that is a VIP to which this host has a local route,
 * or NULL. */
static __always_inline struct fence_kept *kept_read_arp_of_routed_vip(struct __sk_buff *skb,
                                                                      struct kept_work *work)
{
    __be32 sender;

    if (bpf_skb_load_bytes(skb, ETH_HLEN, &work->arp, sizeof(work->arp)) != 0) {
        return NULL;
    }
    __builtin_memcpy(&sender, work->arp.sender, sizeof(sender));
    work->family = 4;
    work->key.vip[0] = FRONT(sender);
    struct fence_kept *entry = kept_lookup_vip(work);
    return entry && entry->vip.has_route ? entry : NULL;
}

static __always_inline bool kept_is_arp_gratuitous(const struct kept_work *work)
{
    __be32 target;

    __builtin_memcpy(&target, work->arp.target, sizeof(target));
    return work->key.vip[0] == FRONT(target);
}

/* Another host's announcement shows that the other load balancer has moved the address away. */
static __always_inline void kept_watch_incoming_arp(struct __sk_buff *skb, struct kept_work *work)
{
    struct fence_kept *entry = kept_read_arp_of_routed_vip(skb, work);

    if (entry && kept_is_arp_gratuitous(work)) {
        entry->vip.announced_end_ns = 0;
    }
}

/* Returns the tc action for an incoming frame, or KEPT_NOT_HANDLED. */
static __always_inline int kept_filter_incoming(struct __sk_buff *skb, bool has_lease)
{
    struct kept_work work = {0};

    if (!has_lease && skb->protocol == bpf_htons(ETH_P_ARP)) {
        kept_watch_incoming_arp(skb, &work);
        return KEPT_NOT_HANDLED;
    }
    if (!kept_read_ip(skb, &work, ETH_HLEN)) {
        return KEPT_NOT_HANDLED;
    }
    if (!has_lease && kept_lookup_routed_source(&work)) {
        mark_as_others(skb);
    }
    if (skb->vlan_present && (skb->vlan_tci & VLAN_ID_MASK)) {
        return KEPT_NOT_HANDLED; /* The frame is seen again on the VLAN's interface. */
    }
    if (skb->pkt_type == PACKET_OTHERHOST) {
        kept_record_reply_port(skb, &work);
    }
    work.key.vip[0] = work.destination[0];
    work.key.vip[1] = work.destination[1];
    if (!has_lease) {
        return kept_filter_without_lease(skb, &work);
    }
    if (!kept_read_connection(skb, &work)) {
        return KEPT_NOT_HANDLED;
    }
    work.key.head = FRONT(FENCE_KEPT_CONNECTION_BITS) | BACK((__u32)work.family);
    struct fence_kept *entry = bpf_map_lookup_elem(&kept, &work.key);
    if (!entry || (entry->kind != FENCE_KEPT_HERE && entry->kind != FENCE_KEPT_ELSEWHERE)) {
        return KEPT_NOT_HANDLED;
    }
    if (work.fragment_position == FIRST_FRAGMENT) {
        kept_record_ports(&work);
    }
    bool is_new_connection = kept_has_only_flag(skb, &work, TCP_SYN);
    if (entry->kind == FENCE_KEPT_HERE) {
        return is_new_connection ? KEPT_NOT_HANDLED : kept_accept_frame(skb, &work);
    }
    if (!kept_is_frame_for_host(skb, &work, entry)) {
        return KEPT_NOT_HANDLED;
    }
    if (is_new_connection) {
        entry->kind = FENCE_KEPT_SUPERSEDED;
        return KEPT_NOT_HANDLED;
    }
    return kept_forward_frame(skb, &work, entry);
}

/* Returns whether an ARP packet from an abandoned VIP is another load balancer's. kube-vip adds the address
 * and leaves the replies to the kernel, which also replies for the mere route. So those count only while a
 * program announces the VIP. */
static __always_inline bool kept_admit_arp_of_successor(struct __sk_buff *skb, const struct kept_work *work,
                                                        struct fence_kept *entry)
{
    __u64 now_ns = bpf_ktime_get_boot_ns();

    if (!is_arp_of_other_program(skb)) {
        return work->arp.op != bpf_htons(ARP_REQUEST) && now_ns < entry->vip.announced_end_ns;
    }
    if (kept_is_arp_gratuitous(work)) {
        entry->vip.announced_end_ns = now_ns + KEPT_ANNOUNCEMENT_VALID_NS;
    }
    return true;
}

/* The local route makes Linux answer ARP for the VIP, and name it as the sender of requests for clients. A
 * keeper must do neither, not even while the VIP is on its way back. */
static __always_inline int kept_filter_outgoing_arp(struct __sk_buff *skb, struct kept_work *work,
                                                    bool has_lease)
{
    if (skb->ingress_ifindex != 0) {
        return KEPT_NOT_HANDLED;
    }
    struct fence_kept *entry = kept_read_arp_of_routed_vip(skb, work);
    if (!entry) {
        return KEPT_NOT_HANDLED;
    }
    if (!has_lease && kept_is_abandoned(entry) && kept_admit_arp_of_successor(skb, work, entry)) {
        return KEPT_NOT_HANDLED;
    }
    if (work->arp.op != bpf_htons(ARP_REQUEST)) {
        return TC_ACT_SHOT;
    }
    long err = bpf_skb_store_bytes(skb, ETH_HLEN + offsetof(struct arp_ipv4, sender), &entry->vip.own_ipv4,
                                   sizeof(work->arp.sender), 0);
    return err == 0 ? KEPT_NOT_HANDLED : TC_ACT_SHOT;
}

/* Records the reset whose IP header and VIP have been read. If that fails, its client must send again. */
static __always_inline void kept_record_reset(struct __sk_buff *skb, struct kept_work *work)
{
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->ports, sizeof(work->ports)) != 0 ||
        bpf_skb_load_bytes(skb, work->payload_offset + TCP_SEQUENCE_OFFSET, &work->sequence,
                           sizeof(__be32)) != 0) {
        return;
    }
    work->key.head = FRONT(FENCE_KEPT_CONNECTION_BITS) | BACK((__u32)work->family);
    work->key.client[0] = work->destination[0];
    work->key.client[1] = work->destination[1];
    work->key.ports = FRONT(work->ports << 16 | work->ports >> 16);
    bpf_map_update_elem(&withheld, &work->key, &work->sequence, BPF_ANY);
}

/* Linux uses an IPv6 address for neighbour discovery only if an interface has it. */
static __always_inline bool kept_is_neighbour_discovery(struct __sk_buff *skb, struct kept_work *work)
{
    if (work->family != 6 || work->protocol != IPPROTO_ICMPV6 || work->fragment_position != NO_FRAGMENT) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, work->payload_offset, &work->byte, sizeof(work->byte)) != 0) {
        return false;
    }
    return work->byte == ND_SOLICITATION || work->byte == ND_ADVERTISEMENT;
}

/* Returns whether the packet's socket has another address than the packet's source, as when kube-proxy
 * translates the VIP for a pod in the host's network. */
static __always_inline bool kept_is_from_translated_socket(struct __sk_buff *skb,
                                                           const struct kept_work *work)
{
    __asm__ volatile("" : "+r"(skb)); /* Otherwise clang may keep a pointer to the field. */
    const volatile struct bpf_sock *sock = skb->sk;

    if (!sock || work->protocol != IPPROTO_TCP) {
        return false;
    }
    if (work->family == 4) {
        __u64 own = FRONT(sock->src_ip4);
        return own != 0 && own != work->source[0];
    }
    __u64 prefix = FRONT(sock->src_ip6[0]) | BACK(sock->src_ip6[1]);
    __u64 suffix = FRONT(sock->src_ip6[2]) | BACK(sock->src_ip6[3]);
    return prefix != 0 && (prefix != work->source[0] || suffix != work->source[1]);
}

/* Returns whether a keeper without a lease must drop the packet whose IP header has been read. It sends none
 * of its own from the VIP, so that the local route never serves a client. But it passes on the holder's
 * packets, and what another load balancer needs. */
static __always_inline bool kept_is_silenced(struct __sk_buff *skb, struct kept_work *work)
{
    if (skb->tc_index == OTHERS_MARK) {
        return false;
    }
    const struct fence_kept *entry = kept_lookup_routed_source(work);
    if (!entry) {
        return false;
    }
    if (!kept_is_abandoned(entry)) {
        return true;
    }
    return skb->ingress_ifindex == 0 && !kept_is_neighbour_discovery(skb, work) &&
           !kept_is_from_translated_socket(skb, work);
}

/* Returns the tc action for an outgoing frame, or KEPT_NOT_HANDLED. */
static __always_inline int kept_filter_outgoing(struct __sk_buff *skb, bool has_lease)
{
    struct kept_work work = {0};

    if (skb->protocol == bpf_htons(ETH_P_ARP)) {
        return kept_filter_outgoing_arp(skb, &work, has_lease);
    }
    if (!kept_read_ip(skb, &work, ETH_HLEN)) {
        return KEPT_NOT_HANDLED;
    }
    if (!has_lease && kept_is_silenced(skb, &work)) {
        return drop(FENCE_DROP_IP_OUT);
    }
    /* Only the reply to a segment of an unknown connection is a RST without ACK. */
    if (work.protocol != IPPROTO_TCP || !kept_has_only_flag(skb, &work, TCP_RST)) {
        return KEPT_NOT_HANDLED;
    }
    work.key.vip[0] = work.source[0];
    work.key.vip[1] = work.source[1];
    const struct fence_kept *entry = kept_lookup_vip(&work);
    if (entry && bpf_ktime_get_boot_ns() < entry->vip.grace_end_ns) {
        kept_record_reset(skb, &work);
        return TC_ACT_SHOT;
    }
    return KEPT_NOT_HANDLED;
}
