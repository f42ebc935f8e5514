/* Part of balance.bpf.c: translates and forwards ICMP errors that quote a packet of a flow. */

#define ICMP_HEADER_SIZE 8
#define ICMP_CHECKSUM_OFFSET 2

/* The ICMP errors are destination unreachable, which includes fragmentation needed, time exceeded and
 * parameter problem (RFC 792). ICMPv6 errors have the types 1 to 4 (RFC 4443, 3). */
static __always_inline bool is_icmp_error_type(const struct work *work, __u8 type)
{
    return work->packet.family == 4 ? type == 3 || type == 11 || type == 12 : type >= 1 && type <= 4;
}

/* Skips the option headers and the fragment header of a quoted IPv6 packet. The protocol of a later fragment
 * remains IPPROTO_FRAGMENT, because it has no ports. */
static __noinline void skip_quoted_ipv6_extensions(struct __sk_buff *skb, struct work *work)
{
    __u8 *header = work->fragment_header;
#pragma unroll
    for (int i = 0; i < IPV6_OPTION_HEADERS_MAX; i++) {
        if ((work->inner.protocol != IPPROTO_HOPOPTS && work->inner.protocol != IPPROTO_DSTOPTS) ||
            bpf_skb_load_bytes(skb, work->inner_transport, header, 2) != 0) {
            break;
        }
        work->inner.protocol = header[0];
        work->inner_transport += (header[1] + 1u) * 8;
    }
    if (work->inner.protocol != IPPROTO_FRAGMENT ||
        bpf_skb_load_bytes(skb, work->inner_transport, header, sizeof(work->fragment_header)) != 0) {
        return;
    }
    if (!(header[2] | (header[3] & 0xf8))) {
        work->inner.protocol = header[0];
        work->inner_transport += sizeof(work->fragment_header);
    }
}

/* Reads the reversed tuple of the packet that an ICMP error quotes into work->inner. work->ports receives the
 * ports in their original order. */
static __always_inline bool read_quoted_packet(struct __sk_buff *skb, struct work *work, __u32 offset)
{
    if (work->packet.family == 4) {
        if (bpf_skb_load_bytes(skb, offset, &work->inner_ip4, sizeof(work->inner_ip4)) != 0) {
            return false;
        }
        work->inner.source[0] = AS_FIRST_HALF(work->inner_ip4.daddr);
        work->inner.source[1] = 0;
        work->inner.target[0] = AS_FIRST_HALF(work->inner_ip4.saddr);
        work->inner.target[1] = 0;
        work->inner.protocol = work->inner_ip4.protocol;
        work->inner_transport = offset + work->inner_ip4.ihl * 4;
    } else {
        if (bpf_skb_load_bytes(skb, offset, work->inner_ip6, sizeof(work->inner_ip6)) != 0) {
            return false;
        }
        __builtin_memcpy(work->inner.target, work->inner_ip6 + 8, 16);
        __builtin_memcpy(work->inner.source, work->inner_ip6 + 24, 16);
        work->inner.protocol = work->inner_ip6[6];
        work->inner_transport = offset + sizeof(work->inner_ip6);
        skip_quoted_ipv6_extensions(skb, work);
    }
    work->inner.family = work->packet.family;
    if (work->inner.protocol != IPPROTO_TCP && work->inner.protocol != IPPROTO_UDP) {
        return false;
    }
    if (bpf_skb_load_bytes(skb, work->inner_transport, work->ports, sizeof(work->ports)) != 0) {
        return false;
    }
    work->inner.target_port = work->ports[0];
    work->inner.source_port = work->ports[1];
    return true;
}

/* Rewrites the outer and the quoted headers of an ICMP error, and updates its checksum, which for IPv6 also
 * covers the outer addresses. The quoted TCP or UDP checksum stays, because the quote is too short for anyone
 * to verify it. */
static __always_inline int rewrite_icmp_error(struct __sk_buff *skb, struct work *work, __u32 offset)
{
    __u32 checksum = work->transport + ICMP_CHECKSUM_OFFSET;
    __u32 before = (__u32)work->inner.target_port | (__u32)work->inner.source_port << 16;
    __u32 after = (__u32)work->inner_next.target_port | (__u32)work->inner_next.source_port << 16;
    __s64 inside = bpf_csum_diff((__be32 *)work->inner.source, 32, (__be32 *)work->inner_next.source, 32, 0);
    int err = 0;
    work->ports[0] = work->inner_next.target_port;
    work->ports[1] = work->inner_next.source_port;
    if (before != after) {
        err |= (int)bpf_l4_csum_replace(skb, checksum, before, after, 4);
        err |= (int)bpf_skb_store_bytes(skb, work->inner_transport, work->ports, sizeof(work->ports), 0);
    }
    if (work->packet.family == 6) {
        __s64 outside = bpf_csum_diff((__be32 *)work->packet.source, 32, (__be32 *)work->next.source, 32, 0);
        err |= (int)bpf_l4_csum_replace(skb, checksum, 0, (__u64)inside, 0);
        err |= update_l4_checksum(skb, checksum, 0, true, outside);
        err |= (int)bpf_skb_store_bytes(skb, offset + 8, work->inner_next.target, 16, 0);
        err |= (int)bpf_skb_store_bytes(skb, offset + 24, work->inner_next.source, 16, 0);
    } else { /* The checksum of the quoted IPv4 header compensates for its changed addresses. */
        err |= (int)bpf_l3_csum_replace(skb, offset + offsetof(struct iphdr, check), 0, (__u64)inside, 0);
        __builtin_memcpy(&work->inner_ip4.saddr, work->inner_next.target, 4);
        __builtin_memcpy(&work->inner_ip4.daddr, work->inner_next.source, 4);
        err |= (int)bpf_skb_store_bytes(skb, offset + offsetof(struct iphdr, saddr), &work->inner_ip4.saddr,
                                        8, 0);
    }
    work->has_transport = false; /* The outer header is rewritten like that of any packet without ports. */
    return err | rewrite_packet(skb, work);
}

/*
 * Handles an ICMP error about a packet that was sent to a client: forwards the error to the flow's backend.
 */
static __always_inline int forward_icmp_error_to_backend(struct __sk_buff *skb, struct work *work,
                                                         const struct flow_value *flow, __u32 offset,
                                                         bool here)
{
    struct backend_value *backend = bpf_map_lookup_elem(&backends, &flow->backend);
    if (!backend || !(here || backend->flags & BACKEND_LOCAL)) {
        return TC_ACT_SHOT;
    }
    if (!flow_is_translated(flow) && !(backend->flags & BACKEND_LOCAL)) {
        return forward_unchanged(skb, work, backend->ifindex, backend->addr, 0);
    }
    work->inner_next.target[0] = backend->addr[0];
    work->inner_next.target[1] = backend->addr[1];
    work->inner_next.target_port = backend->port ? backend->port : work->inner.target_port;
    work->inner_next.source_port = flow->port;
    work->next.target[0] = backend->addr[0];
    work->next.target[1] = backend->addr[1];
    if (!flow_is_translated(flow)) {
        if (rewrite_icmp_error(skb, work, offset) == 0) {
            return TC_ACT_UNSPEC;
        }
        return drop_packet(COUNT_UNREADABLE);
    }
    if (flow->kind == FLOW_NAT) {
        work->inner_next.source[0] = work->next.source[0] = work->packet.target[0];
        work->inner_next.source[1] = work->next.source[1] = work->packet.target[1];
    }
    __u32 ifindex = backend->ifindex;
    if (!decrement_ttl(skb, work) || rewrite_icmp_error(skb, work, offset) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return redirect_by_route(skb, ifindex);
}

static __always_inline void prepare_icmp_error_for_client(struct work *work, const struct origin *origin)
{
    work->inner_next.source[0] = origin->vip[0];
    work->inner_next.source[1] = origin->vip[1];
    work->inner_next.source_port = origin->vip_port;
    work->inner_next.target[0] = work->next.target[0] = origin->client[0];
    work->inner_next.target[1] = work->next.target[1] = origin->client[1];
    work->inner_next.target_port = origin->client_port;
    work->next.source[0] = origin->vip[0];
    work->next.source[1] = origin->vip[1];
}

/*
 * Handles an ICMP error about a packet that was sent to a backend: forwards the error to the flow's client.
 */
static __always_inline int forward_icmp_error_to_client(struct __sk_buff *skb, struct work *work,
                                                        const struct origin *origin, __u32 offset,
                                                        __u32 ifindex)
{
    prepare_icmp_error_for_client(work, origin);
    if (!decrement_ttl(skb, work) || rewrite_icmp_error(skb, work, offset) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return redirect_to_client(skb, work, ifindex);
}

static __always_inline int handle_icmp_packet(struct __sk_buff *skb, struct work *work,
                                              const struct place *place, bool held)
{
    __u32 offset = work->transport + ICMP_HEADER_SIZE;
    if (bpf_skb_load_bytes(skb, work->transport, work->mac, 1) != 0 ||
        !is_icmp_error_type(work, work->mac[0]) || !read_quoted_packet(skb, work, offset)) {
        return TC_ACT_UNSPEC;
    }
    work->next = work->packet;
    work->inner_next = work->inner;
    struct flow_value *flow = bpf_map_lookup_elem(&flows, &work->inner);
    if (flow) {
        if (held) {
            return forward_icmp_error_to_backend(skb, work, flow, offset, place->state != PLACE_ELSEWHERE);
        }
        return TC_ACT_SHOT;
    }
    if (place->state == PLACE_ELSEWHERE) {
        return TC_ACT_UNSPEC;
    }
    struct origin *origin = bpf_map_lookup_elem(&replies, &work->inner);
    if (!origin) {
        return TC_ACT_UNSPEC;
    }
    COMPILER_BARRIER();
    if (!held) {
        return TC_ACT_SHOT;
    }
    return forward_icmp_error_to_client(skb, work, origin, offset,
                                        origin->ifindex ? origin->ifindex : place->ifindex);
}

static __always_inline bool is_icmp_packet(const struct work *work)
{
    return work->packet.protocol == (work->packet.family == 4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
}

/* Translates an ICMP error that leaves this host, if it concerns a flow of a backend on or behind this host.
 * The client would ignore an error that names the backend's address instead of the VIP. */
static __always_inline int translate_outgoing_icmp_error(struct __sk_buff *skb, struct work *work,
                                                         const struct balance_settings *setting)
{
    const __u32 offset = work->transport + ICMP_HEADER_SIZE;
    if (!is_icmp_packet(work) || !work->has_transport ||
        bpf_skb_load_bytes(skb, work->transport, work->mac, 1) != 0 ||
        !is_icmp_error_type(work, work->mac[0]) || !read_quoted_packet(skb, work, offset) ||
        !(setting->local_ports & BALANCE_PORT_BIT(work->inner.source_port))) {
        return TC_ACT_UNSPEC;
    }
    const struct origin *origin = bpf_map_lookup_elem(&replies, &work->inner);
    if (!origin || is_vip_of_origin(origin, work->inner.source) ||
        is_vip_of_origin(origin, work->inner.target)) {
        return TC_ACT_UNSPEC; /* The error concerns no flow, a health check, or a flow with SNAT. */
    }
    if (!has_lease_for_origin(work, origin)) {
        return TC_ACT_SHOT;
    }
    work->next = work->packet;
    work->inner_next = work->inner;
    prepare_icmp_error_for_client(work, origin);
    if (rewrite_icmp_error(skb, work, offset) != 0) {
        return drop_packet(COUNT_UNREADABLE);
    }
    return TC_ACT_UNSPEC;
}
