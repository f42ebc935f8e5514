/* Part of balance.bpf.c: handles replies from backends to clients. */

static __always_inline bool is_vip_of_origin(const struct origin *origin, const __u64 addr[2])
{
    return origin->vip[0] == addr[0] && origin->vip[1] == addr[1];
}

static __always_inline bool has_lease_for_origin(struct work *work, const struct origin *origin)
{
    work->vip.family = work->packet.family;
    work->vip.addr[0] = origin->vip[0];
    work->vip.addr[1] = origin->vip[1];
    return is_lease_running(work);
}

/*
 * Builds the key of the flow that a backend's reply belongs to, in work->reply. The key is the tuple of the
 * packets that the client sends to the VIP.
 */
static __always_inline void build_flow_key_from_reply(struct work *work, const struct origin *origin)
{
    work->reply.source[0] = origin->client[0];
    work->reply.source[1] = origin->client[1];
    work->reply.target[0] = origin->vip[0];
    work->reply.target[1] = origin->vip[1];
    work->reply.source_port = origin->client_port;
    work->reply.target_port = origin->vip_port;
    work->reply.protocol = work->packet.protocol;
    work->reply.family = work->packet.family;
}

/*
 * Updates a flow's last-seen time and flags for a backend's reply: on SYN, FIN or RST, and otherwise once a
 * second. Replies must keep the flow alive, because a backend may send for a long time while its client is
 * idle.
 */
static __always_inline void update_flow_for_reply(struct work *work, struct origin *origin)
{
    bool ends = work->tcp_flags & (TCP_FIN | TCP_RST);
    if (!ends && !(work->tcp_flags & TCP_SYN) && origin->seen_s == work->now_s) {
        return;
    }
    origin->seen_s = work->now_s;
    build_flow_key_from_reply(work, origin);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (!flow) {
        return;
    }
    if (flow->kind == FLOW_DNAT) {
        flow->answer_flags |= FLOW_ROUTED_BACK;
    }
    if (work->packet.protocol == IPPROTO_UDP) {
        record_reply(work, flow);
    }
    if (work->tcp_flags & TCP_SYN && flow_is_connecting(flow)) {
        flow->flags |= FLOW_SYN_ACKED; /* The client's side writes no flag until it has this packet. */
    }
    update_flow_last_seen(work, &work->reply, flow);
    if (ends) {
        flow->answer_flags |= work->tcp_flags & TCP_RST ? FLOW_RESET : FLOW_FIN_BACKEND;
        report_flow_to_daemon(work, &work->reply, flow);
    }
}

static __always_inline void prepare_reply_rewrite(struct work *work, struct origin *origin)
{
    work->next = work->packet;
    work->next.source[0] = origin->vip[0];
    work->next.source[1] = origin->vip[1];
    work->next.source_port = origin->vip_port;
    work->next.target[0] = origin->client[0];
    work->next.target[1] = origin->client[1];
    work->next.target_port = origin->client_port;
    update_flow_for_reply(work, origin);
}

/* Rewrites a backend's reply and forwards it to the client. */
static __always_inline int forward_reply_to_client(struct __sk_buff *skb, struct work *work,
                                                   const struct place *place, struct origin *origin)
{
    prepare_reply_rewrite(work, origin);
    if (!origin->ifindex) {
        __u32 client_ifindex = find_client_interface(work, work->next.target);
        origin->ifindex = client_ifindex ? client_ifindex : place->ifindex;
    }
    return rewrite_and_forward(skb, work, origin->ifindex, 0);
}

/* Returns whether a packet for a VIP is a backend's reply, although `replies` has no entry for it. The host's
 * stack would reset that connection, which the client's next packet can still restore. */
static __always_inline bool is_reply_of_unknown_flow(struct __sk_buff *skb, struct work *work)
{
    const __u32 source = lookup_source_flags(work, work->packet.protocol);
    if (!source || (work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN) {
        return false;
    }
    const __u32 state = find_local_socket_state(skb, work, false);
    return state == NO_SOCKET || (state == BPF_TCP_LISTEN && !(source & SOURCE_WIDE));
}
