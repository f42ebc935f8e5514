/* Part of balance.bpf.c: from a client to a backend. */

static __always_inline void fill_origin(struct work *work)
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

static __always_inline bool same_origin(const struct origin *a, const struct origin *b)
{
    return a->client[0] == b->client[0] && a->client[1] == b->client[1] && a->vip[0] == b->vip[0] && a->vip[1] == b->vip[1] &&
           a->client_port == b->client_port && a->vip_port == b->vip_port;
}

/* Whether the other client's connection that had the port at this backend is over. The backend may remember it for a minute (TIME_WAIT), so such
 * a port is taken in a hurry only. */
static __always_inline bool is_over(struct work *work, const struct origin *taken, bool hurry)
{
    work->inner.source[0] = taken->client[0];
    work->inner.source[1] = taken->client[1];
    work->inner.target[0] = taken->vip[0];
    work->inner.target[1] = taken->vip[1];
    work->inner.source_port = taken->client_port;
    work->inner.target_port = taken->vip_port;
    work->inner.protocol = work->packet.protocol;
    work->inner.family = work->packet.family;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (!flow) {
        return hurry;
    }
    CHECKED();
    return !flow_is_open(work->packet.protocol, flow, work->now_s) && (hurry || work->now_s >= flow->seen_s + PORT_REST_S);
}

/* Whether the client has more than its share of the backend's ports, or of room for flows (0): balance_count(). */
static __always_inline bool is_greedy(struct work *work, __u64 client, __u64 backend)
{
    work->share.client = client;
    work->share.backend = backend;
    return bpf_map_lookup_elem(&greedy, &work->share) != NULL;
}

/* That of work->inner has the port, which is this client's from then on. */
static __always_inline bool take_from_greedy(struct work *work)
{
    if (!is_greedy(work, work->inner.source[0], work->flow.backend) || is_greedy(work, work->packet.source[0], work->flow.backend) ||
        bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_ANY) != 0) {
        return false;
    }
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (flow) {
        flow->flags |= FLOW_OVER; /* the next count tells both ends */
    }
    return true;
}

/* Finds a port under which the backend's answers are told from those to other clients: the client's own, if it is free, so that the next
 * owner finds the same. It is taken before the packet leaves. Nobody gives ports back: the next one takes them. Who finds none tries some others
 * later. */
static __always_inline bool take_port(struct work *work)
{
    bool transit = work->flow.kind == FLOW_TRANSIT;
    __u32 port = bpf_ntohs(work->packet.source_port);
    port = transit ? TRANSIT_PORT(port) : port;
#pragma unroll
    for (int i = 0; i < PORT_TRIES + GREEDY_TRIES; i++) {
        work->reply.target_port = bpf_htons((__u16)port);
        if (bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_NOEXIST) == 0) {
            return true;
        }
        struct origin *taken = bpf_map_lookup_elem(&replies, &work->reply);
        if (taken && same_origin(taken, &work->origin)) {
            return true;
        }
        if (taken && is_over(work, taken, i >= PORT_TRIES / 2) && bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_ANY) == 0) {
            bpf_map_delete_elem(&flows, &work->inner); /* what that client sends yet would be answered to this one */
            return true;
        }
        if (taken && i >= PORT_TRIES && take_from_greedy(work)) {
            return true;
        }
        port += i >= PORT_TRIES / 2 ? work->now_s / PORT_TURN_S : 0;
        port += i >= PORT_TRIES - 1 ? (__u32)work->packet.source_port << 16 : 0; /* else flows that met at one port go on to the same ones */
        port = PORT_FIRST + (__u32)(slot_mix(WORD(work->packet.source[0]) + WORD(work->packet.source[1]) + port) % (65536 - PORT_FIRST));
        port = transit ? TRANSIT_PORT(port) : port;
    }
    return false;
}

static __always_inline struct backend_value *choose(struct work *work, const struct service_value *service)
{
    __u32 port = service->flags & SERVICE_STICKY ? 0 : bpf_ntohs(work->packet.source_port);
    __u32 slot = slot_hash(WORD(work->packet.source[0]), WORD(work->packet.source[1]), port, service->seed);
    __u32 word = service->table * BALANCE_WORDS + slot / 8;
    __u64 *eight = bpf_map_lookup_elem(&slots, &word);
    if (!eight) {
        return NULL;
    }
    __u32 place = (__u32)(*eight >> slot % 8 * 8) & 0xff;
    if (place == BALANCE_NOBODY) {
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

static __always_inline bool is_allowed(struct work *work, const struct service_value *service)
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

/* A node would not take a packet whose source is an address of its own. */
static __always_inline bool is_node(struct work *work)
{
    work->client.family = work->packet.family;
    work->client.addr[0] = work->packet.source[0];
    work->client.addr[1] = work->packet.source[1];
    return bpf_map_lookup_elem(&node_addrs, &work->client) != NULL;
}

static __always_inline __u16 choose_kind(struct work *work, const struct backend_value *backend)
{
    bool own = work->from == LOOPBACK; /* IPv6 sockets that were bound to a port have the VIP itself as their address */
    bool lends = work->is_transit || (own && work->packet.source[0] == work->packet.target[0] && work->packet.source[1] == work->packet.target[1]);
    if (backend->flags & BACKEND_LOCAL) {
        return own ? FLOW_NAT : FLOW_LOCAL;
    }
    if (!(backend->flags & BACKEND_LINK) || (backend->flags & BACKEND_NODE && (own || work->is_transit || is_node(work)))) {
        return FLOW_NAT;
    }
    return lends && !(backend->flags & BACKEND_NODE) && backend->own[0] ? FLOW_TRANSIT : FLOW_LINK;
}

/* The other nodes, by the daemon, if the VIP is here: its owner tells of what it sends to a backend elsewhere. What a backend here refuses is told
 * by this node, as the owner does not see its answers. */
static __always_inline void tell(struct work *work, const struct tuple *key, const struct flow_value *flow)
{
    work->vip.family = key->family;
    work->vip.addr[0] = key->target[0];
    work->vip.addr[1] = key->target[1];
    struct place *place = find_place(work);
    if (!place || (place->state != PLACE_HERE && place->state != PLACE_ALONG && !(flow->answer_flags & FLOW_RESET))) {
        return;
    }
    work->news.key = *key;
    work->news.value = *flow;
    bpf_ringbuf_output(&news, &work->news, sizeof(work->news), BPF_RB_NO_WAKEUP);
}

static __always_inline void see(struct work *work, const struct tuple *key, struct flow_value *flow)
{
    if (flow->seen_s != work->now_s) {
        bool due = flow_is_due(key, flow, work->now_s);
        flow->seen_s = work->now_s;
        if (due) {
            tell(work, key, flow);
        }
    }
}

/* 0, or why there is none. */
static __always_inline int new_flow(struct work *work, const struct backend_value *backend)
{
    if (is_greedy(work, work->packet.source[0], 0)) {
        return COUNT_NO_PORT;
    }
    work->flow.ifindex = work->from;
    work->flow.seen_s = work->now_s;
    work->flow.flags = work->flow.answer_flags = 0;
    work->flow.sequence = work->flow.acknowledged = work->flow.stamp = work->flow.echo = 0;
    work->flow.kind = choose_kind(work, backend);
    work->flow.port = work->packet.source_port;
    fill_origin(work);
    bool transit = work->flow.kind == FLOW_TRANSIT;
    work->reply.source[0] = transit ? work->packet.target[0] : backend->addr[0];
    work->reply.source[1] = transit ? work->packet.target[1] : backend->addr[1];
    work->reply.target[0] = transit ? backend->own[0] : work->flow.kind == FLOW_LOCAL ? work->packet.source[0] : work->packet.target[0];
    work->reply.target[1] = transit ? backend->own[1] : work->flow.kind == FLOW_LOCAL ? work->packet.source[1] : work->packet.target[1];
    work->reply.source_port = backend->port ? backend->port : work->packet.target_port;
    work->reply.protocol = work->packet.protocol;
    work->reply.family = work->packet.family;
    if (work->flow.kind != FLOW_LINK) {
        if (!take_port(work)) {
            return COUNT_NO_PORT;
        }
        work->flow.port = work->reply.target_port;
    }
    if (bpf_map_update_elem(&flows, &work->packet, &work->flow, BPF_ANY) != 0) {
        return COUNT_NO_PORT;
    }
    tell(work, &work->packet, &work->flow);
    return 0;
}

/* By the node that has the VIP, and not by the backend's once more. */
static __always_inline void count_flow(struct work *work)
{
    __u64 *total = bpf_map_lookup_elem(&totals, &work->flow.backend);
    if (total) {
        __sync_fetch_and_add(total, 1);
    }
    count(COUNT_FLOWS);
}

static __always_inline void note(struct flow_value *flow, struct work *work)
{
    if (flow->answer_flags && flow->seen_s != work->now_s) { /* it lives: what a backend's node told was of an earlier one from this port */
        flow->answer_flags = flow->kind == FLOW_LINK ? 0 : flow->answer_flags & (FLOW_ASKED - 1);
    }
    see(work, &work->packet, flow);
    if (work->tcp_flags & TCP_ACK && !(flow->flags & FLOW_ANSWERED)) {
        flow->flags |= FLOW_ANSWERED;
    }
    if (work->tcp_flags & (TCP_FIN | TCP_RST)) {
        flow->flags |= work->tcp_flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT;
        tell(work, &work->packet, flow);
    }
}

/* By what the client can be asked whether it is there (ask.c). Timestamps are the first option with every usual sender. */
static __always_inline void note_numbers(struct __sk_buff *skb, struct work *work, struct flow_value *flow)
{
    flow->sequence = work->head.sequence;
    flow->acknowledged = work->head.acknowledged;
    if (work->head.offset >> 4 >= TCP_STAMPED_WORDS && bpf_skb_load_bytes(skb, work->transport + TCP_OPTIONS_OFFSET, work->options, 12) == 0 &&
        work->options[0] == bpf_htonl(TCP_STAMP_OPTION)) {
        flow->stamp = work->options[1];
        flow->echo = work->options[2];
    }
}

static __always_inline void aim(struct work *work, const struct backend_value *backend)
{
    work->next = work->packet;
    work->next.target[0] = backend->addr[0];
    work->next.target[1] = backend->addr[1];
    work->next.source_port = work->flow.port;
    if (backend->port) {
        work->next.target_port = backend->port;
    }
}

/* The client's packets come by another interface than before, for the first time since the VIP has been here, or after a pause: the table of
 * answers may have forgotten the flow since, while the other one did not. False: the flow's port is another client's by now, as it can be where both
 * were told by the node that had the VIP before; it begins anew with the next packet. */
static __always_inline bool come_by(struct work *work)
{
    work->reply = work->next;
    work->reply.source[0] = work->next.target[0];
    work->reply.source[1] = work->next.target[1];
    work->reply.target[0] = work->next.source[0];
    work->reply.target[1] = work->next.source[1];
    work->reply.source_port = work->next.target_port;
    work->reply.target_port = work->next.source_port;
    fill_origin(work);
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->reply);
    if (!origin) {
        bpf_map_update_elem(&replies, &work->reply, &work->origin, BPF_NOEXIST);
        return true;
    }
    CHECKED();
    if (!same_origin(origin, &work->origin)) {
        bpf_map_delete_elem(&flows, &work->packet);
        return false;
    }
    origin->ifindex = work->from;
    return true;
}

/* The backend is on this host, which goes on with the packet. */
static __always_inline int take_in(struct __sk_buff *skb, struct work *work, const struct backend_value *backend, bool held)
{
    aim(work, backend);
    if (held && skb->tc_index == OWN_MARK) { /* the daemon's, for the client */
        return hand_over(skb, work);
    }
    if (work->comes_anew && !come_by(work)) {
        return drop(COUNT_NO_PORT);
    }
    if (rewrite(skb, work) != 0) {
        return drop(COUNT_UNREADABLE);
    }
    if (work->packet.protocol == IPPROTO_TCP) { /* a UDP client may speak to the backend itself at any time: forget_vip() */
        keep_path(skb, work, 0, held ? work->flow.backend : 0, work->now_ns + PATH_NS);
    }
    return TC_ACT_UNSPEC;
}

/* The backend, which has the VIP, too, answers this host: answer_to_host() in balance.bpf.c. */
static __always_inline bool lend_address(struct __sk_buff *skb, struct work *work, const struct backend_value *backend)
{
    struct origin *as = bpf_map_lookup_elem(&replies, &work->packet); /* since the daemon has heard of it */
    work->next = work->packet;
    if (as) {
        CHECKED();
        work->next.source[0] = as->vip[0];
        work->next.source[1] = as->vip[1];
    } else {
        work->next.source[0] = backend->own[0];
        work->next.source[1] = backend->own[1];
    }
    work->next.source_port = work->flow.port;
    if (work->comes_anew && !come_by(work)) {
        return false;
    }
    return rewrite(skb, work) == 0;
}

/* The VIP has come a moment ago: the daemon is still finding out which clients behind this host others took for the host itself. */
static __always_inline bool is_arriving(struct work *work)
{
    work->vip.addr[0] = work->packet.target[0];
    work->vip.addr[1] = work->packet.target[1];
    __u64 *until = bpf_map_lookup_elem(&moving, &work->vip);
    return until && work->now_ns < *until;
}

static __always_inline bool is_from_node(struct work *work)
{
    work->forwarder = FORWARDER(read_mac(work, ETH_ALEN), 0);
    return bpf_map_lookup_elem(&forwarders, &work->forwarder);
}

/* The node that had the VIP before passes on what this host has sent to it, or has routed for a container: the interface of such a client. 0: it is
 * where its packet came from. */
static __always_inline __u32 passed_back_from(struct work *work)
{
    __u32 way = work->from != LOOPBACK ? find_near(work, work->packet.source) : 0;
    return way == LOOPBACK || (way && is_from_node(work)) ? way : 0;
}

/* Whether a known flow cannot go on. What resets it goes to its backend in any case. */
static __always_inline bool has_ended(struct work *work, const struct service_value *service, const struct backend_value *backend)
{
    return !(work->tcp_flags & TCP_RST) &&
           (!(backend->flags & BACKEND_KEEPS) || work->flow.flags & FLOW_OVER || service->flags & SERVICE_ENDS || !is_allowed(work, service));
}

/* By the numbers of this packet, the daemon resets both ends. */
static __always_inline int end_flow(struct __sk_buff *skb, struct work *work, struct flow_value *flow)
{
    if (flow->flags & FLOW_OVER && flow->seen_s == work->now_s) {
        return TC_ACT_SHOT; /* it knows */
    }
    if (!(flow->flags & FLOW_OVER)) {
        count(COUNT_MOVED);
    }
    if (work->has_transport) {
        flow->seen_s = work->now_s;
        flow->flags = (flow->flags & (__u16)~FLOW_RESET) | FLOW_OVER;
        note_numbers(skb, work, flow);
        tell(work, &work->packet, flow);
    }
    return TC_ACT_SHOT;
}

/* Whether it comes from the port of a backend. */
static __always_inline bool is_from_backend(struct work *work)
{
    work->service.vip[0] = work->packet.source[0];
    work->service.vip[1] = work->packet.source[1];
    work->service.port = work->packet.source_port;
    return bpf_map_lookup_elem(&sources, &work->service) != NULL;
}

/* NOT_TAKEN: it is a backend's answer to a flow that has a service's port as its own. */
static __always_inline int to_backend(struct __sk_buff *skb, struct work *work, const struct service_value *service)
{
    bool begins = (work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
    struct backend_value *backend = NULL;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->packet);
    work->comes_anew = false;
    if (flow) {
        work->flow = *flow;
        begins = begins || (work->packet.protocol == IPPROTO_UDP && work->now_s >= work->flow.seen_s + BALANCE_IDLE_UDP_S);
        backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        if (!backend || (begins ? !(backend->flags & BACKEND_TAKES) || flow_flags(flow) & (FLOW_RESET | FLOW_FIN_CLIENT | FLOW_FIN_BACKEND)
                                : has_ended(work, service, backend))) {
            if (!begins && work->packet.protocol == IPPROTO_TCP) {
                return end_flow(skb, work, flow);
            }
            backend = NULL;
            count(COUNT_MOVED);
        } else {
            if (work->tcp_flags & TCP_RST && work->from == LOOPBACK) { /* maybe the daemon's, for a client elsewhere */
                work->from = flow->ifindex;
            }
            __u32 way = flow->ifindex != work->from ? passed_back_from(work) : 0;
            if (way == LOOPBACK && !has_socket(skb, work, true)) {
                return drop(COUNT_UNKNOWN); /* of a client behind this host */
            }
            work->from = way ? way : work->from;
            work->comes_anew = flow->ifindex != work->from || flow->seen_s != work->now_s;
            note(flow, work);
            if (work->tcp_flags & TCP_ACK && (flow->kind == FLOW_LINK || work->comes_anew || !flow->acknowledged)) {
                note_numbers(skb, work, flow);
            }
            flow->ifindex = work->from;
        }
    }
    if (!backend) {
        if (!flow && !begins && is_from_backend(work) && bpf_map_lookup_elem(&replies, &work->packet)) {
            return NOT_TAKEN;
        }
        if (!flow && !begins && work->packet.protocol == IPPROTO_TCP && (work->is_transit ? is_arriving(work) : passed_back_from(work) == LOOPBACK)) {
            return drop(COUNT_UNKNOWN);
        }
        if (service->flags & SERVICE_GONE) {
            return TC_ACT_UNSPEC;
        }
        if (!is_allowed(work, service)) {
            return drop(COUNT_NOT_ALLOWED);
        }
        backend = choose(work, service);
        if (!backend || !(backend->flags & (BACKEND_TAKES | BACKEND_KEEPS))) { /* drained a moment ago: the slots are written next */
            return drop(COUNT_NO_BACKEND);
        }
        int why = new_flow(work, backend);
        if (why) {
            return drop((__u32)why);
        }
        count_flow(work);
    }
    count_packet(skb, work);
    if (work->flow.kind == FLOW_NAT) {
        aim(work, backend);
        work->next.source[0] = work->packet.target[0];
        work->next.source[1] = work->packet.target[1];
        if (work->comes_anew && !come_by(work)) {
            return drop(COUNT_NO_PORT);
        }
        return send_on(skb, work, backend->ifindex, work->flow.backend);
    }
    if (backend->flags & BACKEND_LOCAL) {
        count(COUNT_PACKETS);
        return take_in(skb, work, backend, true);
    }
    work->next = work->packet;
    if (work->flow.kind == FLOW_TRANSIT && !lend_address(skb, work, backend)) {
        return drop(COUNT_UNREADABLE);
    }
    return send_to(skb, work, backend->ifindex, backend->addr, work->flow.backend);
}

/* By work->forwarder, which is a node's: whether the VIP's owner sent it, or who was that a moment ago, or any node may. */
static __always_inline bool is_by_owner(struct work *work, const struct place *place)
{
    __u64 mac = work->forwarder;
    if (place->state == PLACE_ALONG) {
        return true;
    }
    work->forwarder = mac | FORWARDER(0, place->owner);
    if (place->owner && bpf_map_lookup_elem(&forwarders, &work->forwarder)) {
        return true;
    }
    work->forwarder = mac | FORWARDER(0, place->before);
    return place->before && bpf_map_lookup_elem(&forwarders, &work->forwarder);
}

/* On a node that has not got the VIP, or not yet: its owner sent the packet on, as the backend is here. It goes nowhere else from here. NOT_TAKEN: it is of
 * no flow that is known here, and somebody else sent it. */
static __always_inline int from_owner(struct __sk_buff *skb, struct work *work, const struct service_value *service, const struct place *place)
{
    work->comes_anew = false;
    struct backend_value *backend = NULL;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->packet);
    if (flow) {
        work->flow = *flow;
        backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        if (backend && !(backend->flags & BACKEND_LOCAL) && work->tcp_flags & TCP_ACK && flow_is_open(IPPROTO_TCP, flow, work->now_s)) {
            return drop(COUNT_UNKNOWN); /* routed by the next owner, which does not know of the move yet: a backend here would reset it */
        }
        if (backend && (!(backend->flags & BACKEND_LOCAL) || work->flow.kind != FLOW_LOCAL)) {
            backend = NULL;
        }
    }
    if (!backend) {
        if (is_node(work) || !is_by_owner(work, place)) { /* what a node asks itself is never sent on as it is */
            return NOT_TAKEN;
        }
        backend = choose(work, service);
        if (!backend || !(backend->flags & BACKEND_LOCAL)) {
            work->flow.backend = service->local;
            backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        }
        if (!backend || new_flow(work, backend) != 0) {
            return drop(COUNT_NO_BACKEND);
        }
    } else if (flow) {
        work->comes_anew = flow->seen_s != work->now_s;
        if ((work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN) {
            flow->flags = flow->answer_flags = 0; /* of an earlier one from this port */
        }
        note(flow, work);
    }
    return take_in(skb, work, backend, false);
}

/* A client behind this host, like a container, whose connection began when the VIP was here. It is elsewhere now, and its owner knows the connection as
 * this host's own (transit.c). NOT_TAKEN: it is no such connection, or a new one: that is sent by the kernel's rules. */
static __always_inline int from_transit(struct __sk_buff *skb, struct work *work, const struct place *place)
{
    struct flow_value *flow = work->has_ports ? bpf_map_lookup_elem(&flows, &work->packet) : NULL;
    if (!flow) {
        return NOT_TAKEN;
    }
    if ((work->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN ||
        (work->packet.protocol == IPPROTO_UDP && work->now_s >= flow->seen_s + BALANCE_IDLE_UDP_S)) {
        bpf_map_delete_elem(&replies, &work->packet);
        bpf_map_delete_elem(&flows, &work->packet);
        return NOT_TAKEN;
    }
    flow->seen_s = work->now_s;
    work->flow = *flow;
    if (work->flow.kind == FLOW_LOCAL) {
        struct backend_value *backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
        work->comes_anew = false;
        return backend && backend->flags & BACKEND_KEEPS ? take_in(skb, work, backend, false) : NOT_TAKEN;
    }
    struct origin *as = bpf_map_lookup_elem(&replies, &work->packet);
    if (!as) {
        return NOT_TAKEN;
    }
    work->next = work->packet;
    work->next.source[0] = as->vip[0];
    work->next.source[1] = as->vip[1];
    work->next.source_port = as->vip_port;
    if (!count_down(skb, work) || rewrite(skb, work) != 0) {
        return drop(COUNT_UNREADABLE);
    }
    count(COUNT_PACKETS);
    skb->tc_index = SENT_MARK;
    return to_neighbour(work, place->ifindex, work->packet.target);
}
