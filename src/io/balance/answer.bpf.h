/* Part of balance.bpf.c: handles replies from backends to clients. */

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

/*
 * Updates a flow's last-seen time and flags for a backend's reply: on FIN or RST, and otherwise once a
 * second. Replies must keep the flow alive, because a backend may send for a long time while its client is
 * idle.
 */
static __always_inline void update_flow_for_reply(struct work *work, struct origin *origin)
{
    bool ends = work->tcp_flags & (TCP_FIN | TCP_RST);
    if (!ends && origin->seen_s == work->now_s) {
        return;
    }
    origin->seen_s = work->now_s;
    build_flow_key_from_reply(work, origin);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (!flow) {
        return;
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
