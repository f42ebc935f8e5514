/* Part of balance.bpf.c: reading a packet, and changing it. */

/* ---------------------------------------------------------------- reading a packet */

#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define FRONT(half) ((__u64)(half))
#define BACK(half) ((__u64)(half) << 32)
#define FIRST_HALF(word) ((__u32)(word))
#define SECOND_HALF(word) ((__u32)((word) >> 32))
#define WORD(x) (x)
#else
#define FRONT(half) ((__u64)(half) << 32)
#define BACK(half) ((__u64)(half))
#define FIRST_HALF(word) ((__u32)((word) >> 32))
#define SECOND_HALF(word) ((__u32)(word))
#define WORD(x) __builtin_bswap64(x)
#endif

/* With the header behind it in one go, as most packets are long enough. */
static __always_inline bool read_ipv4(struct __sk_buff *skb, struct work *work)
{
    work->has_more = bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4) + TCP_HEAD_SIZE) == 0;
    if (!work->has_more && bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4)) != 0) {
        return false;
    }
    work->packet.source[0] = FRONT(work->ip4.saddr);
    work->packet.source[1] = 0;
    work->packet.target[0] = FRONT(work->ip4.daddr);
    work->packet.target[1] = 0;
    work->packet.protocol = work->ip4.protocol;
    work->packet.family = 4;
    work->transport = sizeof(struct ethhdr) + work->ip4.ihl * 4;
    return true;
}

#define IPV6_ADDRESSES 2 /* as words of the header; copied as such, for bytes take four times as many instructions */

static __always_inline bool read_ipv6(struct __sk_buff *skb, struct work *work)
{
    work->has_more = bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6) + TCP_HEAD_SIZE) == 0;
    if (!work->has_more && bpf_skb_load_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6)) != 0) {
        return false;
    }
    __builtin_memcpy(work->packet.source, work->words + IPV6_ADDRESSES, 32);
    work->packet.protocol = work->ip6[6];
    work->packet.family = 6;
    work->transport = sizeof(struct ethhdr) + sizeof(work->ip6);
    return true;
}

static __always_inline bool read_addresses(struct __sk_buff *skb, struct work *work)
{
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        return read_ipv4(skb, work);
    }
    return skb->protocol == bpf_htons(ETH_P_IPV6) && read_ipv6(skb, work);
}

#define OPTIONS_MAX 3 /* RFC 8200, 4.1: for each hop, and for the receiver before and after a routing header, which is left to the host */

/* Options of IPv6 that stand before the ports, or before a fragment's header. */
static __always_inline void pass_options(struct __sk_buff *skb, struct work *work)
{
#pragma unroll
    for (int i = 0; i < OPTIONS_MAX; i++) {
        if ((work->packet.protocol != IPPROTO_HOPOPTS && work->packet.protocol != IPPROTO_DSTOPTS) ||
            bpf_skb_load_bytes(skb, work->transport, work->fragment_header, 2) != 0) {
            return;
        }
        work->packet.protocol = work->fragment_header[0];
        work->transport += (work->fragment_header[1] + 1u) * 8;
    }
}

/* Whether it is a fragment: 0 no, 1 the first, 2 a later one. Of IPv6, the protocol is found behind the header. */
static __always_inline int read_fragment(struct __sk_buff *skb, struct work *work)
{
    __u32 offset, more;
    if (work->packet.family == 4) {
        __u32 field = bpf_ntohs(work->ip4.frag_off);
        offset = (field & 0x1fff) * 8;
        more = field & 0x2000;
        work->fragment.number = work->ip4.id;
    } else {
        pass_options(skb, work);
        if (work->packet.protocol != IPPROTO_FRAGMENT ||
            bpf_skb_load_bytes(skb, work->transport, work->fragment_header, sizeof(work->fragment_header)) != 0) {
            return 0;
        }
        offset = (__u32)work->fragment_header[2] << 8 | (work->fragment_header[3] & 0xf8);
        more = work->fragment_header[3] & 1;
        __builtin_memcpy(&work->fragment.number, work->fragment_header + 4, 4);
        work->packet.protocol = work->fragment_header[0];
        work->transport += sizeof(work->fragment_header);
    }
    work->offset = offset;
    return offset ? 2 : more ? 1 : 0;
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

/* Where the header of TCP or UDP lies in work->words, if it was read with that of IP; NULL: elsewhere, as there are options. */
static __always_inline __u32 *transport_words(struct work *work)
{
    if (work->packet.family == 4) {
        return work->transport == ETH_HLEN + sizeof(work->ip4) ? work->words + sizeof(work->ip4) / 4 : NULL;
    }
    return work->transport == ETH_HLEN + sizeof(work->ip6) ? work->words + sizeof(work->ip6) / 4 : NULL;
}

static __always_inline bool read_head(struct __sk_buff *skb, struct work *work)
{
    const __u32 *from = work->has_more ? transport_words(work) : NULL;
    if (from) {
        __u32 *to = (__u32 *)&work->head;
        to[0] = from[0];
        to[1] = from[1];
        to[2] = from[2];
        to[3] = from[3]; /* its second half is not read */
        return true;
    }
    return work->packet.protocol == IPPROTO_TCP ? bpf_skb_load_bytes(skb, work->transport, &work->head, TCP_HEAD_SIZE) == 0
                                                : bpf_skb_load_bytes(skb, work->transport, &work->head, sizeof(work->ports)) == 0;
}

/* Ports and flags; false: neither TCP nor UDP, or cut short, or a fragment whose first one was not seen. */
static __always_inline bool read_ports(struct __sk_buff *skb, struct work *work)
{
    int fragment = read_fragment(skb, work);
    __u32 *ports = NULL;
    work->tcp_flags = 0;
    work->is_first = false;
    work->has_transport = fragment != 2;
    work->is_fragment = false;
    if (work->packet.protocol != IPPROTO_TCP && work->packet.protocol != IPPROTO_UDP) {
        return false;
    }
    work->is_fragment = fragment;
    if (fragment == 2) {
        make_fragment_key(work);
        ports = bpf_map_lookup_elem(&fragments, &work->fragment);
        if (!ports) {
            return false;
        }
        work->packet.source_port = (__u16)*ports;
        work->packet.target_port = (__u16)(*ports >> 16);
        return true;
    }
    if (!read_head(skb, work)) {
        return false;
    }
    work->tcp_flags = work->packet.protocol == IPPROTO_TCP ? work->head.flags : 0;
    work->packet.source_port = work->head.source;
    work->packet.target_port = work->head.target;
    work->is_first = fragment == 1;
    return true;
}

/* For the fragments behind a first one. */
static __always_inline void keep_ports(struct work *work)
{
    if (work->is_first) {
        make_fragment_key(work);
        work->both_ports = (__u32)work->packet.source_port | (__u32)work->packet.target_port << 16;
        bpf_map_update_elem(&fragments, &work->fragment, &work->both_ports, BPF_ANY);
    }
}

/* Of the packet, as its header says: a short frame has more. */
static __always_inline __u32 packet_size(const struct work *work)
{
    return work->packet.family == 4 ? bpf_ntohs(work->ip4.tot_len) : sizeof(work->ip6) + ((__u32)work->ip6[4] << 8 | work->ip6[5]);
}

/* Where the datagram's fragment with this offset waits. */
static __always_inline __u32 early_at(const struct work *work, __u32 offset)
{
    return (__u32)(slot_mix(WORD(work->fragment.source[0])) % EARLY_CLIENTS) * EARLY_OFFSETS + offset / 8 % EARLY_OFFSETS;
}

/* False: it is too large. */
static __always_inline bool keep_early(struct __sk_buff *skb, struct work *work)
{
    __u64 size = packet_size(work);
    __u32 at = early_at(work, work->offset);
    if (size > sizeof(work->early.packet)) {
        return false;
    }
    __asm__ volatile("" : "+r"(size)); /* else the compiler makes one comparison of both, which the verifier does not understand */
    if (size < sizeof(struct iphdr) || bpf_skb_load_bytes(skb, ETH_HLEN, work->early.packet, size) != 0) {
        return false;
    }
    work->early.datagram = work->fragment;
    work->early.offset = (__u16)work->offset;
    work->early.size = (__u16)size;
    work->early.until_ns = work->now_ns + EARLY_NS;
    return bpf_map_update_elem(&early, &at, &work->early, BPF_F_LOCK) == 0;
}

static __always_inline bool is_of_datagram(const struct early *early, const struct work *work, __u32 offset)
{
    return early->offset == offset && early->datagram.number == work->fragment.number && early->datagram.protocol == work->fragment.protocol &&
           early->datagram.family == work->fragment.family && early->datagram.source[0] == work->fragment.source[0] &&
           early->datagram.source[1] == work->fragment.source[1] && early->datagram.target[0] == work->fragment.target[0] &&
           early->datagram.target[1] == work->fragment.target[1] && early->until_ns > work->now_ns;
}

/* The one behind this one, into work->early, if it waits. */
static __always_inline bool take_early(struct work *work)
{
    __u32 offset = work->offset + packet_size(work) + ETH_HLEN - work->transport, at = early_at(work, offset);
    struct early *next = bpf_map_lookup_elem(&early, &at);
    if (!next || !is_of_datagram(next, work, offset)) {
        return false;
    }
    bpf_spin_lock(&next->lock);
    bool is_next = is_of_datagram(next, work, offset);
    if (is_next) {
        next->until_ns = 0;
        work->early.size = next->size;
        __builtin_memcpy(work->early.packet, next->packet, sizeof(next->packet) / 2); /* as much as the compiler copies in one go */
        __builtin_memcpy(work->early.packet + EARLY_WORDS / 2, next->packet + EARLY_WORDS / 2, sizeof(next->packet) / 2);
    }
    bpf_spin_unlock(&next->lock);
    return is_next;
}

/* Only the first fragment has the ports. One that comes before it waits, and each one that goes on fetches the one behind it: it comes in once more, and
 * then that one. NOT_TAKEN: it goes on. */
static __noinline int in_order(struct __sk_buff *skb, struct work *work)
{
    __u32 from = skb->ifindex;
    __asm__ volatile("" : "+r"(from)); /* read here only */
    work->now_ns = bpf_ktime_get_boot_ns();
    if (!work->has_ports) {
        if (!keep_early(skb, work)) {
            return NOT_TAKEN;
        }
        return bpf_map_lookup_elem(&fragments, &work->fragment) ? (int)bpf_redirect(from, BPF_F_INGRESS) : TC_ACT_SHOT; /* it has come meanwhile */
    }
    if (!take_early(work) || bpf_clone_redirect(skb, from, BPF_F_INGRESS) != 0) {
        return NOT_TAKEN;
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

/* ---------------------------------------------------------------- changing it */

static __always_inline int change_checksum(struct __sk_buff *skb, __u32 offset, __u64 flags, bool ipv6, __s64 difference)
{
    if (ipv6 && bpf_l4_csum_replace(skb, offset, 0, (__u64)difference, flags | BPF_F_PSEUDO_HDR | CHECKSUM_IPV6) == 0) {
        return 0;
    }
    return (int)bpf_l4_csum_replace(skb, offset, 0, (__u64)difference, flags | BPF_F_PSEUDO_HDR);
}

#define HOPS_OFFSET 7 /* of the hop limit in an IPv6 header; the addresses follow */

/* RFC 1624: `difference` is a sum of 16-bit words, as everything about checksums. */
static __always_inline void change_ipv4_checksum(struct work *work, __u32 difference)
{
    __u64 sum = (__u64)difference + (__u16)~work->ip4.check;
    sum = (sum & 0xffff) + (sum >> 16);
    sum = (sum & 0xffff) + (sum >> 16);
    work->ip4.check = (__u16)~(sum + (sum >> 16));
}

/* One router more has seen it; false: it has seen enough, and may be going round. The packet has it when its header is written. */
static __always_inline bool count_down(struct __sk_buff *skb, struct work *work)
{
    if (work->packet.family == 6) {
        bpf_csum_update(skb, ~(__u32)bpf_htons(1)); /* of the whole packet, if the card has made one: no header's checksum balances this */
        return work->ip6[HOPS_OFFSET]-- > 1;
    }
    change_ipv4_checksum(work, (__u16)~bpf_htons(0x100));
    return work->ip4.ttl-- > 1;
}

/* Of the addresses; what bpf_csum_diff() would say. */
static __always_inline __u32 difference4(const struct work *work)
{
    __u64 sum = (__u64)~FIRST_HALF(work->packet.source[0]) + (__u64)~FIRST_HALF(work->packet.target[0]) +
                FIRST_HALF(work->next.source[0]) + FIRST_HALF(work->next.target[0]);
    sum = (sum & 0xffffffff) + (sum >> 32);
    return (__u32)(sum + (sum >> 32));
}

/* Makes of work->packet, which it is, work->next; with the frame's MAC addresses. */
static __always_inline int rewrite(struct __sk_buff *skb, struct work *work)
{
    bool tcp = work->packet.protocol == IPPROTO_TCP, ipv6 = work->packet.family == 6;
    __u32 *ports = NULL;
    __s64 difference = ipv6 ? bpf_csum_diff((__be32 *)work->packet.source, 32, (__be32 *)work->next.source, 32, 0) : difference4(work);
    int r = 0;
    if (work->has_transport) {
        __u32 checksum = work->transport + (tcp ? 16 : 6);
        __u64 flags = tcp ? 0 : BPF_F_MARK_MANGLED_0;
        __u32 before = (__u32)work->packet.source_port | (__u32)work->packet.target_port << 16;
        __u32 after = (__u32)work->next.source_port | (__u32)work->next.target_port << 16;
        r |= change_checksum(skb, checksum, flags, ipv6, difference);
        if (before != after) {
            r |= (int)bpf_l4_csum_replace(skb, checksum, before, after, flags | 4);
            work->ports[0] = work->next.source_port;
            work->ports[1] = work->next.target_port;
            ports = transport_words(work);
            if (ports) { /* written with the IP header */
                __builtin_memcpy(ports, work->ports, sizeof(work->ports));
            } else {
                r |= (int)bpf_skb_store_bytes(skb, work->transport, work->ports, sizeof(work->ports), 0);
            }
        }
    }
    if (ipv6) {
        __builtin_memcpy(work->words + IPV6_ADDRESSES, work->next.source, 32);
        return r | (ports ? (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6) + sizeof(work->ports), 0)
                          : (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip6), 0));
    }
    change_ipv4_checksum(work, (__u32)difference);
    work->ip4.saddr = FIRST_HALF(work->next.source[0]);
    work->ip4.daddr = FIRST_HALF(work->next.target[0]);
    return r | (ports ? (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4) + sizeof(work->ports), 0)
                      : (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + sizeof(work->ip4), 0));
}

#define OPTION_MSS 2

/* When a connection is opened, both ends hear how large a segment may be (RFC 9293, 3.7.1). An interface of this host may take less, and no
 * router is there to tell the sender. The option comes first with every usual sender. */
static __always_inline bool limit_segments(struct __sk_buff *skb, struct work *work)
{
    __u32 zero = 0, headers = work->packet.family == 4 ? 40 : 60;
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!setting || setting->mtu <= headers ||
        bpf_skb_load_bytes(skb, work->transport + TCP_OPTIONS_OFFSET, work->mac, 4) != 0 || work->mac[0] != OPTION_MSS || work->mac[1] != 4) {
        return true;
    }
    __u32 size = (__u32)work->mac[2] << 8 | work->mac[3], most = setting->mtu - headers;
    if (size <= most) {
        return true;
    }
    work->ports[0] = bpf_htons((__u16)most);
    return bpf_l4_csum_replace(skb, work->transport + 16, bpf_htons((__u16)size), bpf_htons((__u16)most), 2) == 0 &&
           bpf_skb_store_bytes(skb, work->transport + TCP_OPTIONS_OFFSET + 2, work->ports, 2, 0) == 0;
}

/* Of the frame's sender; first 0: its receiver. */
static __always_inline __u64 read_mac(const struct work *work, int first)
{
    __u64 mac = 0;
#pragma unroll
    for (int i = 0; i < ETH_ALEN; i++) {
        mac = mac << 8 | work->frame[first + i];
    }
    return mac;
}
