/* Part of balance.bpf.c: forwards packets to the next hop, and keeps the fast-path and next-hop caches. */

static __always_inline bool is_same_tuple(const struct tuple *a, const struct tuple *b)
{
    const __u64 *x = (const __u64 *)a;
    const __u64 *y = (const __u64 *)b;
    return x[4] == y[4] && x[0] == y[0] && x[2] == y[2] && x[1] == y[1] && x[3] == y[3];
}

/* Returns whether a packet may use the fast path. SYN, FIN and RST segments and all fragments need the full
 * lookups. */
static __always_inline bool may_use_fast_path(const struct work *work)
{
    return work->has_transport && !work->is_first_fragment &&
           !(work->tcp_flags & (TCP_SYN | TCP_FIN | TCP_RST));
}

/* Returns the fast-path entry to which the packet's tuple hashes. The entry may belong to another tuple. */
static __always_inline struct path *find_fast_path_entry(struct work *work)
{
    const __u64 *words = (const __u64 *)&work->packet;
    work->path_index =
        (__u32)((words[0] ^ words[1] ^ words[2] * 31 ^ words[3] * 31 ^ words[4] * 961) * 0x9e3779b97f4a7c15 >>
                32) %
        PATHS_N;
    return bpf_map_lookup_elem(&paths, &work->path_index);
}

static __always_inline bool has_same_source_mac(const struct path *path, const struct work *work)
{
    __u8 differs = 0;
#pragma unroll
    for (int i = ETH_ALEN; i < 2 * ETH_ALEN; i++) {
        differs |= path->macs[i] ^ work->frame[i];
    }
    return !differs;
}

/*
 * Returns whether a fast-path entry matches the packet and is still valid. A move of the VIP invalidates the
 * entry, because it changes the generation numbers `changes` or `vips_changes`. The lease is checked for
 * every packet.
 */
static __always_inline bool is_fast_path_valid(const struct path *path, struct work *work, __u32 from)
{
    if (!is_same_tuple(&path->packet, &work->packet) || path->from != from ||
        path->changes != work->changes || path->vips_changes != work->vips_changes ||
        !is_lease_running(work) || work->now_ns >= path->until_ns || path->now_s != work->now_s) {
        return false;
    }
    return path->to || has_same_source_mac(path, work);
}

/*
 * Returns the interface for a reply to work->next.target, whose own packets arrive on the interface `from`.
 * That is `from` itself if the kernel has a route through it, and otherwise the interface of the best route.
 */
static __noinline __u32 choose_reply_interface(struct work *work, __u32 from)
{
    work->route.bits = ROUTE_KEY_HEADER_BITS + 128;
    work->route.family = work->packet.family;
    work->route.ifindex = from;
    work->route.client[0] = work->next.target[0];
    work->route.client[1] = work->next.target[1];
    const struct route_value *through_from = bpf_map_lookup_elem(&routes, &work->route);
    if (!through_from) {
        return from;
    }
    COMPILER_BARRIER();
    const __u32 rank = through_from->rank;
    if (rank == ROUTE_RANK_MAX) {
        return from;
    }
    work->route.ifindex = 0;
    const struct route_value *best = bpf_map_lookup_elem(&routes, &work->route);
    if (!best) {
        return from;
    }
    COMPILER_BARRIER();
    return best->rank > rank ? best->ifindex : from;
}

/*
 * Looks up the next hop to `target` on the interface `to`, and sets work->hop_ifindex. A reply may get
 * another interface. `source` is the packet's source if the route depends on it, else NULL. On a hit it
 * copies the MAC addresses into work->frame and returns true. On a miss it prepares the entry, which
 * learn_next_hop() completes at the egress.
 */
static __always_inline bool lookup_next_hop(struct work *work, __u32 to, const __u64 source[2],
                                            const __u64 target[2], bool is_reply)
{
    __u64 first = source ? source[0] : 0;
    __u64 second = source ? source[1] : 0;
    work->hop_index =
        (__u32)((first ^ second ^ target[0] * 31 ^ target[1] * 31 ^ to) * 0x9e3779b97f4a7c15 >> 32) % HOPS_N;
    struct hop *hop = bpf_map_lookup_elem(&hops, &work->hop_index);
    if (!hop) {
        work->hop_ifindex = to;
        return false;
    }
    bool same = hop->source[0] == first && hop->source[1] == second && hop->target[0] == target[0] &&
                hop->target[1] == target[1] && hop->asked == to && hop->protocol == work->packet.protocol &&
                hop->family == work->packet.family && hop->changes == work->changes;
    if (same && work->now_ns < hop->until_ns) {
        __builtin_memcpy(work->frame, hop->macs, sizeof(hop->macs));
        work->hop_until_ns = hop->until_ns;
        work->hop_ifindex = hop->to;
        return true;
    }
    hop->source[0] = first;
    hop->source[1] = second;
    hop->target[0] = target[0];
    hop->target[1] = target[1];
    hop->until_ns = 0;
    hop->asked = to;
    hop->changes = work->changes;
    hop->protocol = work->packet.protocol;
    hop->family = work->packet.family;
    hop->to = is_reply ? choose_reply_interface(work, to) : to;
    work->hop_ifindex = hop->to;
    return false;
}

/*
 * At the egress, caches the MAC addresses that the kernel has chosen for the packet that this CPU has just
 * forwarded. A packet that was queued for neighbour resolution reaches the egress later, perhaps after
 * others. So this first compares the IP header with that of the last forwarded packet.
 */
static __always_inline void learn_next_hop(struct __sk_buff *skb, struct work *work)
{
    bool ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
    __u32 size = ETH_HLEN + (ipv6 ? sizeof(work->ip6) : sizeof(work->ip4));
    __u32 differs = 0;
    struct hop *hop = bpf_map_lookup_elem(&hops, &work->hop_index);
    if (!hop || hop->to != skb->ifindex || bpf_ktime_get_boot_ns() > work->now_ns + HOP_LEARN_WINDOW_NS ||
        bpf_skb_load_bytes(skb, 0, work->sent, size) != 0) {
        return;
    }
    const __u32 *left = (const __u32 *)work->ip6;
#pragma unroll
    for (int i = 0; i < 10; i++) {
        differs |= i < 5 || ipv6 ? left[i] ^ work->sent_ip[i] : 0;
    }
    if (!differs) {
        __builtin_memcpy(hop->macs, work->sent, sizeof(hop->macs));
        hop->until_ns = work->now_ns + PATH_LIFETIME_NS;
    }
}

/* Stores the forwarding decision for this packet in the fast path. `to` is 0 for a backend on this host.
 * `backend` is the backend's id, or 0 for a reply or if the VIP is on another node. */
static __always_inline void store_fast_path_entry(struct __sk_buff *skb, struct work *work, __u32 to,
                                                  __u64 backend, __u64 until_ns)
{
    /* A SYN-ACK is cached too, because the later replies of its flow take the same path. */
    bool is_syn_ack =
        !backend && (work->tcp_flags & (TCP_SYN | TCP_ACK | TCP_FIN | TCP_RST)) == (TCP_SYN | TCP_ACK);
    struct path *path = NULL;
    if (backend && work->flow.flags & FLOW_AWAITS_REPLY) {
        return; /* record_request_step() needs the next packet. */
    }
    if (may_use_fast_path(work) || is_syn_ack) {
        path = find_fast_path_entry(work);
    }
    if (!path) {
        return;
    }
    path->packet = work->packet;
    path->next = work->next;
    path->backend = backend;
    path->until_ns = until_ns;
    path->now_s = work->now_s;
    path->changes = work->changes;
    path->vips_changes = work->vips_changes;
    path->from = skb->ifindex;
    path->to = to;
    __builtin_memcpy(path->macs, work->frame, sizeof(path->macs));
}

/* Sends the packet out of `ifindex`, to the next hop of the kernel's route. */
static __always_inline int redirect_by_route(struct __sk_buff *skb, __u32 ifindex)
{
    skb->tc_index = FORWARDED_MARK;
    return (int)bpf_redirect_neigh(ifindex, NULL, 0, 0);
}

/* Sends a rewritten packet to a client whose own packets arrive on the interface `from`. */
static __always_inline int redirect_to_client(struct __sk_buff *skb, struct work *work, __u32 from)
{
    return redirect_by_route(skb, choose_reply_interface(work, from));
}

/* Returns the interface that leads to a client according to this host's subnets: LOOPBACK_IFINDEX for an
 * address of this host, 0 if it is unknown. */
static __always_inline __u32 find_client_interface(struct work *work, const __u64 client[2])
{
    work->near_client.bits = work->packet.family == 4 ? 64 : 160;
    work->near_client.family = work->packet.family;
    work->near_client.client[0] = client[0];
    work->near_client.client[1] = client[1];
    __u32 *found = bpf_map_lookup_elem(&near, &work->near_client);
    return found ? *found : 0;
}

/*
 * Rewrites the packet and delivers it to a socket of this host. Its source is the VIP, which is a local
 * address. The kernel accepts such a packet only if it arrives on `lo` with a route already attached, so it
 * is sent through the egress of `lo`.
 */
static __always_inline int deliver_via_loopback(struct __sk_buff *skb, struct work *work)
{
    if (rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    increment_counter(COUNT_PACKETS);
    if (skb->pkt_type != PACKET_HOST) { /* A packet from `lo` has no MAC address of a host in its frame. */
        bpf_skb_change_type(skb, PACKET_HOST);
    }
    skb->tc_index = 0;
    return (int)bpf_redirect_neigh(LOOPBACK_IFINDEX, NULL, 0, 0);
}

/* Passes an unchanged packet to the daemon, which sends it again in fragments (fragment.c). */
static __always_inline int request_fragmentation(struct __sk_buff *skb, struct work *work, __u32 mtu)
{
    work->oversized.mtu = bpf_htons((__u16)mtu);
    work->oversized.ifindex = bpf_htonl(skb->ifindex);
    work->oversized.ethertype = bpf_htons(OVERSIZED_ETHERTYPE);
    if (bpf_skb_store_bytes(skb, ETH_ALEN, &work->oversized.mtu, ETH_HLEN - ETH_ALEN, 0) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return (int)bpf_redirect(LOOPBACK_IFINDEX, BPF_F_INGRESS);
}

#define IPV4_DONT_FRAGMENT 0x4000

/*
 * Returns whether the kernel would fragment the packet. Besides IPv4 without the DF bit, it fragments the
 * datagrams of its own processes, and those that netfilter has reassembled on a bridge. The senders of these
 * cannot use an ICMP error.
 */
static __always_inline bool may_be_fragmented(struct __sk_buff *skb, struct work *work)
{
    if (work->packet.family == 4 && !(work->ip4.frag_off & bpf_htons(IPV4_DONT_FRAGMENT))) {
        return true;
    }
    if (work->packet.protocol != IPPROTO_UDP || !find_transport_header(work)) {
        return false;
    }
    if (skb->tc_index == LOCAL_ORIGIN_MARK) {
        return true;
    }
    work->oversized.ifindex = skb->ifindex;
    const __u32 *incoming_mtu = bpf_map_lookup_elem(&mtus, &work->oversized.ifindex);
    if (!incoming_mtu) {
        return false;
    }
    COMPILER_BARRIER();
    return skb->len > *incoming_mtu + ETH_HLEN;
}

/*
 * Handles a packet that exceeds the MTU of the interface work->hop_ifindex, because the kernel does not
 * fragment redirected packets. As a router would, the daemon either fragments it or sends an ICMP error to
 * its sender. Returns NOT_HANDLED if the packet fits.
 */
static __noinline int handle_large_packet(struct __sk_buff *skb, struct work *work)
{
    __u32 *mtu = bpf_map_lookup_elem(&mtus, &work->hop_ifindex);
    if (!mtu) {
        return NOT_HANDLED;
    }
    COMPILER_BARRIER();
    if (skb->len <= *mtu + ETH_HLEN) {
        return NOT_HANDLED;
    }
    if (may_be_fragmented(skb, work)) {
        return request_fragmentation(skb, work, *mtu);
    }
    if (work->has_transport && work->now_ns > work->too_big_reported_ns + TOO_BIG_INTERVAL_NS) {
        work->too_big_reported_ns = work->now_ns;
        work->too_big.packet = work->packet;
        work->too_big.sequence = work->head.sequence;
        work->too_big.from = work->from;
        work->too_big.mtu = *mtu;
        work->too_big.size = skb->len;
        bpf_ringbuf_output(&news, &work->too_big, sizeof(work->too_big), BPF_RB_NO_WAKEUP);
    }
    return drop_packet(COUNT_UNREADABLE);
}

static __always_inline int handle_packet_if_too_big(struct __sk_buff *skb, struct work *work)
{
    return work->is_large ? handle_large_packet(skb, work) : NOT_HANDLED;
}

/* `backend` is the id of the backend to which the packet goes, or 0 for a reply. */
static __always_inline int rewrite_and_forward(struct __sk_buff *skb, struct work *work, __u32 ifindex,
                                               __u64 backend)
{
    if (ifindex == LOOPBACK_IFINDEX) {
        return deliver_via_loopback(skb, work);
    }
    if (work->tcp_flags & TCP_SYN && !clamp_tcp_mss(skb, work)) {
        return drop_packet(COUNT_UNREADABLE);
    }
    bool known = lookup_next_hop(work, ifindex, work->next.source, work->next.target, !backend);
    int action = handle_packet_if_too_big(skb, work);
    if (action != NOT_HANDLED) {
        return action;
    }
    if (!decrement_ttl(skb, work) || rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    ifindex = work->hop_ifindex;
    increment_counter(COUNT_PACKETS);
    if (known) {
        store_fast_path_entry(skb, work, ifindex, backend, work->hop_until_ns);
        skb->tc_index = FORWARDED_MARK;
        return (int)bpf_redirect(ifindex, 0);
    }
    skb->tc_index = NEW_HOP_MARK;
    return (int)bpf_redirect_neigh(ifindex, NULL, 0, 0);
}

/* Decrements the TTL and writes the header back without changing the IP addresses. Returns false if the
 * packet must be dropped. */
static __always_inline bool decrement_ttl_in_packet(struct __sk_buff *skb, struct work *work)
{
    bool left = decrement_ttl(skb, work);
    int err;
    if (work->packet.family == 6) {
        err = (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + HOP_LIMIT_OFFSET + 1, 0);
    } else {
        err = (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + offsetof(struct iphdr, saddr), 0);
    }
    return left && err == 0;
}

/* Sends the packet to the neighbour that has the address `addr`. The kernel resolves its MAC address. */
static __always_inline int redirect_to_neighbour(struct work *work, __u32 ifindex, const __u64 addr[2])
{
    work->near[0] = work->packet.family == 4 ? FAMILY_INET : FAMILY_INET6;
    __builtin_memcpy(&work->near[1], addr, 16);
    return (int)bpf_redirect_neigh(ifindex, (struct bpf_redir_neigh *)work->near, sizeof(work->near), 0);
}

/*
 * Forwards the packet to the neighbour `addr`. Its IP addresses stay unchanged, except for the source of a
 * FLOW_TRANSIT. If `backend` is 0, the fast-path and next-hop caches are not used.
 */
static __always_inline int forward_unchanged(struct __sk_buff *skb, struct work *work, __u32 ifindex,
                                             const __u64 addr[2], __u64 backend)
{
    work->hop_ifindex = ifindex;
    int action = handle_packet_if_too_big(skb, work);
    if (action != NOT_HANDLED) {
        return action;
    }
    if (backend && work->flow.kind == FLOW_TRANSIT && rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    bool known = backend && lookup_next_hop(work, ifindex, NULL, addr, false);
    if (!decrement_ttl_in_packet(skb, work)) {
        return drop_packet(COUNT_UNREADABLE);
    }
    increment_counter(COUNT_PACKETS);
    if (known) {
        store_fast_path_entry(skb, work, ifindex, backend, work->hop_until_ns);
        skb->tc_index = FORWARDED_MARK;
        return (int)bpf_redirect(ifindex, 0);
    }
    skb->tc_index = backend ? NEW_HOP_MARK : FORWARDED_MARK;
    return redirect_to_neighbour(work, ifindex, addr);
}

static __always_inline void count_backend_traffic(struct __sk_buff *skb, struct work *work)
{
    struct traffic *sent = bpf_map_lookup_elem(&traffic, &work->flow.backend);
    if (sent) {
        sent->packets++;
        sent->bytes += skb->len;
        return;
    }
    work->traffic.packets = 1;
    work->traffic.bytes = skb->len;
    bpf_map_update_elem(&traffic, &work->flow.backend, &work->traffic, BPF_NOEXIST);
}

/* Forwards a packet as its fast-path entry prescribes. */
static __always_inline int forward_by_fast_path(struct __sk_buff *skb, struct work *work,
                                                const struct path *path)
{
    __u32 to = path->to;
    __builtin_memcpy(work->frame, path->macs, sizeof(path->macs));
    if (path->backend) {
        work->flow.backend = path->backend;
        count_backend_traffic(skb, work);
    }
    work->next = path->next;
    if (is_same_tuple(&work->next, &work->packet)
            ? !decrement_ttl_in_packet(skb, work)
            : (to && !decrement_ttl(skb, work)) || rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    if (to || path->backend) {
        increment_counter(COUNT_PACKETS);
    }
    if (!to) {
        return TC_ACT_UNSPEC;
    }
    skb->tc_index = FORWARDED_MARK;
    return (int)bpf_redirect(to, 0);
}

/*
 * Passes a packet to the node that holds the VIP, in two cases. First, after a planned move the sender may
 * not know the new owner yet. This host's kernel then resolves the VIP's MAC address as a router would, and
 * queues the packet meanwhile. Second, with routed VIPs, routers also send this node packets that only the
 * owner handles. Returns NOT_HANDLED in any other case.
 */
static __always_inline int forward_to_vip_owner(struct __sk_buff *skb, struct work *work,
                                                const struct place *place)
{
    if (work->is_transit) {
        return NOT_HANDLED;
    }
    if (place->state == PLACE_CO_FORWARDING && place->beside[0]) {
        work->pass_to[0] = place->beside[0];
        work->pass_to[1] = place->beside[1];
    } else {
        __u64 *until = bpf_map_lookup_elem(&moving, &work->vip);
        if (!until) {
            return NOT_HANDLED;
        }
        COMPILER_BARRIER();
        if (work->now_ns >= *until) {
            return NOT_HANDLED;
        }
        work->pass_to[0] = work->packet.target[0];
        work->pass_to[1] = work->packet.target[1];
    }
    return forward_unchanged(skb, work, skb->ifindex, work->pass_to, 0);
}
