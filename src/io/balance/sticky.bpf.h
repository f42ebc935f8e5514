/*
 * Part of balance.bpf.c: sends a client of a sticky service to the backend of one of its open flows.
 *
 * The map `sticky` only names flows of the client. Whether one is open, and which backend it has, is read
 * from the flow itself. So persistence ends with the client's last connection, and a drain can rely on its
 * count.
 */

static __always_inline struct sticky_flows *lookup_sticky_flows(struct work *work,
                                                                const struct service_value *service)
{
    work->sticky_key = work->packet;
    work->sticky_key.source_port = 0;
    work->sticky_key.target_port = (__u16)service->table;
    return bpf_map_lookup_elem(&sticky, &work->sticky_key);
}

/* Returns the id of the backend of the client's flow with these ports, or 0 unless the flow is open and its
 * backend works. */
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
    return backend->flags & BACKEND_WORKING ? flow->backend : 0;
}

/* Sets work->sticky_backend to the backend of the client's open flows, if there is one, and forgets its other
 * flows. */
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
            if (backend) {
                work->sticky_backend = backend;
            } else {
                known->of[i].vip = 0;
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
