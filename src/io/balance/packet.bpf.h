/* Part of balance.bpf.c: parses packets, reorders fragments, and rewrites addresses and ports. */

/* These macros convert between 32-bit halves and the 64-bit words of an address in memory order. */
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define AS_FIRST_HALF(half) ((__u64)(half))
#define AS_SECOND_HALF(half) ((__u64)(half) << 32)
#define FIRST_HALF(word) ((__u32)(word))
#define SECOND_HALF(word) ((__u32)((word) >> 32))
#define AS_LITTLE_ENDIAN(x) (x)
#else
#define AS_FIRST_HALF(half) ((__u64)(half) << 32)
#define AS_SECOND_HALF(half) ((__u64)(half))
#define FIRST_HALF(word) ((__u32)((word) >> 32))
#define SECOND_HALF(word) ((__u32)(word))
#define AS_LITTLE_ENDIAN(x) __builtin_bswap64(x)
#endif

/* Reads the IPv4 header and, in the same call, the start of the transport header, as most packets are long
 * enough. */
static __always_inline bool read_ipv4_header(struct __sk_buff *skb, struct work *work)
{
    work->has_more =
        bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4) + TCP_HEAD_SIZE) == 0;
    if (!work->has_more && bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4)) != 0) {
        return false;
    }
    work->packet.source[0] = AS_FIRST_HALF(work->ip4.saddr);
    work->packet.source[1] = 0;
    work->packet.target[0] = AS_FIRST_HALF(work->ip4.daddr);
    work->packet.target[1] = 0;
    work->packet.protocol = work->ip4.protocol;
    work->packet.family = 4;
    work->transport = sizeof(struct ethhdr) + work->ip4.ihl * 4;
    return true;
}

/* The addresses begin at this 32-bit word of the IPv6 header. They are copied as words, because copying bytes
 * takes four times as many instructions. */
#define IPV6_ADDRESSES_WORD 2

static __always_inline bool read_ipv6_header(struct __sk_buff *skb, struct work *work)
{
    work->has_more =
        bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6) + TCP_HEAD_SIZE) == 0;
    if (!work->has_more && bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6)) != 0) {
        return false;
    }
    __builtin_memcpy(work->packet.source, work->words + IPV6_ADDRESSES_WORD, 32);
    work->packet.protocol = work->ip6[6];
    work->packet.family = 6;
    work->transport = sizeof(struct ethhdr) + sizeof(work->ip6);
    return true;
}

static __always_inline bool read_ip_header(struct __sk_buff *skb, struct work *work)
{
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        return read_ipv4_header(skb, work);
    }
    return skb->protocol == bpf_htons(ETH_P_IPV6) && read_ipv6_header(skb, work);
}

/* At most this many option headers precede the payload: hop-by-hop, and destination options before and after
 * a routing header (RFC 8200, 4.1). Packets with a routing header are left to the host. */
#define IPV6_OPTION_HEADERS_MAX 3

/* Skips the IPv6 option headers before the transport header or the fragment header. */
static __always_inline void skip_ipv6_options(struct __sk_buff *skb, struct work *work)
{
#pragma unroll
    for (int i = 0; i < IPV6_OPTION_HEADERS_MAX; i++) {
        if ((work->packet.protocol != IPPROTO_HOPOPTS && work->packet.protocol != IPPROTO_DSTOPTS) ||
            bpf_skb_load_bytes(skb, work->transport, work->fragment_header, 2) != 0) {
            return;
        }
        work->packet.protocol = work->fragment_header[0];
        work->transport += (work->fragment_header[1] + 1u) * 8;
    }
}

#define WHOLE_PACKET 0
#define FIRST_FRAGMENT 1
#define LATER_FRAGMENT 2

/* Returns WHOLE_PACKET, FIRST_FRAGMENT or LATER_FRAGMENT. For IPv6 it also finds the protocol after the
 * extension headers. */
static __always_inline int read_fragment_info(struct __sk_buff *skb, struct work *work)
{
    __u32 offset, more;
    if (work->packet.family == 4) {
        __u32 field = bpf_ntohs(work->ip4.frag_off);
        offset = (field & 0x1fff) * 8;
        more = field & 0x2000;
        work->fragment.number = work->ip4.id;
    } else {
        skip_ipv6_options(skb, work);
        if (work->packet.protocol != IPPROTO_FRAGMENT ||
            bpf_skb_load_bytes(skb, work->transport, work->fragment_header, sizeof(work->fragment_header)) !=
                0) {
            return WHOLE_PACKET;
        }
        offset = (__u32)work->fragment_header[2] << 8 | (work->fragment_header[3] & 0xf8);
        more = work->fragment_header[3] & 1;
        __builtin_memcpy(&work->fragment.number, work->fragment_header + 4, 4);
        work->packet.protocol = work->fragment_header[0];
        work->transport += sizeof(work->fragment_header);
    }
    work->offset = offset;
    const int kind_at_offset_zero = more ? FIRST_FRAGMENT : WHOLE_PACKET;
    return offset ? LATER_FRAGMENT : kind_at_offset_zero;
}

static __always_inline void make_fragment_key(struct work *work)
{
    work->fragment.source[0] = work->packet.source[0];
    work->fragment.source[1] = work->packet.source[1];
    work->fragment.target[0] = work->packet.target[0];
    work->fragment.target[1] = work->packet.target[1];
    work->fragment.protocol = work->packet.protocol;
    work->fragment.family = work->packet.family;
}

/* Returns the position of the TCP or UDP header in work->words, or NULL if options or extension headers
 * precede it. */
static __always_inline __u32 *find_transport_header(struct work *work)
{
    if (work->packet.family == 4) {
        return work->transport == ETH_HLEN + sizeof(work->ip4) ? work->words + sizeof(work->ip4) / 4 : NULL;
    }
    return work->transport == ETH_HLEN + sizeof(work->ip6) ? work->words + sizeof(work->ip6) / 4 : NULL;
}

static __always_inline bool read_transport_header(struct __sk_buff *skb, struct work *work)
{
    const __u32 *from = NULL;
    if (work->has_more) {
        from = find_transport_header(work);
    }
    if (from) {
        __u32 *to = (__u32 *)&work->head;
        to[0] = from[0];
        to[1] = from[1];
        to[2] = from[2];
        to[3] = from[3]; /* Only the first half of this word is used. */
        return true;
    }
    return work->packet.protocol == IPPROTO_TCP
               ? bpf_skb_load_bytes(skb, work->transport, &work->head, TCP_HEAD_SIZE) == 0
               : bpf_skb_load_bytes(skb, work->transport, &work->head, sizeof(work->ports)) == 0;
}

/* Reads the ports and TCP flags. Returns false if the packet is neither TCP nor UDP, is truncated, or is a
 * fragment whose first fragment has not been seen. */
static __always_inline bool read_ports(struct __sk_buff *skb, struct work *work)
{
    int fragment = read_fragment_info(skb, work);
    __u32 *ports = NULL;
    work->tcp_flags = 0;
    work->is_first_fragment = false;
    work->has_transport = fragment != LATER_FRAGMENT;
    work->is_fragment = false;
    if (work->packet.protocol != IPPROTO_TCP && work->packet.protocol != IPPROTO_UDP) {
        return false;
    }
    work->is_fragment = fragment;
    if (fragment == LATER_FRAGMENT) {
        make_fragment_key(work);
        ports = bpf_map_lookup_elem(&fragments, &work->fragment);
        if (!ports) {
            return false;
        }
        work->packet.source_port = (__u16)*ports;
        work->packet.target_port = (__u16)(*ports >> 16);
        return true;
    }
    if (!read_transport_header(skb, work)) {
        return false;
    }
    work->tcp_flags = work->packet.protocol == IPPROTO_TCP ? work->head.flags : 0;
    work->packet.source_port = work->head.source;
    work->packet.target_port = work->head.target;
    work->is_first_fragment = fragment == FIRST_FRAGMENT;
    return true;
}

/* Stores the ports of a first fragment, for the later fragments of its datagram. */
static __always_inline void store_fragment_ports(struct work *work)
{
    if (work->is_first_fragment) {
        make_fragment_key(work);
        work->both_ports = (__u32)work->packet.source_port | (__u32)work->packet.target_port << 16;
        bpf_map_update_elem(&fragments, &work->fragment, &work->both_ports, BPF_ANY);
    }
}

/* Writes the reverse of the packet's tuple to work->reply. */
static __always_inline void build_reversed_tuple(struct work *work)
{
    work->reply.source[0] = work->packet.target[0];
    work->reply.source[1] = work->packet.target[1];
    work->reply.target[0] = work->packet.source[0];
    work->reply.target[1] = work->packet.source[1];
    work->reply.source_port = work->packet.target_port;
    work->reply.target_port = work->packet.source_port;
    work->reply.protocol = work->packet.protocol;
    work->reply.family = work->packet.family;
}

static __always_inline void build_service_key(struct work *work, const __u64 addr[2], __u16 port,
                                              __u16 protocol)
{
    work->service.bits = SERVICE_KEY_BITS;
    work->service.protocol = protocol;
    work->service.family = work->packet.family;
    work->service.vip[0] = addr[0];
    work->service.vip[1] = addr[1];
    work->service.port = port;
}

/* Returns the packet's size according to its IP header. The frame may be longer because of padding. */
static __always_inline __u32 get_ip_packet_size(const struct work *work)
{
    return work->packet.family == 4 ? bpf_ntohs(work->ip4.tot_len)
                                    : sizeof(work->ip6) + ((__u32)work->ip6[4] << 8 | work->ip6[5]);
}

/* Returns the index in the map `early` for the current datagram's fragment with this offset. */
static __always_inline __u32 get_early_fragment_index(const struct work *work, __u32 offset)
{
    return (__u32)(slot_mix_bits(AS_LITTLE_ENDIAN(work->fragment.source[0])) % EARLY_CLIENTS) *
               EARLY_OFFSETS +
           offset / 8 % EARLY_OFFSETS;
}

/* Stores a fragment that has arrived before its datagram's first one. Returns false if it is too large or
 * cannot be stored. */
static __always_inline bool store_early_fragment(struct __sk_buff *skb, struct work *work)
{
    __u64 size = get_ip_packet_size(work);
    __u32 at = get_early_fragment_index(work, work->offset);
    if (size > sizeof(work->early.packet)) {
        return false;
    }
    /* Without this barrier the compiler merges both size checks into one that the verifier cannot follow. */
    __asm__ volatile("" : "+r"(size));
    if (size < sizeof(struct iphdr) || bpf_skb_load_bytes(skb, ETH_HLEN, work->early.packet, size) != 0) {
        return false;
    }
    work->early.datagram = work->fragment;
    work->early.offset = (__u16)work->offset;
    work->early.size = (__u16)size;
    work->early.until_ns = work->now_ns + EARLY_TIMEOUT_NS;
    return bpf_map_update_elem(&early, &at, &work->early, BPF_F_LOCK) == 0;
}

static __always_inline bool is_expected_fragment(const struct early *early, const struct work *work,
                                                 __u32 offset)
{
    return early->offset == offset && early->datagram.number == work->fragment.number &&
           early->datagram.protocol == work->fragment.protocol &&
           early->datagram.family == work->fragment.family &&
           early->datagram.source[0] == work->fragment.source[0] &&
           early->datagram.source[1] == work->fragment.source[1] &&
           early->datagram.target[0] == work->fragment.target[0] &&
           early->datagram.target[1] == work->fragment.target[1] && early->until_ns > work->now_ns;
}

/* Moves the fragment that follows the current one into work->early. Returns false if that fragment is not
 * waiting. */
static __always_inline bool fetch_next_fragment(struct work *work)
{
    __u32 offset = work->offset + get_ip_packet_size(work) + ETH_HLEN - work->transport;
    __u32 at = get_early_fragment_index(work, offset);
    struct early *next = bpf_map_lookup_elem(&early, &at);
    if (!next || !is_expected_fragment(next, work, offset)) {
        return false;
    }
    bpf_spin_lock(&next->lock);
    bool is_next = is_expected_fragment(next, work, offset);
    if (is_next) {
        next->until_ns = 0;
        work->early.size = next->size;
        /* The compiler cannot inline a copy of the whole fragment, so it is copied in two halves. */
        __builtin_memcpy(work->early.packet, next->packet, sizeof(next->packet) / 2);
        __builtin_memcpy(work->early.packet + EARLY_WORDS / 2, next->packet + EARLY_WORDS / 2,
                         sizeof(next->packet) / 2);
    }
    bpf_spin_unlock(&next->lock);
    return is_next;
}

/*
 * Puts IP fragments in order, because only the first one has the ports. A fragment that arrives before the
 * first is stored. When a fragment can be forwarded and the next one is stored already, both are reinjected
 * at the ingress: first a clone of the current fragment, then the stored one. Returns NOT_HANDLED if the
 * packet is to be processed now.
 */
static __noinline int reorder_fragments(struct __sk_buff *skb, struct work *work)
{
    __u32 from = skb->ifindex;
    /* The barrier makes the compiler read skb->ifindex only here. */
    __asm__ volatile("" : "+r"(from));
    work->now_ns = bpf_ktime_get_boot_ns();
    if (!work->has_ports) {
        if (!store_early_fragment(skb, work)) {
            return NOT_HANDLED;
        }
        /* If the first fragment has arrived meanwhile on another CPU, this one is processed again. */
        if (bpf_map_lookup_elem(&fragments, &work->fragment)) {
            return (int)bpf_redirect(from, BPF_F_INGRESS);
        }
        return TC_ACT_SHOT;
    }
    if (!fetch_next_fragment(work) || bpf_clone_redirect(skb, from, BPF_F_INGRESS) != 0) {
        return NOT_HANDLED;
    }
    __u64 size = work->early.size;
    if (size > sizeof(work->early.packet)) {
        return TC_ACT_SHOT;
    }
    __asm__ volatile("" : "+r"(size));
    if (size < sizeof(struct iphdr) || bpf_skb_change_tail(skb, ETH_HLEN + size, 0) != 0 ||
        bpf_skb_store_bytes(skb, ETH_HLEN, work->early.packet, size, BPF_F_RECOMPUTE_CSUM) != 0) {
        return TC_ACT_SHOT;
    }
    return (int)bpf_redirect(from, BPF_F_INGRESS);
}

static __always_inline int update_l4_checksum(struct __sk_buff *skb, __u32 offset, __u64 flags, bool ipv6,
                                              __s64 difference)
{
    if (ipv6 && bpf_l4_csum_replace(skb, offset, 0, (__u64)difference,
                                    flags | BPF_F_PSEUDO_HDR | CHECKSUM_IPV6) == 0) {
        return 0;
    }
    return (int)bpf_l4_csum_replace(skb, offset, 0, (__u64)difference, flags | BPF_F_PSEUDO_HDR);
}

#define HOP_LIMIT_OFFSET 7 /* offset of the hop limit in the IPv6 header; the addresses follow it */

/* Updates the IPv4 header checksum incrementally (RFC 1624). `difference` is a one's complement sum of 16-bit
 * words. */
static __always_inline void update_ipv4_checksum(struct work *work, __u32 difference)
{
    __u64 sum = (__u64)difference + (__u16)~work->ip4.check;
    sum = (sum & 0xffff) + (sum >> 16);
    sum = (sum & 0xffff) + (sum >> 16);
    work->ip4.check = (__u16) ~(sum + (sum >> 16));
}

/* Decrements the TTL or hop limit in `work`; the caller writes the header back. Returns false if it has
 * expired, which may mean a routing loop. */
static __always_inline bool decrement_ttl(struct __sk_buff *skb, struct work *work)
{
    if (work->packet.family == 6) {
        /* IPv6 has no header checksum that compensates for the change, so the checksum that the network card
         * has computed over the whole packet is updated. */
        bpf_csum_update(skb, ~(__u32)bpf_htons(1));
        const __u8 hop_limit = work->ip6[HOP_LIMIT_OFFSET];
        work->ip6[HOP_LIMIT_OFFSET] = hop_limit - 1;
        return hop_limit > 1;
    }
    update_ipv4_checksum(work, (__u16)~bpf_htons(0x100));
    const __u8 ttl = work->ip4.ttl;
    work->ip4.ttl = ttl - 1;
    return ttl > 1;
}

/* Returns the checksum difference between the old and the new IPv4 addresses, as bpf_csum_diff() would. */
static __always_inline __u32 compute_ipv4_checksum_diff(const struct work *work)
{
    __u64 sum = (__u64)~FIRST_HALF(work->packet.source[0]) + (__u64)~FIRST_HALF(work->packet.target[0]) +
                FIRST_HALF(work->next.source[0]) + FIRST_HALF(work->next.target[0]);
    sum = (sum & 0xffffffff) + (sum >> 32);
    return (__u32)(sum + (sum >> 32));
}

/* Rewrites the packet's addresses and ports from work->packet to work->next, and writes the MAC addresses in
 * work->frame. Returns 0 on success. */
static __always_inline int rewrite_packet(struct __sk_buff *skb, struct work *work)
{
    bool tcp = work->packet.protocol == IPPROTO_TCP;
    bool ipv6 = work->packet.family == 6;
    __u32 *ports = NULL;
    __s64 difference;
    if (ipv6) {
        difference = bpf_csum_diff((__be32 *)work->packet.source, 32, (__be32 *)work->next.source, 32, 0);
    } else {
        difference = compute_ipv4_checksum_diff(work);
    }
    int err = 0;
    if (work->has_transport) {
        __u32 checksum = work->transport + (tcp ? 16 : 6);
        __u64 flags = tcp ? 0 : BPF_F_MARK_MANGLED_0;
        __u32 before = (__u32)work->packet.source_port | (__u32)work->packet.target_port << 16;
        __u32 after = (__u32)work->next.source_port | (__u32)work->next.target_port << 16;
        err |= update_l4_checksum(skb, checksum, flags, ipv6, difference);
        if (before != after) {
            err |= (int)bpf_l4_csum_replace(skb, checksum, before, after, flags | 4);
            work->ports[0] = work->next.source_port;
            work->ports[1] = work->next.target_port;
            ports = find_transport_header(work);
            if (ports) { /* The ports are written later, with the IP header. */
                __builtin_memcpy(ports, work->ports, sizeof(work->ports));
            } else {
                err |= (int)bpf_skb_store_bytes(skb, work->transport, work->ports, sizeof(work->ports), 0);
            }
        }
    }
    if (ipv6) {
        __builtin_memcpy(work->words + IPV6_ADDRESSES_WORD, work->next.source, 32);
        return err | (ports ? (int)bpf_skb_store_bytes(skb, 0, work->frame,
                                                       ETH_HLEN + sizeof(work->ip6) + sizeof(work->ports), 0)
                            : (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6), 0));
    }
    update_ipv4_checksum(work, (__u32)difference);
    work->ip4.saddr = FIRST_HALF(work->next.source[0]);
    work->ip4.daddr = FIRST_HALF(work->next.target[0]);
    return err | (ports ? (int)bpf_skb_store_bytes(skb, 0, work->frame,
                                                   ETH_HLEN + sizeof(work->ip4) + sizeof(work->ports), 0)
                        : (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4), 0));
}

#define OPTION_MSS 2

/*
 * Lowers the MSS option of a SYN (RFC 9293, 3.7.1) to fit this host's interfaces, because no router on the
 * path would report their smaller MTU. Only the first TCP option is examined, because all common senders put
 * the MSS first. Returns false if the packet cannot be changed.
 */
static __always_inline bool clamp_tcp_mss(struct __sk_buff *skb, struct work *work)
{
    __u32 zero = 0;
    __u32 headers = work->packet.family == 4 ? 40 : 60;
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!setting || setting->mtu <= headers ||
        bpf_skb_load_bytes(skb, work->transport + TCP_OPTIONS_OFFSET, work->mac, 4) != 0 ||
        work->mac[0] != OPTION_MSS || work->mac[1] != 4) {
        return true;
    }
    __u32 size = (__u32)work->mac[2] << 8 | work->mac[3];
    __u32 mss_max = setting->mtu - headers;
    if (size <= mss_max) {
        return true;
    }
    work->ports[0] = bpf_htons((__u16)mss_max);
    return bpf_l4_csum_replace(skb, work->transport + 16, bpf_htons((__u16)size), bpf_htons((__u16)mss_max),
                               2) == 0 &&
           bpf_skb_store_bytes(skb, work->transport + TCP_OPTIONS_OFFSET + 2, work->ports, 2, 0) == 0;
}

/* Returns the MAC address at the offset `first` of the Ethernet header: 0 for the destination, ETH_ALEN for
 * the source. */
static __always_inline __u64 read_mac_address(const struct work *work, int first)
{
    __u64 mac = 0;
#pragma unroll
    for (int i = 0; i < ETH_ALEN; i++) {
        mac = mac << 8 | work->frame[first + i];
    }
    return mac;
}
