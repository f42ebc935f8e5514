/* Part of balance.bpf.c: to the next host. */

static __always_inline bool is_same_tuple(const struct tuple *a, const struct tuple *b)
{
    const __u64 *x = (const __u64 *)a, *y = (const __u64 *)b;
    return x[4] == y[4] && x[0] == y[0] && x[2] == y[2] && x[1] == y[1] && x[3] == y[3];
}

/* One that begins or ends a connection, or has no ports, is looked at closely, and one whose ports are those of the fragments behind it. */
static __always_inline bool is_ordinary(const struct work *work)
{
    return work->has_transport && !work->is_first && !(work->tcp_flags & (TCP_SYN | TCP_FIN | TCP_RST));
}

/* Its place in the table, whoever has that. */
static __always_inline struct path *find_path(struct work *work)
{
    const __u64 *words = (const __u64 *)&work->packet;
    work->path_at = (__u32)((words[0] ^ words[1] ^ words[2] * 31 ^ words[3] * 31 ^ words[4] * 961) * 0x9e3779b97f4a7c15 >> 32) % PATHS_N;
    return bpf_map_lookup_elem(&paths, &work->path_at);
}

static __always_inline bool is_same_sender(const struct path *path, const struct work *work)
{
    __u8 differs = 0;
#pragma unroll
    for (int i = ETH_ALEN; i < 2 * ETH_ALEN; i++) {
        differs |= path->macs[i] ^ work->frame[i];
    }
    return !differs;
}

/* ... and whether it is as good as a look at all tables. Where the VIP is belongs to the changes; the lease is looked at each time. */
static __always_inline bool is_known(const struct path *path, struct work *work, __u32 from)
{
    if (!is_same_tuple(&path->packet, &work->packet) || path->from != from || path->changes != work->changes ||
        path->vips_changes != work->vips_changes || !leased(work) || work->now_ns >= path->until_ns || path->now_s != work->now_s) {
        return false;
    }
    return path->to || is_same_sender(path, work);
}

/* By the interface `to`, to `target`; source: of the packet, if the kernel's route depends on it. With the MAC addresses in the packet's frame, if they
 * are known. Else they are noted when it leaves: learn_hop(). */
static __always_inline bool find_hop(struct work *work, __u32 to, const __u64 source[2], const __u64 target[2])
{
    __u64 first = source ? source[0] : 0, second = source ? source[1] : 0;
    work->hop_at = (__u32)((first ^ second ^ target[0] * 31 ^ target[1] * 31 ^ to) * 0x9e3779b97f4a7c15 >> 32) % HOPS_N;
    struct hop *hop = bpf_map_lookup_elem(&hops, &work->hop_at);
    if (!hop) {
        return false;
    }
    bool same = hop->source[0] == first && hop->source[1] == second && hop->target[0] == target[0] && hop->target[1] == target[1] && hop->to == to &&
                hop->protocol == work->packet.protocol && hop->family == work->packet.family && hop->changes == work->changes;
    if (same && work->now_ns < hop->until_ns) {
        __builtin_memcpy(work->frame, hop->macs, sizeof(hop->macs));
        work->hop_until_ns = hop->until_ns;
        return true;
    }
    hop->source[0] = first;
    hop->source[1] = second;
    hop->target[0] = target[0];
    hop->target[1] = target[1];
    hop->until_ns = 0;
    hop->to = to;
    hop->changes = work->changes;
    hop->protocol = work->packet.protocol;
    hop->family = work->packet.family;
    return false;
}

/* The kernel sends on what this processor's program has just left to it. What had to wait for its neighbour comes here later, maybe behind
 * others, so it is compared. */
static __always_inline void learn_hop(struct __sk_buff *skb, struct work *work)
{
    bool ipv6 = skb->protocol == bpf_htons(ETH_P_IPV6);
    __u32 size = ETH_HLEN + (ipv6 ? sizeof(work->ip6) : sizeof(work->ip4)), differs = 0;
    struct hop *hop = bpf_map_lookup_elem(&hops, &work->hop_at);
    if (!hop || hop->to != skb->ifindex || bpf_ktime_get_boot_ns() > work->now_ns + HOP_SENT_NS || bpf_skb_load_bytes(skb, 0, work->sent, size) != 0) {
        return;
    }
    const __u32 *left = (const __u32 *)work->ip6;
#pragma unroll
    for (int i = 0; i < 10; i++) {
        differs |= i < 5 || ipv6 ? left[i] ^ work->sent_ip[i] : 0;
    }
    if (!differs) {
        __builtin_memcpy(hop->macs, work->sent, sizeof(hop->macs));
        hop->until_ns = work->now_ns + PATH_NS;
    }
}

/* Packets like this one go the same way, for a moment; to 0: to a backend on this host. backend: its number; 0: an answer, or the VIP is elsewhere. */
static __always_inline void keep_path(struct __sk_buff *skb, struct work *work, __u32 to, __u64 backend, __u64 until_ns)
{
    bool answers = !backend && (work->tcp_flags & (TCP_SYN | TCP_ACK | TCP_FIN | TCP_RST)) == (TCP_SYN | TCP_ACK); /* a flow that is known from then on */
    struct path *path = is_ordinary(work) || answers ? find_path(work) : NULL;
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

/* By the kernel's route. */
static __always_inline int redirect(struct __sk_buff *skb, __u32 ifindex)
{
    skb->tc_index = SENT_MARK;
    return (int)bpf_redirect_neigh(ifindex, NULL, 0, 0);
}

/* The interface by which a client is reached that has not spoken since the VIP came here: LOOPBACK for this host's own addresses; 0: unknown. */
static __always_inline __u32 find_near(struct work *work, const __u64 client[2])
{
    work->near_client.bits = work->packet.family == 4 ? 64 : 160;
    work->near_client.family = work->packet.family;
    work->near_client.client[0] = client[0];
    work->near_client.client[1] = client[1];
    __u32 *found = bpf_map_lookup_elem(&near, &work->near_client);
    return found ? *found : 0;
}

/* To a socket of this host, as the VIP, which is this host's own, too: the kernel takes that from `lo` only, with a route that was looked up when it
 * left. */
static __always_inline int hand_over(struct __sk_buff *skb, struct work *work)
{
    if (rewrite(skb, work) != 0) {
        return drop(COUNT_UNREADABLE);
    }
    count(COUNT_PACKETS);
    if (skb->pkt_type != PACKET_HOST) { /* it came from `lo`, with no address of a host in its frame */
        bpf_skb_change_type(skb, PACKET_HOST);
    }
    skb->tc_index = 0;
    return (int)bpf_redirect_neigh(LOOPBACK, NULL, 0, 0);
}

/* Nobody cuts it into fragments on its way: the daemon tells its sender what fits. */
static __always_inline bool is_too_big(struct __sk_buff *skb, struct work *work, __u32 to)
{
    __u32 *mtu = work->is_large ? bpf_map_lookup_elem(&mtus, &to) : NULL;
    if (!mtu || skb->len <= *mtu + ETH_HLEN) {
        return false;
    }
    if (work->has_transport && work->now_ns > work->told_ns + TOO_BIG_NS) {
        work->told_ns = work->now_ns;
        work->too_big.packet = work->packet;
        work->too_big.sequence = work->head.sequence;
        work->too_big.from = work->from;
        work->too_big.mtu = *mtu;
        work->too_big.size = skb->len;
        bpf_ringbuf_output(&news, &work->too_big, sizeof(work->too_big), BPF_RB_NO_WAKEUP);
    }
    return true;
}

static __always_inline int send_on(struct __sk_buff *skb, struct work *work, __u32 ifindex, __u64 backend)
{
    if (ifindex == LOOPBACK) {
        return hand_over(skb, work);
    }
    if (work->tcp_flags & TCP_SYN && !limit_segments(skb, work)) {
        return drop(COUNT_UNREADABLE);
    }
    bool known = find_hop(work, ifindex, work->next.source, work->next.target);
    if (is_too_big(skb, work, ifindex) || !count_down(skb, work) || rewrite(skb, work) != 0) {
        return drop(COUNT_UNREADABLE);
    }
    count(COUNT_PACKETS);
    if (known) {
        keep_path(skb, work, ifindex, backend, work->hop_until_ns);
        skb->tc_index = SENT_MARK;
        return (int)bpf_redirect(ifindex, 0);
    }
    skb->tc_index = NEW_HOP_MARK;
    return (int)bpf_redirect_neigh(ifindex, NULL, 0, 0);
}

/* Writes the header; the addresses are as they were. */
static __always_inline bool pass_unchanged(struct __sk_buff *skb, struct work *work)
{
    bool left = count_down(skb, work);
    int r = work->packet.family == 6 ? (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + HOPS_OFFSET + 1, 0)
                                     : (int)bpf_skb_store_bytes(skb, 0, work->frame, ETH_HLEN + offsetof(struct iphdr, saddr), 0);
    return left && r == 0;
}

/* To the host that has the address, which the kernel finds. */
static __always_inline int to_neighbour(struct work *work, __u32 ifindex, const __u64 addr[2])
{
    work->near[0] = work->packet.family == 4 ? FAMILY_INET : FAMILY_INET6;
    __builtin_memcpy(&work->near[1], addr, 16);
    return (int)bpf_redirect_neigh(ifindex, (struct bpf_redir_neigh *)work->near, sizeof(work->near), 0);
}

/* Unchanged, to the host that has the address; backend 0: the kernel is to find that for each packet. */
static __always_inline int send_to(struct __sk_buff *skb, struct work *work, __u32 ifindex, const __u64 addr[2], __u64 backend)
{
    bool known = backend && find_hop(work, ifindex, NULL, addr);
    if (is_too_big(skb, work, ifindex) || !pass_unchanged(skb, work)) {
        return drop(COUNT_UNREADABLE);
    }
    count(COUNT_PACKETS);
    if (known) {
        keep_path(skb, work, ifindex, backend, work->hop_until_ns);
        skb->tc_index = SENT_MARK;
        return (int)bpf_redirect(ifindex, 0);
    }
    skb->tc_index = backend ? NEW_HOP_MARK : SENT_MARK;
    return to_neighbour(work, ifindex, addr);
}

static __always_inline void count_packet(struct __sk_buff *skb, struct work *work)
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

/* As a moment ago. */
static __always_inline int follow(struct __sk_buff *skb, struct work *work, const struct path *path)
{
    __u32 to = path->to;
    __builtin_memcpy(work->frame, path->macs, sizeof(path->macs));
    if (path->backend) {
        work->flow.backend = path->backend;
        count_packet(skb, work);
    }
    work->next = path->next;
    if (is_same_tuple(&work->next, &work->packet) ? !pass_unchanged(skb, work) : (to && !count_down(skb, work)) || rewrite(skb, work) != 0) {
        return drop(COUNT_UNREADABLE);
    }
    if (to || path->backend) {
        count(COUNT_PACKETS);
    }
    if (!to) {
        return TC_ACT_UNSPEC;
    }
    skb->tc_index = SENT_MARK;
    return (int)bpf_redirect(to, 0);
}

/* The VIP has just left by a planned move, and who sent this has not heard of its next owner yet. The kernel asks who has it, as any router does,
 * and keeps the packet until there is an answer. Or routers send to all nodes what only the owner answers. NOT_TAKEN: neither. */
static __always_inline int pass_on(struct __sk_buff *skb, struct work *work, const struct place *place)
{
    if (work->is_transit) {
        return NOT_TAKEN;
    }
    if (place->state == PLACE_ALONG && place->beside[0]) {
        work->pass_to[0] = place->beside[0];
        work->pass_to[1] = place->beside[1];
    } else {
        __u64 *until = bpf_map_lookup_elem(&moving, &work->vip);
        if (!until) {
            return NOT_TAKEN;
        }
        CHECKED();
        if (work->now_ns >= *until) {
            return NOT_TAKEN;
        }
        work->pass_to[0] = work->packet.target[0];
        work->pass_to[1] = work->packet.target[1];
    }
    return send_to(skb, work, skb->ifindex, work->pass_to, 0);
}
