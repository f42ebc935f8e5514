/*
 * Part of balance.bpf.c: handles the packets that a backend in mode dnat addresses to a client, and routes
 * through this host.
 *
 * Like a backend's own node, this node replies as the VIP whenever it has a lease. It need not hold the VIP,
 * because the VIP and the backends' gateway do not move in the same instant.
 */

#define ICMP4_ECHO_REPLY 0
#define ICMP6_ECHO_REPLY 129

static __always_inline bool is_from_dnat_backend(struct work *work)
{
    return lookup_source_flags(work, SOURCE_PROTOCOL_DNAT) != 0;
}

/* Returns the VIP of an entry of `replies` if the entry belongs to a FLOW_DNAT whose client is the packet's
 * destination. Returns NULL for the entries of health checks and of transit clients. */
static __always_inline struct place *lookup_dnat_vip(struct work *work, const struct origin *origin)
{
    if (origin->client[0] != work->packet.target[0] || origin->client[1] != work->packet.target[1]) {
        return NULL;
    }
    work->vip.addr[0] = origin->vip[0];
    work->vip.addr[1] = origin->vip[1];
    return lookup_vip_state(work);
}

/*
 * Returns whether the flow of an entry of `replies` has ended. The client may then contact the backend's own
 * address from the same port, and on a single network only the replies to that pass this host.
 */
static __always_inline bool has_dnat_flow_ended(struct work *work, const struct origin *origin)
{
    const bool is_first_reply = origin->seen_s == 0 && origin->ifindex != 0;
    const bool is_another_syn = work->tcp_flags & TCP_SYN && !is_first_reply;
    const bool is_late_datagram = work->packet.protocol == IPPROTO_UDP && origin->seen_s != work->now_s;
    if (!is_another_syn && !is_late_datagram) {
        return false;
    }
    build_flow_key_from_reply(work, origin);
    const struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (!flow) {
        return true;
    }
    COMPILER_BARRIER();
    return !flow_is_open(work->packet.protocol, flow, work->now_s);
}

/* Gives a reply the VIP as its source, and forwards it. Returns NOT_HANDLED if it belongs to no FLOW_DNAT. */
static __always_inline int handle_dnat_reply(struct __sk_buff *skb, struct work *work)
{
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (!origin) {
        return NOT_HANDLED;
    }
    COMPILER_BARRIER();
    const struct place *place = lookup_dnat_vip(work, origin);
    if (!place) {
        return NOT_HANDLED;
    }
    COMPILER_BARRIER();
    if (!is_lease_running(work)) {
        return TC_ACT_SHOT;
    }
    if (has_dnat_flow_ended(work, origin)) {
        bpf_map_delete_elem(&replies, &work->packet);
        return TC_ACT_UNSPEC;
    }
    work->from = skb->ifindex;
    return forward_reply_to_client(skb, work, place, origin);
}

/* Records that the backend has replied to inject_route_probe() through this host, and drops the reply. */
static __always_inline int handle_route_probe_reply(struct work *work)
{
    work->packet.protocol = work->route_probe.protocol;
    work->packet.source_port = work->route_probe.backend_port;
    work->packet.target_port = work->route_probe.client_port;
    const struct origin *origin = bpf_map_lookup_elem(&replies, &work->packet);
    if (!origin) {
        return TC_ACT_UNSPEC;
    }
    build_flow_key_from_reply(work, origin);
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->reply);
    if (flow) {
        flow->answer_flags |= FLOW_ROUTED_BACK;
    }
    return TC_ACT_SHOT;
}

/* Translates an ICMP error about a packet of a FLOW_DNAT, such as the backend's "port unreachable". */
static __always_inline int handle_dnat_icmp_error(struct __sk_buff *skb, struct work *work)
{
    const __u32 offset = work->transport + ICMP_HEADER_SIZE;
    if (!read_quoted_packet(skb, work, offset)) {
        return TC_ACT_UNSPEC;
    }
    const struct origin *origin = bpf_map_lookup_elem(&replies, &work->inner);
    if (!origin) {
        return TC_ACT_UNSPEC;
    }
    COMPILER_BARRIER();
    const struct place *place = lookup_dnat_vip(work, origin);
    if (!place) {
        return TC_ACT_UNSPEC;
    }
    COMPILER_BARRIER();
    if (!is_lease_running(work)) {
        return TC_ACT_SHOT;
    }
    work->next = work->packet;
    work->inner_next = work->inner;
    __u32 ifindex = origin->ifindex;
    if (!ifindex) {
        ifindex = place->ifindex;
        COMPILER_BARRIER(); /* This keeps the compiler from merging the branches into a computed pointer. */
    }
    return forward_icmp_error_to_client(skb, work, origin, offset, ifindex);
}

/* Handles a packet without ports that is not for a VIP. Unless it concerns a FLOW_DNAT, the host gets it. */
static __always_inline int handle_dnat_icmp(struct __sk_buff *skb, struct work *work)
{
    struct route_probe *head = &work->route_probe;
    if (!is_icmp_packet(work) || !work->has_transport ||
        bpf_skb_load_bytes(skb, work->transport, head, sizeof(*head)) != 0) {
        return TC_ACT_UNSPEC;
    }
    if (is_icmp_error_type(work, head->type)) {
        return handle_dnat_icmp_error(skb, work);
    }
    const __u8 echo_reply = work->packet.family == 4 ? ICMP4_ECHO_REPLY : ICMP6_ECHO_REPLY;
    if (head->type == echo_reply && head->magic == ROUTE_PROBE_MAGIC) {
        return handle_route_probe_reply(work);
    }
    return TC_ACT_UNSPEC;
}
