/* Relays or drops a misdirected packet: one that has arrived on a VIP's interface although this host does not
 * have the VIP. The host's stack must not get such a packet, because netfilter would apply DNAT to it
 * (docs/design/fence.md). The packet fence and the load balancer both include this file, after lease.bpf.h.
 */

/* These are values of skb->tc_index. */
#define DEFERRED_MARK 0x7620 /* The packet is misdirected, unless the load balancer handles it. */
#define RELAYED_MARK 0x7640  /* The packet is being relayed, and skb->hash identifies its previous hop. */

/* A process of this host sent the packet, and the load balancer redirected it to the ingress. */
#define LOCAL_ORIGIN_MARK 0x76c0

/* A deferred packet has its destination in the first four words of skb->cb. This word says whether the host
 * forwards such packets. */
#define CB_FORWARDS 4

#define IPV4_TTL_WORD_OFFSET 8 /* The word has the TTL, the protocol and the checksum. */
#define IPV6_TTL_WORD_OFFSET 4 /* The word has the length, the next header and the hop limit. */
#define IPV6_DESTINATION_OFFSET 24
#define MAC_TAIL_OFFSET 2 /* The last four bytes of a MAC address are enough to tell neighbours apart. */

/* FRONT() is a word whose first four bytes in memory are those of `half`. BACK() sets the last four. */
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define FRONT(half) ((__u64)(half))
#define BACK(half) ((__u64)(half) << 32)
#else
#define FRONT(half) ((__u64)(half) << 32)
#define BACK(half) ((__u64)(half))
#endif

/* The stack memory of these functions. It must begin as zeros, and the programs write only whole words of it;
 * see struct work in fence.bpf.c. */
struct relay
{
    union
    {
        __u64 words[2];
        __u32 halves[4];
    } destination;
    __u64 new_ttl_word;
    __be32 ttl_word;
    __u32 mac_tail;
};

/* Reads the destination of the IP header at `offset`. Returns its family, or 0 if there is no such header. */
static __always_inline __u64 relay_read_destination(struct __sk_buff *skb, struct relay *relay, __u32 offset)
{
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        long err = bpf_skb_load_bytes(skb, offset + offsetof(struct iphdr, daddr), &relay->destination,
                                      sizeof(__be32));
        return err == 0 ? 4 : 0;
    }
    if (skb->protocol == bpf_htons(ETH_P_IPV6)) {
        long err = bpf_skb_load_bytes(skb, offset + IPV6_DESTINATION_OFFSET, &relay->destination,
                                      sizeof(relay->destination));
        return err == 0 ? 6 : 0;
    }
    return 0;
}

/* Tells the daemon that a misdirected packet is dropped. Its destination must have been read. Only the first
 * packet writes, because all processors read the lease beside it. */
static __always_inline void relay_report_drop(const struct relay *relay)
{
    if (lease[FENCE_LEASE_DROPPED] == 0) {
        lease[FENCE_LEASE_DROPPED] = FENCE_DIGEST(relay->destination.words);
    }
}

/* Decrements the TTL of the IP header at `offset`. Returns false if the packet must be dropped. */
static __always_inline bool relay_decrement_ttl(struct __sk_buff *skb, struct relay *relay, __u32 offset)
{
    bool is_ipv4 = skb->protocol == bpf_htons(ETH_P_IP);

    offset += is_ipv4 ? IPV4_TTL_WORD_OFFSET : IPV6_TTL_WORD_OFFSET;
    if (bpf_skb_load_bytes(skb, offset, &relay->ttl_word, sizeof(relay->ttl_word)) != 0) {
        return false;
    }
    __u32 word = bpf_ntohl(relay->ttl_word);
    __u32 ttl = is_ipv4 ? word >> 24 : word & 0xff;
    if (ttl <= 1) {
        return false;
    }
    if (is_ipv4) {
        __u32 checksum = (word & 0xffff) + 0x100; /* RFC 1624 */
        checksum += checksum >= 0xffff;
        word = ((word & 0xffff0000) - (1u << 24)) | (checksum & 0xffff);
    } else {
        word--;
    }
    relay->new_ttl_word = FRONT(bpf_htonl(word));
    return bpf_skb_store_bytes(skb, offset, &relay->new_ttl_word, sizeof(word), BPF_F_RECOMPUTE_CSUM) == 0;
}

/* Routes an Ethernet frame out of the interface on which it has arrived. Returns the tc action. */
static __always_inline int relay_frame(struct __sk_buff *skb, struct relay *relay)
{
    if (bpf_skb_load_bytes(skb, ETH_ALEN + MAC_TAIL_OFFSET, &relay->mac_tail, sizeof(relay->mac_tail)) != 0) {
        return TC_ACT_SHOT;
    }
    if (!relay_decrement_ttl(skb, relay, ETH_HLEN)) {
        return TC_ACT_SHOT;
    }
    bpf_set_hash(skb, relay->mac_tail);
    skb->tc_index = RELAYED_MARK;
    return (int)bpf_redirect_neigh(skb->ifindex, NULL, 0, 0);
}

/* Returns whether a relayed frame at the egress is about to go back to its previous hop. A router with an
 * outdated route would send it here again, until its TTL expires. */
static __always_inline bool relay_is_loop(struct __sk_buff *skb, struct relay *relay)
{
    long err = bpf_skb_load_bytes(skb, MAC_TAIL_OFFSET, &relay->mac_tail, sizeof(relay->mac_tail));

    return err != 0 || relay->mac_tail == skb->hash;
}

/* Leaves a frame to the load balancer, which runs next. The destination must have been read. */
static __always_inline void relay_defer_frame(struct __sk_buff *skb, const struct relay *relay, bool forwards)
{
#pragma unroll
    for (int i = 0; i < CB_FORWARDS; i++) {
        skb->cb[i] = relay->destination.halves[i];
    }
    skb->cb[CB_FORWARDS] = forwards;
    skb->tc_index = DEFERRED_MARK;
}

/* Returns the tc action for a deferred frame that the load balancer would leave to the host's stack. */
static __always_inline int relay_finish_deferred_frame(struct __sk_buff *skb, struct relay *relay)
{
    skb->tc_index = 0;
    if (relay_read_destination(skb, relay, ETH_HLEN) == 0) {
        return TC_ACT_SHOT;
    }
#pragma unroll
    for (int i = 0; i < CB_FORWARDS; i++) {
        if (skb->cb[i] != relay->destination.halves[i]) {
            return TC_ACT_UNSPEC; /* The load balancer has addressed the packet to a backend on this host. */
        }
    }
    if (!skb->cb[CB_FORWARDS]) {
        relay_report_drop(relay);
        return TC_ACT_SHOT;
    }
    return relay_frame(skb, relay);
}
