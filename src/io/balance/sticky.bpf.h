/*
 * Part of balance.bpf.c: sends a client of a sticky service to the backend of one of its open flows.
 *
 * The map `sticky` only names flows of the client. Whether one is open, and which backend it has, is read
 * from the flow itself. So persistence ends with the client's last connection, and a drain can rely on its
 * count.
 *
 * A flow that began while its backend was being drained does not keep the client there. Otherwise a client
 * whose connections overlap would never leave. Only FTP's pattern is an exception; see
 * may_belong_to_session().
 */

/* A flow that has outlasted a drain is older than the next one. */
static __always_inline void forget_ended_drain(struct flow_value *flow, const struct backend_value *backend)
{
    if (flow->flags & FLOW_BEGAN_IN_DRAIN && backend->flags & BACKEND_ACCEPTS_NEW) {
        flow->flags &= (__u16)~FLOW_BEGAN_IN_DRAIN;
    }
}

/*
 * Returns whether a new flow to `service` may be a data connection of the session that has these ports. Its
 * port is then in a range above the session's port. Flows cannot keep each other in a circle by this rule.
 */
static __always_inline bool may_belong_to_session(const struct service_value *service,
                                                  const struct flow_ports *session)
{
    return service->first_port < service->last_port && bpf_ntohs(session->vip) < service->first_port;
}

static __always_inline struct sticky_flows *lookup_sticky_flows(struct work *work,
                                                                const struct service_value *service)
{
    work->sticky_key = work->packet;
    work->sticky_key.source_port = 0;
    work->sticky_key.target_port = (__u16)service->table;
    return bpf_map_lookup_elem(&sticky, &work->sticky_key);
}

/* Returns the id of the backend of the client's flow with these ports, or 0 unless the flow is open and its
 * backend works. With an id, it also sets work->began_in_drain. */
static __always_inline __u64 find_working_backend_of_flow(struct work *work, const struct flow_ports *ports)
{
    work->inner.source_port = ports->client;
    work->inner.target_port = ports->vip;
    const struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (!flow) {
        return 0;
    }
    COMPILER_BARRIER();
    if (!flow_is_open(work->packet.protocol, flow, work->now_s)) {
        return 0;
    }
    const struct backend_value *backend = bpf_map_lookup_elem(&backends, &flow->backend);
    if (!backend) {
        return 0;
    }
    COMPILER_BARRIER();
    work->began_in_drain = flow_began_in_drain(flow, backend);
    return backend->flags & BACKEND_WORKING ? flow->backend : 0;
}

/* Sets work->sticky_backend to the backend of the client's open flows, if there is one, and forgets its other
 * flows. A flow that began in a drain counts only if the client has no other. */
static __noinline void find_sticky_backend(struct work *work, const struct service_value *service)
{
    struct sticky_flows *known = lookup_sticky_flows(work, service);
    if (!known) {
        return;
    }
    work->inner = work->packet;
#pragma unroll
    for (int i = STICKY_FLOWS_N - 1; i >= 0; i--) {
        if (known->of[i].vip) {
            const __u64 backend = find_working_backend_of_flow(work, &known->of[i]);
            if (!backend) {
                known->of[i].vip = 0;
            } else if (!work->began_in_drain ||
                       (!work->sticky_backend && may_belong_to_session(service, &known->of[i]))) {
                work->sticky_backend = backend;
            }
        }
    }
}

/* If this function were inlined, the compiler would compute the pointer, which Linux 6.1 rejects. */
static __noinline bool store_ports_if_unused(const struct work *work, struct flow_ports *position)
{
    if (position->vip) {
        return false;
    }
    position->client = work->packet.source_port;
    position->vip = work->packet.target_port;
    return true;
}

/* Lists the packet's new flow among those of its client. If there is no room, the daemon does that later
 * (sticky.c). */
static __noinline void record_sticky_flow(struct work *work, const struct service_value *service)
{
    struct sticky_flows *known = lookup_sticky_flows(work, service);
    if (!known) {
        work->sticky_flows.of[0].client = work->packet.source_port;
        work->sticky_flows.of[0].vip = work->packet.target_port;
        bpf_map_update_elem(&sticky, &work->sticky_key, &work->sticky_flows, BPF_NOEXIST);
        return;
    }
#pragma unroll
    for (int i = 0; i < STICKY_FLOWS_N; i++) {
        if (store_ports_if_unused(work, &known->of[i])) {
            return;
        }
    }
}
