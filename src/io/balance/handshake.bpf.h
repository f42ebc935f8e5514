/* Part of balance.bpf.c: records how far the handshakes and first requests of clients get, so that the daemon
 * can find the backends that answer nobody (silence.c). */

#define FULL_SEGMENT_BYTES_MIN 500

static __always_inline bool is_plain_syn(const struct work *work)
{
    return (work->tcp_flags & (TCP_SYN | TCP_ACK | TCP_FIN | TCP_RST)) == TCP_SYN;
}

/* Returns whether the packet is the RST with which a client replies to inject_client_challenge(). */
static __always_inline bool is_challenge_reply(const struct work *work, const struct flow_value *flow)
{
    return work->tcp_flags & TCP_RST && flow->flags & FLOW_BEGAN_WITH_SYN &&
           work->head.sequence == flow_compute_challenge(&work->packet, flow);
}

/* Records what a client's packet shows about the handshake of a flow that is connecting. */
static __noinline void record_handshake_step(struct work *work, struct flow_value *flow)
{
    if (is_plain_syn(work) && flow->seen_s != work->now_s) {
        flow->flags |= FLOW_SYN_REPEATED;
    }
    if ((work->tcp_flags & (TCP_ACK | TCP_RST)) != TCP_ACK) {
        return;
    }
    struct handshake *last = bpf_map_lookup_elem(&handshakes, &flow->backend);
    /* All CPUs share the entry, so it is written only once a second. */
    if (last && last->at_s != work->now_s) {
        last->port = work->packet.target_port;
        last->client = tuple_hash_client(&work->packet);
        last->at_s = work->now_s;
    }
}

static __always_inline void record_request(const struct work *work, const struct flow_value *flow)
{
    struct handshake *last = bpf_map_lookup_elem(&handshakes, &flow->backend);
    if (!last) {
        return;
    }
    if (last->n_requests == 0) {
        last->first_request_s = work->now_s;
    }
    last->n_requests++;
}

static __always_inline void record_reply(const struct work *work, const struct flow_value *flow)
{
    struct handshake *last = bpf_map_lookup_elem(&handshakes, &flow->backend);
    if (last) {
        last->n_requests = 0;
        last->replied_s = work->now_s;
    }
}

/* A client that goes on sending needs no reply, so its request is no evidence. */
static __always_inline void withdraw_request(const struct flow_value *flow)
{
    struct handshake *last = bpf_map_lookup_elem(&handshakes, &flow->backend);
    if (last && flow->flags & FLOW_HAS_REQUEST && last->n_requests != 0) {
        last->n_requests--;
    }
}

/* Records what a client's segment after the handshake shows about its first request. The client acknowledges
 * a reply, so this also works if replies bypass this host. */
static __noinline void record_request_step(const struct __sk_buff *skb, struct work *work,
                                           struct flow_value *flow)
{
    if (!(work->tcp_flags & TCP_ACK) || flow->acknowledged == 0) {
        return;
    }
    if (work->head.acknowledged != flow->acknowledged) {
        record_reply(work, flow);
        flow->flags &= (__u16)~FLOW_AWAITS_REPLY;
        return;
    }
    bool is_first_request = !(flow->flags & FLOW_HAS_REQUEST);
    if (is_first_request && work->tcp_flags & TCP_PSH) {
        record_request(work, flow);
        flow->flags |= FLOW_HAS_REQUEST;
        return;
    }
    if (work->tcp_flags & (TCP_FIN | TCP_RST) || (is_first_request && skb->len >= FULL_SEGMENT_BYTES_MIN)) {
        return;
    }
    withdraw_request(flow);
    flow->flags &= (__u16)~FLOW_AWAITS_REPLY;
}

/* Returns the silent backend that gets this new flow as its trial, or NULL. Stores its id in work->flow. */
static __always_inline struct backend_value *take_trial_backend(struct work *work,
                                                                const struct service_value *service)
{
    __u64 *trial = bpf_map_lookup_elem(&trials, &service->table);
    if (!trial || !*trial || !(is_plain_syn(work) || work->packet.protocol == IPPROTO_UDP)) {
        return NULL;
    }
    work->flow.backend = *trial;
    *trial = 0;
    struct backend_value *backend = bpf_map_lookup_elem(&backends, &work->flow.backend);
    if (!backend) {
        return NULL;
    }
    COMPILER_BARRIER();
    return backend->flags & BACKEND_ON_TRIAL ? backend : NULL;
}
