/*
 * Part of balance.bpf.c: recognises the replies to other hosts' connections that netfilter has given the VIP
 * as their source, and a source port that a service has too. The programs cannot ask conntrack, so they
 * record such connections at the egress.
 */

/* Records the connection of an outgoing packet that the kernel has forwarded, if its source is a VIP on this
 * host. */
static __noinline void record_outgoing_connection(struct work *work, __u32 from, __u32 to)
{
    work->vip.family = work->packet.family;
    work->vip.addr[0] = work->packet.source[0];
    work->vip.addr[1] = work->packet.source[1];
    const struct place *place = lookup_vip_state(work);
    if (!place) {
        return;
    }
    COMPILER_BARRIER();
    if (place->state != PLACE_HERE) {
        return;
    }
    /* Such a packet has arrived with the VIP as its source: it is a service's reply to a container. */
    if (from == LOOPBACK_IFINDEX || (from == place->ifindex && to != from)) {
        return;
    }
    build_reversed_tuple(work);
    work->now_s = (__u32)(bpf_ktime_get_boot_ns() / 1000000000);
    __u32 *seen_s = bpf_map_lookup_elem(&outgoing, &work->reply);
    if (seen_s) {
        *seen_s = work->now_s;
        return;
    }
    build_service_key(work, work->packet.source, work->packet.source_port, work->packet.protocol);
    if (bpf_map_lookup_elem(&services, &work->service)) {
        bpf_map_update_elem(&outgoing, &work->reply, &work->now_s, BPF_ANY);
    }
}

/* Returns whether the packet is a reply to a connection that record_outgoing_connection() has seen. */
static __always_inline bool is_reply_to_outgoing_connection(struct work *work)
{
    __u32 *seen_s = bpf_map_lookup_elem(&outgoing, &work->packet);
    if (!seen_s) {
        return false;
    }
    COMPILER_BARRIER();
    const __u32 idle_max_s = work->packet.protocol == IPPROTO_UDP ? BALANCE_IDLE_UDP_S : IDLE_TCP_S;
    if (work->now_s >= *seen_s + idle_max_s) {
        return false;
    }
    *seen_s = work->now_s;
    return true;
}
