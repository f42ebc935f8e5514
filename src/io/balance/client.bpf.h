/* Part of balance.bpf.c: handles packets from clients to backends, and creates their flows. */

static __always_inline void build_reply_entry(struct work *work)
{
    work->origin.client[0] = work->packet.source[0];
    work->origin.client[1] = work->packet.source[1];
    work->origin.vip[0] = work->packet.target[0];
    work->origin.vip[1] = work->packet.target[1];
    work->origin.client_port = work->packet.source_port;
    work->origin.vip_port = work->packet.target_port;
    work->origin.ifindex = work->from;
    work->origin.seen_s = work->now_s;
}

static __always_inline bool is_same_reply_entry(const struct origin *a, const struct origin *b)
{
    return a->client[0] == b->client[0] && a->client[1] == b->client[1] && a->vip[0] == b->vip[0] &&
           a->vip[1] == b->vip[1] && a->client_port == b->client_port && a->vip_port == b->vip_port;
}

/*
 * Returns whether a new flow may reuse the source port that another client's flow uses towards the backend.
 * Stores the tuple of that other flow in work->inner. The backend may keep a closed connection in TIME_WAIT,
 * so a recently used port qualifies only if `urgent` is set.
 */
static __always_inline bool is_port_reusable(struct work *work, const struct origin *occupant, bool urgent)
{
    work->inner.source[0] = occupant->client[0];
    work->inner.source[1] = occupant->client[1];
    work->inner.target[0] = occupant->vip[0];
    work->inner.target[1] = occupant->vip[1];
    work->inner.source_port = occupant->client_port;
    work->inner.target_port = occupant->vip_port;
    work->inner.protocol = work->packet.protocol;
    work->inner.family = work->packet.family;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (!flow) {
        return urgent;
    }
    COMPILER_BARRIER();
    return !flow_is_open(work->packet.protocol, flow, work->now_s) &&
           (urgent || work->now_s >= flow->seen_s + PORT_QUARANTINE_S);
}

/* Returns whether balance_count_and_probe_flows() has found that the client exceeds its fair share of a
 * backend's ports or, if `backend` is 0, of the flow map. */
static __always_inline bool exceeds_fair_share(struct work *work, __u64 client, __u64 backend)
{
    work->share.client = client;
    work->share.backend = backend;
    return bpf_map_lookup_elem(&greedy, &work->share) != NULL;
}

/*
 * Gives the new flow the source port of the flow work->inner, if that flow's client exceeds its fair share
 * of ports and the current client does not. Returns whether the port was taken.
 */
static __always_inline bool steal_port_from_heavy_client(struct work *work)
{
    if (!exceeds_fair_share(work, work->inner.source[0], work->flow.backend) ||
        exceeds_fair_share(work, work->packet.source[0], work->flow.backend) ||
        bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_ANY) != 0) {
        return false;
    }
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (flow) {
        flow->flags |= FLOW_MUST_RESET; /* The next balance_count_and_probe_flows() resets both ends. */
    }
    return true;
}

/* Returns whether the client's port is one by which root proves itself to NFS and rsh servers. */
static __always_inline bool has_reserved_source_port(const struct work *work)
{
    const __u16 port = bpf_ntohs(work->packet.source_port);
    return port >= PORT_FIRST / 2 && port < PORT_FIRST;
}

/* Reserves a source port that distinguishes the backend's replies to this flow from those to other clients.
 * It prefers the client's own port, so that the VIP's next owner computes the same one. Ports are never
 * released; a new flow takes over the port of a closed one. Returns false if no port was found, in which case
 * a later packet tries some others. */
static __always_inline bool reserve_source_port(struct work *work)
{
    bool transit = work->flow.kind == FLOW_TRANSIT;
    __u32 port = bpf_ntohs(work->packet.source_port);
    port = transit ? TRANSIT_PORT(port) : port;
#pragma unroll
    for (int i = 0; i < PORT_TRIES + PORT_STEAL_TRIES; i++) {
        work->reply.target_port = bpf_htons((__u16)port);
        if (bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_NOEXIST) == 0) {
            return true;
        }
        struct origin *occupant = bpf_map_lookup_elem(&replies, &work->reply);
        if (occupant && is_same_reply_entry(occupant, &work->origin)) {
            return true;
        }
        if (occupant && is_port_reusable(work, occupant, i >= PORT_TRIES / 2) &&
            bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_ANY) == 0) {
            /*
             * The port's previous flow is deleted. Otherwise replies to delayed packets of its client would
             * reach the new client.
             */
            bpf_map_delete_elem(&flows, &work->inner);
            return true;
        }
        if (occupant && i >= PORT_TRIES && steal_port_from_heavy_client(work)) {
            return true;
        }
        port += i >= PORT_TRIES / 2 ? work->now_s / PORT_ROTATION_S : 0;
        /* Mixing in the client's port keeps flows that have collided on one port from trying the same next
         * ones. */
        port += i >= PORT_TRIES - 1 ? (__u32)work->packet.source_port << 16 : 0;
        const __u64 hash = slot_mix_bits(AS_LITTLE_ENDIAN(work->packet.source[0]) +
                                         AS_LITTLE_ENDIAN(work->packet.source[1]) + port);
        port = PORT_FIRST + (__u32)(hash % (65536 - PORT_FIRST));
        if (i < PORT_TRIES / 2 && has_reserved_source_port(work)) {
            port = RESERVED_PORT_FIRST + (__u32)(hash % (PORT_FIRST - RESERVED_PORT_FIRST));
        }
        port = transit ? TRANSIT_PORT(port) : port;
    }
    return false;
}

static __always_inline struct backend_value *choose_backend_by_slot(struct work *work,
                                                                    const struct service_value *service)
{
    __u32 port = service->flags & SERVICE_STICKY ? 0 : bpf_ntohs(work->packet.source_port);
    __u32 slot = slot_hash(AS_LITTLE_ENDIAN(work->packet.source[0]), AS_LITTLE_ENDIAN(work->packet.source[1]),
                           port, service->seed);
    __u32 word = service->table * BALANCE_SLOT_WORDS + slot / 8;
    __u64 *slot_word = bpf_map_lookup_elem(&slots, &word);
    if (!slot_word) {
        return NULL;
    }
    __u32 place = (__u32)(*slot_word >> slot % 8 * 8) & 0xff;
    if (place == BALANCE_NO_BACKEND) {
        return NULL;
    }
    place += service->table * BALANCE_POOL_MAX;
    __u64 *backend = bpf_map_lookup_elem(&pools, &place);
    if (!backend) {
        return NULL;
    }
    work->flow.backend = *backend;
    return bpf_map_lookup_elem(&backends, &work->flow.backend);
}

static __always_inline bool is_client_allowed(struct work *work, const struct service_value *service)
{
    if (!(service->flags & SERVICE_ALLOW)) {
        return true;
    }
    work->allow.bits = work->packet.family == 4 ? 64 : 160;
    work->allow.table = service->table;
    work->allow.client[0] = work->packet.source[0];
    work->allow.client[1] = work->packet.source[1];
    return bpf_map_lookup_elem(&allowed, &work->allow) != NULL;
}

/* Returns whether the packet's source is a node's own address. A node would drop a forwarded packet that has
 * its own address as the source. */
static __always_inline bool is_source_a_node(struct work *work)
{
    work->client.family = work->packet.family;
    work->client.addr[0] = work->packet.source[0];
    work->client.addr[1] = work->packet.source[1];
    return bpf_map_lookup_elem(&node_addrs, &work->client) != NULL;
}

/*
 * Returns whether a BACKEND_DNAT can reach the client through any owner of the VIP. It would reply directly
 * to a client in its own subnet. A node cannot route replies to itself, nor to another node's containers.
 */
static __always_inline bool can_route_replies_back(struct work *work, const struct backend_value *backend)
{
    const __u64 subnet_difference = ((work->packet.source[0] ^ backend->addr[0]) & backend->netmask[0]) |
                                    ((work->packet.source[1] ^ backend->addr[1]) & backend->netmask[1]);
    if (!subnet_difference || work->from == LOOPBACK_IFINDEX || is_source_a_node(work)) {
        return false;
    }
    if (work->from == backend->ifindex) {
        work->share.client = work->packet.source[0];
        work->share.backend = work->flow.backend;
        if (bpf_map_lookup_elem(&neighbours, &work->share)) {
            return false;
        }
    }
    return !work->is_transit || bpf_map_lookup_elem(&shared_links, &work->from);
}

static __always_inline __u16 choose_flow_kind(struct work *work, const struct backend_value *backend)
{
    /* An IPv6 socket of this host that was bound to a port has the VIP itself as its source address. */
    bool is_local_client = work->from == LOOPBACK_IFINDEX;
    bool needs_own_address =
        work->is_transit || (is_local_client && work->packet.source[0] == work->packet.target[0] &&
                             work->packet.source[1] == work->packet.target[1]);
    if (backend->flags & BACKEND_LOCAL) {
        return is_local_client ? FLOW_NAT : FLOW_LOCAL;
    }
    if (backend->flags & BACKEND_DNAT && can_route_replies_back(work, backend)) {
        return FLOW_DNAT;
    }
    if (!(backend->flags & BACKEND_LINK) ||
        (backend->flags & BACKEND_NODE && (is_local_client || work->is_transit || is_source_a_node(work)))) {
        return FLOW_NAT;
    }
    return needs_own_address && !(backend->flags & BACKEND_NODE) && backend->own[0] ? FLOW_TRANSIT
                                                                                    : FLOW_LINK;
}

/*
 * Reports a flow to the daemon, which sends it to the other nodes. A node reports the flows that it forwards
 * for its VIPs. A node that runs a backend also reports the flows that this backend resets, because the
 * VIP's owner does not see the RST.
 */
static __always_inline void report_flow_to_daemon(struct work *work, const struct tuple *key,
                                                  const struct flow_value *flow)
{
    work->vip.family = key->family;
    work->vip.addr[0] = key->target[0];
    work->vip.addr[1] = key->target[1];
    struct place *place = lookup_vip_state(work);
    if (!place || (place->state != PLACE_HERE && place->state != PLACE_CO_FORWARDING &&
                   !(flow->answer_flags & FLOW_RESET))) {
        return;
    }
    work->news.key = *key;
    work->news.value = *flow;
    bpf_ringbuf_output(&news, &work->news, sizeof(work->news), BPF_RB_NO_WAKEUP);
}

static __always_inline void update_flow_last_seen(struct work *work, const struct tuple *key,
                                                  struct flow_value *flow)
{
    if (flow->seen_s != work->now_s) {
        bool due = flow_refresh_is_due(key, flow, work->now_s);
        flow->seen_s = work->now_s;
        if (due) {
            report_flow_to_daemon(work, key, flow);
        }
    }
}

/*
 * Creates the flow for the current packet and reserves its source port. Returns 0 on success. On failure it
 * returns the enum balance_counter under which the dropped packet is to be counted.
 */
static __always_inline int create_flow(struct work *work, const struct backend_value *backend)
{
    if (exceeds_fair_share(work, work->packet.source[0], 0)) {
        return COUNT_NO_PORT;
    }
    work->flow.ifindex = work->from;
    work->flow.seen_s = work->now_s;
    work->flow.flags = flow_get_initial_flags(backend);
    if (is_plain_syn(work)) {
        work->flow.flags |= FLOW_BEGAN_WITH_SYN | FLOW_AWAITS_REPLY;
    }
    work->flow.answer_flags = 0;
    work->flow.sequence = work->flow.acknowledged = work->flow.stamp = work->flow.echo = 0;
    work->flow.kind = choose_flow_kind(work, backend);
    work->flow.port = work->packet.source_port;
    build_reply_entry(work);
    bool transit = work->flow.kind == FLOW_TRANSIT;
    work->reply.source[0] = transit ? work->packet.target[0] : backend->addr[0];
    work->reply.source[1] = transit ? work->packet.target[1] : backend->addr[1];
    work->reply.target[0] = work->packet.source[0];
    work->reply.target[1] = work->packet.source[1];
    COMPILER_BARRIER(); /* This keeps the compiler from merging the cases into a computed pointer. */
    if (transit) {
        work->reply.target[0] = backend->own[0];
        work->reply.target[1] = backend->own[1];
    } else if (work->flow.kind == FLOW_NAT) {
        work->reply.target[0] = work->packet.target[0];
        work->reply.target[1] = work->packet.target[1];
    }
    if (work->flow.kind == FLOW_DNAT || work->packet.protocol == IPPROTO_UDP) {
        work->origin.seen_s = 0; /* This makes the first reply update the flow. */
    }
    work->reply.source_port = backend->port ? backend->port : work->packet.target_port;
    work->reply.protocol = work->packet.protocol;
    work->reply.family = work->packet.family;
    if (work->flow.kind != FLOW_LINK) {
        if (!reserve_source_port(work)) {
            return COUNT_NO_PORT;
        }
        work->flow.port = work->reply.target_port;
    }
    if (bpf_map_update_elem(&flows, &work->packet, &work->flow, BPF_ANY) != 0) {
        return COUNT_NO_PORT;
    }
    report_flow_to_daemon(work, &work->packet, &work->flow);
    return 0;
}

/* Counts a new flow. Only the node that forwards the flow calls this, so that the backend's node does not
 * count it again. */
static __always_inline void count_new_flow(struct work *work)
{
    __u64 *total = bpf_map_lookup_elem(&totals, &work->flow.backend);
    if (total) {
        __sync_fetch_and_add(total, 1);
    }
    increment_counter(COUNT_FLOWS);
}

static __always_inline void update_flow_for_client_packet(struct flow_value *flow, struct work *work)
{
    /*
     * The client is active, so the count of unanswered keepalive probes is cleared. For a FLOW_LINK the
     * other flags are cleared too: a reset that the backend's node has reported was for an earlier
     * connection from this port.
     */
    if (flow->answer_flags && flow->seen_s != work->now_s) {
        flow->answer_flags = flow->kind == FLOW_LINK ? 0 : flow->answer_flags & (FLOW_PROBE_UNIT - 1);
    }
    update_flow_last_seen(work, &work->packet, flow);
    if (work->tcp_flags & TCP_ACK && !(flow->flags & FLOW_ANSWERED)) {
        flow->flags |= FLOW_ANSWERED;
    }
    if (work->tcp_flags & (TCP_FIN | TCP_RST)) {
        flow->flags |= work->tcp_flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT;
        report_flow_to_daemon(work, &work->packet, flow);
    }
}

/* Records the sequence numbers and timestamps that the daemon needs for keepalive probes and resets
 * (inject.c). All common senders put the timestamps option first. */
static __always_inline void record_sequence_numbers(struct __sk_buff *skb, struct work *work,
                                                    struct flow_value *flow)
{
    flow->sequence = work->head.sequence;
    flow->acknowledged = work->head.acknowledged;
    if (work->head.offset >> 4 >= TCP_STAMPED_WORDS &&
        bpf_skb_load_bytes(skb, work->transport + TCP_OPTIONS_OFFSET, work->options, 12) == 0 &&
        work->options[0] == bpf_htonl(TCP_STAMP_OPTION)) {
        flow->stamp = work->options[1];
        flow->echo = work->options[2];
    }
}

static __always_inline void set_backend_as_destination(struct work *work, const struct backend_value *backend)
{
    work->next = work->packet;
    work->next.target[0] = backend->addr[0];
    work->next.target[1] = backend->addr[1];
    work->next.source_port = work->flow.port;
    if (backend->port) {
        work->next.target_port = backend->port;
    }
}

/*
 * Updates the flow's entry in the map `replies` when the client's packets arrive on another interface than
 * before, or after a pause. The entry is recreated if the LRU map has evicted it while the flow remained.
 * Returns false if the flow's source port belongs to another client by now, which can happen with flows
 * received from the VIP's previous owner. The flow is then deleted, and the next packet creates a new one.
 */
static __always_inline bool refresh_reply_entry(struct work *work)
{
    work->reply = work->next;
    work->reply.source[0] = work->next.target[0];
    work->reply.source[1] = work->next.target[1];
    work->reply.target[0] = work->next.source[0];
    work->reply.target[1] = work->next.source[1];
    work->reply.source_port = work->next.target_port;
    work->reply.target_port = work->next.source_port;
    build_reply_entry(work);
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->reply);
    if (!origin) {
        bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_NOEXIST);
        return true;
    }
    COMPILER_BARRIER();
    if (!is_same_reply_entry(origin, &work->origin)) {
        bpf_map_delete_elem(&flows, &work->packet);
        return false;
    }
    origin->ifindex = work->from;
    return true;
}

/* Rewrites the packet for a backend on this host, and leaves it to the host's stack. */
static __always_inline int deliver_to_local_backend(struct __sk_buff *skb, struct work *work,
                                                    const struct backend_value *backend, bool held)
{
    set_backend_as_destination(work, backend);
    /* The daemon has injected the packet (inject.c) with the client's address as its source. */
    if (held && skb->tc_index == LOCAL_ORIGIN_MARK) {
        return deliver_via_loopback(skb, work);
    }
    if (work->needs_reply_refresh && !refresh_reply_entry(work)) {
        return drop_packet(COUNT_NO_PORT);
    }
    if (rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    /*
     * UDP flows get no fast-path entry, because the client may switch to the backend's own address at any
     * time; see delete_flow_if_client_bypasses_vip().
     */
    if (work->packet.protocol == IPPROTO_TCP) {
        store_fast_path_entry(skb, work, 0, held ? work->flow.backend : 0, work->now_ns + PATH_LIFETIME_NS);
    }
    return TC_ACT_UNSPEC;
}

/*
 * Makes this host's address the new source of a packet from a transit client (a client behind this host, such
 * as a container), so that a backend in mode direct replies to this host. handle_reply_to_host() translates
 * the replies back.
 */
static __always_inline bool masquerade_transit_client(struct work *work, const struct backend_value *backend)
{
    /* This entry exists once the daemon has sent the flow to the other nodes; see transit_export_flow(). */
    struct origin *rewrite_entry = bpf_map_lookup_elem(&replies, &work->packet);
    work->next = work->packet;
    if (rewrite_entry) {
        COMPILER_BARRIER();
        work->next.source[0] = rewrite_entry->vip[0];
        work->next.source[1] = rewrite_entry->vip[1];
    } else {
        work->next.source[0] = backend->own[0];
        work->next.source[1] = backend->own[1];
    }
    work->next.source_port = work->flow.port;
    return !work->needs_reply_refresh || refresh_reply_entry(work);
}

/* Returns whether the VIP has only just moved here, so that the daemon may still be adopting the connections
 * of masqueraded clients. */
static __always_inline bool has_vip_just_moved_here(struct work *work)
{
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    __u64 *until = bpf_map_lookup_elem(&moving, &work->vip);
    return until && work->now_ns < *until;
}

static __always_inline bool is_source_mac_of_node(struct work *work)
{
    work->forwarder = FORWARDER(read_mac_address(work, ETH_ALEN), 0);
    return bpf_map_lookup_elem(&forwarders, &work->forwarder);
}

/*
 * Just after a VIP has moved here, its previous owner passes back packets that this host has sent to it, or
 * has routed to it for a container. For such a packet, returns the interface that really leads to the
 * client. Otherwise returns 0.
 */
static __always_inline __u32 find_returned_packet_ifindex(struct work *work)
{
    __u32 client_ifindex = 0;
    if (work->from != LOOPBACK_IFINDEX) {
        client_ifindex = find_client_interface(work, work->packet.source);
    }
    return client_ifindex == LOOPBACK_IFINDEX || (client_ifindex && is_source_mac_of_node(work))
               ? client_ifindex
               : 0;
}

/*
 * Returns whether an existing flow cannot continue. Returns false for a RST, which is always forwarded to
 * the flow's backend.
 */
static __always_inline bool flow_must_end(struct work *work, const struct service_value *service,
                                          const struct backend_value *backend)
{
    return !(work->tcp_flags & TCP_RST) &&
           (!(backend->flags & BACKEND_KEEPS_FLOWS) || work->flow.flags & FLOW_MUST_RESET ||
            service->flags & SERVICE_RESETTING || !is_client_allowed(work, service));
}

/*
 * Returns whether a new connection from the same port may go on with an existing flow. A flow in a mode that
 * its backend no longer has may never have worked.
 */
static __always_inline bool may_reuse_flow(const struct flow_value *flow, const struct backend_value *backend)
{
    __u16 needed = BACKEND_ACCEPTS_NEW;

    if (flow->kind == FLOW_LINK || flow->kind == FLOW_TRANSIT) {
        needed |= BACKEND_LINK;
    } else if (flow->kind == FLOW_DNAT) {
        needed |= BACKEND_DNAT;
    }
    return (backend->flags & needed) == needed &&
           !(flow_get_flags(flow) & (FLOW_RESET | FLOW_FIN_CLIENT | FLOW_FIN_BACKEND));
}

/* Drops the packet and reports its sequence numbers to the daemon, which then resets both ends. */
static __always_inline int request_flow_reset(struct __sk_buff *skb, struct work *work,
                                              struct flow_value *flow)
{
    if (flow->flags & FLOW_MUST_RESET && flow->seen_s == work->now_s) {
        return TC_ACT_SHOT; /* The daemon was already notified during this second. */
    }
    if (!(flow->flags & FLOW_MUST_RESET)) {
        increment_counter(COUNT_MOVED);
    }
    if (work->has_transport) {
        flow->seen_s = work->now_s;
        flow->flags = (flow->flags & (__u16)~FLOW_RESET) | FLOW_MUST_RESET;
        record_sequence_numbers(skb, work, flow);
        report_flow_to_daemon(work, &work->packet, flow);
    }
    return TC_ACT_SHOT;
}

/*
 * Turns a SYN into the RST that a closed port would send (RFC 9293, 3.10.7.1), and returns it to the client.
 * The host's stack cannot do that, because a server of this host may listen at the service's port.
 */
static __noinline int refuse_connection(struct __sk_buff *skb, struct work *work)
{
    const __u32 checksum = work->transport + TCP_CHECKSUM_OFFSET;
    const __u32 old_sequence = work->head.sequence;
    const __u32 old_acknowledged = work->head.acknowledged;
    const __u16 old_flags = bpf_htons(work->head.flags);

    work->head.sequence = 0;
    work->head.acknowledged = bpf_htonl(bpf_ntohl(old_sequence) + 1);
    work->head.flags = TCP_RST | TCP_ACK;
    if (bpf_l4_csum_replace(skb, checksum, old_sequence, 0, 4) != 0 ||
        bpf_l4_csum_replace(skb, checksum, old_acknowledged, work->head.acknowledged, 4) != 0 ||
        bpf_l4_csum_replace(skb, checksum, old_flags, bpf_htons(TCP_RST | TCP_ACK), 2) != 0 ||
        bpf_skb_store_bytes(skb, work->transport, &work->head, TCP_HEAD_SIZE, 0) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    work->next = work->packet;
    work->next.source[0] = work->packet.target[0];
    work->next.source[1] = work->packet.target[1];
    work->next.target[0] = work->packet.source[0];
    work->next.target[1] = work->packet.source[1];
    work->next.source_port = work->packet.target_port;
    work->next.target_port = work->packet.source_port;
    if (work->from == LOOPBACK_IFINDEX) {
        return deliver_via_loopback(skb, work);
    }
    if (rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return redirect_to_client(skb, work, work->from);
}

/* Returns the SOURCE_* flags of the packet's source, or 0 if that is not the address and port of a backend.
 */
static __always_inline __u32 lookup_source_flags(struct work *work, __u16 protocol)
{
    build_service_key(work, work->packet.source, work->packet.source_port, protocol);
    __u32 *flags = bpf_map_lookup_elem(&sources, &work->service);
    return flags ? *flags : 0;
}

/*
 * Returns whether a packet without a flow is a reply that happens to arrive at a service's port: that of a
 * backend, or one to a process or another host that uses the VIP as its source address. In a wide range even
 * the reply of an unknown flow must not begin a new one, or two backends would reply to each other for ever.
 */
static __always_inline bool is_reply_at_service_port(struct __sk_buff *skb, struct work *work,
                                                     const struct service_value *service)
{
    const __u32 source = lookup_source_flags(work, work->packet.protocol);
    if (source && bpf_map_lookup_elem(&replies, &work->packet)) {
        return true;
    }
    if (is_reply_to_outgoing_connection(work)) {
        return true;
    }
    if (!(service->flags & SERVICE_WIDE)) {
        return false;
    }
    if (source & SOURCE_NAT) {
        return true;
    }
    const __u32 state = find_local_socket_state(skb, work, false);
    return state != NO_SOCKET && state != BPF_TCP_LISTEN && state != BPF_TCP_CLOSE;
}

/*
 * Returns whether the client runs on or behind this host, and no process listens at the port of a backend on
 * this host. netfilter then publishes that port for a container, and its replies to such a client would
 * bypass these programs.
 */
static __noinline bool is_published_port_of_local_client(struct __sk_buff *skb, struct work *work,
                                                         const struct backend_value *backend)
{
    if (work->from != LOOPBACK_IFINDEX) {
        const bool is_container = work->is_transit &&
                                  find_client_interface(work, work->packet.source) == work->from &&
                                  !bpf_map_lookup_elem(&shared_links, &work->from);
        if (!is_container) {
            return false;
        }
    }
    work->inner = work->packet;
    work->packet.target[0] = backend->addr[0];
    work->packet.target[1] = backend->addr[1];
    if (backend->port) {
        work->packet.target_port = backend->port;
    }
    const __u32 state = find_local_socket_state(skb, work, false);
    work->packet = work->inner;
    return state == NO_SOCKET;
}

/* Returns the backend for a new flow, or NULL. Stores its id in work->flow. */
static __always_inline struct backend_value *choose_backend(struct __sk_buff *skb, struct work *work,
                                                            const struct service_value *service)
{
    if (work->sticky_backend) {
        work->flow.backend = work->sticky_backend;
        return bpf_map_lookup_elem(&backends, &work->flow.backend);
    }
    struct backend_value *backend = take_trial_backend(work, service);
    if (backend) {
        return backend;
    }
    backend = choose_backend_by_slot(work, service);
    if (!backend) {
        return NULL;
    }
    COMPILER_BARRIER();
    if (backend->flags & BACKEND_LOCAL && service->remote &&
        is_published_port_of_local_client(skb, work, backend)) {
        work->flow.backend = service->remote;
        return bpf_map_lookup_elem(&backends, &work->flow.backend);
    }
    return backend;
}

/* Forwards a client's packet to the backend of its flow, which is created if necessary. Returns NOT_HANDLED
 * if the packet is really a reply; see is_reply_at_service_port(). */
static __always_inline int forward_to_backend(struct __sk_buff *skb, struct work *work,
                                              const struct service_value *service)
{
    bool begins = (work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
    struct backend_value *backend = NULL;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->packet);
    work->needs_reply_refresh = false;
    if (flow) {
        if (is_challenge_reply(work, flow)) {
            flow->flags |= FLOW_CLIENT_EXISTS;
            return TC_ACT_SHOT;
        }
        work->flow = *flow;
        begins = begins || (work->packet.protocol == IPPROTO_UDP &&
                            work->now_s >= work->flow.seen_s + BALANCE_IDLE_UDP_S);
        backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        if (!backend || (begins ? !may_reuse_flow(flow, backend) : flow_must_end(work, service, backend))) {
            if (!begins && work->packet.protocol == IPPROTO_TCP) {
                return request_flow_reset(skb, work, flow);
            }
            backend = NULL;
            increment_counter(COUNT_MOVED);
        } else {
            /*
             * A RST from `lo` may be one that the daemon has injected with a remote client's address. So the
             * flow keeps its interface.
             */
            if (work->tcp_flags & TCP_RST && work->from == LOOPBACK_IFINDEX) {
                work->from = flow->ifindex;
            }
            __u32 client_ifindex = 0;
            if (flow->ifindex != work->from) {
                client_ifindex = find_returned_packet_ifindex(work);
            }
            if (client_ifindex == LOOPBACK_IFINDEX && !has_local_socket(skb, work, true)) {
                /* The packet is from a masqueraded client behind this host. */
                return drop_packet(COUNT_UNKNOWN);
            }
            work->from = client_ifindex ? client_ifindex : work->from;
            work->needs_reply_refresh = flow->ifindex != work->from || flow->seen_s != work->now_s;
            forget_ended_drain(flow, backend);
            if (flow_is_connecting(flow)) {
                record_handshake_step(work, flow);
            }
            if (flow->flags & FLOW_AWAITS_REPLY) {
                record_request_step(skb, work, flow);
                work->flow.flags = flow->flags;
            }
            update_flow_for_client_packet(flow, work);
            if (work->tcp_flags & TCP_ACK &&
                (flow->kind == FLOW_LINK || work->needs_reply_refresh || !flow->acknowledged)) {
                record_sequence_numbers(skb, work, flow);
            }
            flow->ifindex = work->from;
        }
    }
    if (!backend) {
        if (!flow && !begins && is_reply_at_service_port(skb, work, service)) {
            return NOT_HANDLED;
        }
        if (work->packet.target_port == service->probe_port && is_source_a_node(work)) {
            return TC_ACT_UNSPEC;
        }
        if (!flow && !begins && work->packet.protocol == IPPROTO_TCP &&
            (work->is_transit ? has_vip_just_moved_here(work)
                              : find_returned_packet_ifindex(work) == LOOPBACK_IFINDEX)) {
            return drop_packet(COUNT_UNKNOWN);
        }
        if (service->flags & SERVICE_GONE) {
            return TC_ACT_UNSPEC;
        }
        if (!is_client_allowed(work, service)) {
            return drop_packet(COUNT_NOT_ALLOWED);
        }
        work->sticky_backend = 0;
        if (service->flags & SERVICE_STICKY) {
            find_sticky_backend(work, service);
        }
        if (service->flags & SERVICE_REFUSING && !work->sticky_backend) {
            /* The packet is not counted as dropped, because the service is configured to do this. */
            if ((work->tcp_flags & (TCP_SYN | TCP_ACK | TCP_RST)) != TCP_SYN || work->is_fragment) {
                return TC_ACT_SHOT;
            }
            return refuse_connection(skb, work);
        }
        backend = choose_backend(skb, work, service);
        /*
         * A backend that neither accepts new flows nor keeps its flows was removed a moment ago, and the
         * daemon has not yet rewritten the slot table that points to it.
         */
        if (!backend || !(backend->flags & (BACKEND_ACCEPTS_NEW | BACKEND_KEEPS_FLOWS))) {
            return drop_packet(COUNT_NO_BACKEND);
        }
        int drop_reason = create_flow(work, backend);
        if (drop_reason) {
            return drop_packet((__u32)drop_reason);
        }
        count_new_flow(work);
        if (work->packet.protocol == IPPROTO_UDP && work->flow.kind != FLOW_LINK) {
            record_request(work, &work->flow); /* The replies of the other kinds pass this host. */
        }
        if (service->flags & SERVICE_STICKY) {
            record_sticky_flow(work, service);
        }
    }
    count_backend_traffic(skb, work);
    if (flow_is_translated(&work->flow)) {
        set_backend_as_destination(work, backend);
        if (work->flow.kind == FLOW_NAT) {
            work->next.source[0] = work->packet.target[0];
            work->next.source[1] = work->packet.target[1];
        }
        if (work->needs_reply_refresh && !refresh_reply_entry(work)) {
            return drop_packet(COUNT_NO_PORT);
        }
        return rewrite_and_forward(skb, work, backend->ifindex, work->flow.backend);
    }
    if (backend->flags & BACKEND_LOCAL) {
        increment_counter(COUNT_PACKETS);
        return deliver_to_local_backend(skb, work, backend, true);
    }
    work->next = work->packet;
    if (work->flow.kind == FLOW_TRANSIT && !masquerade_transit_client(work, backend)) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return forward_unchanged(skb, work, backend->ifindex, backend->addr, work->flow.backend);
}

/*
 * Returns whether the node whose MAC address is in work->forwarder may forward this VIP's packets. The VIP's
 * present and previous owners may. In the state PLACE_CO_FORWARDING, any node may.
 */
static __always_inline bool is_forwarded_by_owner(struct work *work, const struct place *place)
{
    __u64 mac = work->forwarder;
    if (place->state == PLACE_CO_FORWARDING) {
        return true;
    }
    work->forwarder = mac | FORWARDER(0, place->owner);
    if (place->owner && bpf_map_lookup_elem(&forwarders, &work->forwarder)) {
        return true;
    }
    work->forwarder = mac | FORWARDER(0, place->before);
    return place->before && bpf_map_lookup_elem(&forwarders, &work->forwarder);
}

/* Handles a packet that the VIP's owner has forwarded to a backend on this node, which does not hold the VIP.
 * The packet is never forwarded further. Returns NOT_HANDLED if it belongs to no local flow and was not sent
 * by the owner. */
static __always_inline int handle_packet_from_owner(struct __sk_buff *skb, struct work *work,
                                                    const struct service_value *service,
                                                    const struct place *place)
{
    work->needs_reply_refresh = false;
    struct backend_value *backend = NULL;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->packet);
    if (flow) {
        work->flow = *flow;
        backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        if (backend && !(backend->flags & BACKEND_LOCAL) && work->tcp_flags & TCP_ACK &&
            flow_is_open(IPPROTO_TCP, flow, work->now_s)) {
            /*
             * The flow's backend is on another host. The VIP's next owner does not know of the move yet and
             * has routed the packet here. It is dropped, because a backend on this host would reset the
             * connection.
             */
            return drop_packet(COUNT_UNKNOWN);
        }
        if (backend && (!(backend->flags & BACKEND_LOCAL) || work->flow.kind != FLOW_LOCAL)) {
            backend = NULL;
        }
    }
    if (!backend) {
        /*
         * A packet from a node's own address is not for a backend here, because the VIP's owner never
         * forwards such packets unchanged.
         */
        if (is_source_a_node(work) || !is_forwarded_by_owner(work, place)) {
            return NOT_HANDLED;
        }
        backend = choose_backend_by_slot(work, service);
        if (!backend || !(backend->flags & BACKEND_LOCAL)) {
            work->flow.backend = service->local;
            backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        }
        if (!backend || create_flow(work, backend) != 0) {
            return drop_packet(COUNT_NO_BACKEND);
        }
    } else if (flow) {
        work->needs_reply_refresh = flow->seen_s != work->now_s;
        if ((work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN) {
            /* The flags belong to an earlier connection from this port. */
            flow->flags = flow_get_initial_flags(backend);
            flow->answer_flags = 0;
        }
        update_flow_for_client_packet(flow, work);
    }
    return deliver_to_local_backend(skb, work, backend, false);
}

/* Handles a packet of a client behind this host whose connection began while the VIP was here. The VIP's new
 * owner knows the connection by an address of this host (transit.c). Returns NOT_HANDLED for other and for
 * new connections, which the kernel routes as usual. */
static __always_inline int handle_transit_packet(struct __sk_buff *skb, struct work *work,
                                                 const struct place *place)
{
    struct flow_value *flow = NULL;
    if (work->has_ports) {
        flow = bpf_map_lookup_elem(&flows, &work->packet);
    }
    if (!flow) {
        return NOT_HANDLED;
    }
    if ((work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN ||
        (work->packet.protocol == IPPROTO_UDP && work->now_s >= flow->seen_s + BALANCE_IDLE_UDP_S)) {
        bpf_map_delete_elem(&replies, &work->packet);
        /* A flow without an interface is a copy of the owner's, which is not sent again for a repeated SYN.
         */
        if (flow->ifindex) {
            bpf_map_delete_elem(&flows, &work->packet);
        }
        return NOT_HANDLED;
    }
    flow->seen_s = work->now_s;
    work->flow = *flow;
    if (work->flow.kind == FLOW_LOCAL) {
        struct backend_value *backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        work->needs_reply_refresh = false;
        if (backend && backend->flags & BACKEND_KEEPS_FLOWS) {
            /* The owner's packets also get here if it forwards them over another link than the VIP's. */
            update_flow_for_client_packet(flow, work);
            return deliver_to_local_backend(skb, work, backend, false);
        }
        return NOT_HANDLED;
    }
    struct origin *rewrite_entry = bpf_map_lookup_elem(&replies, &work->packet);
    if (!rewrite_entry) {
        return NOT_HANDLED;
    }
    work->next = work->packet;
    work->next.source[0] = rewrite_entry->vip[0];
    work->next.source[1] = rewrite_entry->vip[1];
    work->next.source_port = rewrite_entry->vip_port;
    if (!decrement_ttl(skb, work) || rewrite_packet(skb, work) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    increment_counter(COUNT_PACKETS);
    skb->tc_index = FORWARDED_MARK;
    return redirect_to_neighbour(work, place->ifindex, work->packet.target);
}
