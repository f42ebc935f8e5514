/* Part of balance.bpf.c: the cgroup programs for processes on this host that connect to a VIP held here.
 * Their packets pass `lo` (vipd_balance_lo) and are then treated like any client's. The kernel would choose
 * the VIP itself as their source, which disappears when the VIP moves. So these programs choose this host's
 * own address, at connect() or for each datagram of an unconnected socket. Containers have their own network
 * namespace and are not affected.
 *
 * The programs run in process context and may be preempted. So they keep their data on the stack, in whole
 * 64-bit words (see ../fence/fence.bpf.c). */

struct cgroup_scratch
{
    __u64 vip[3];     /* holds a struct fence_key */
    __u64 service[4]; /* holds a struct service_key */
    __u64 own[4];     /* holds a struct sockaddr_in or sockaddr_in6 */
};

/* These macros build the first and the last 64-bit word of a struct service_key. */
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define SERVICE_HEAD(protocol, family) (SERVICE_KEY_BITS | (__u64)(protocol) << 32 | (__u64)(family) << 48)
#define SERVICE_TAIL(port) ((__u64)(port))
#else
#define SERVICE_HEAD(protocol, family) ((__u64)SERVICE_KEY_BITS << 32 | (__u64)(protocol) << 16 | (family))
#define SERVICE_TAIL(port) ((__u64)(port) << 48)
#endif

/* Returns the entry of `places` for the socket's destination if a service listens there and the socket is in
 * the daemon's network namespace. Otherwise returns NULL. */
static __always_inline struct place *lookup_destination_vip(struct bpf_sock_addr *ctx,
                                                            struct cgroup_scratch *local, __u64 first,
                                                            __u64 second, __u32 family)
{
    __u32 zero = 0;
    struct balance_settings *setting = bpf_map_lookup_elem(&settings, &zero);
    if (!setting || setting->netns != bpf_get_netns_cookie(ctx)) {
        return NULL;
    }
    local->vip[0] = family;
    local->vip[1] = first;
    local->vip[2] = second;
    local->service[0] = SERVICE_HEAD(ctx->protocol, family);
    local->service[1] = first;
    local->service[2] = second;
    local->service[3] = SERVICE_TAIL((__u16)ctx->user_port);
    if (!bpf_map_lookup_elem(&services, local->service)) {
        return NULL;
    }
    return bpf_map_lookup_elem(&places, local->vip);
}

#define SOCKADDR_FIRST_WORD(family, half)                                                                    \
    (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? (__u64)(family) | (__u64)(half) << 32                       \
                                               : (__u64)(family) << 48 | (__u64)(half))

/* Binds the socket to this host's own address. This fails, as intended, if the socket already has an address.
 */
static __always_inline void bind_to_host_ipv4(struct bpf_sock_addr *ctx, struct cgroup_scratch *local,
                                              const struct place *place)
{
    local->own[0] = SOCKADDR_FIRST_WORD(FAMILY_INET, FIRST_HALF(place->own[0]));
    local->own[1] = 0;
    (void)bpf_bind(ctx, (struct sockaddr *)local->own, 16);
}

static __always_inline void bind_to_host_ipv6(struct bpf_sock_addr *ctx, struct cgroup_scratch *local,
                                              __u64 first, __u64 second)
{
    local->own[0] = SOCKADDR_FIRST_WORD(FAMILY_INET6, 0);
    local->own[1] = first;
    local->own[2] = second;
    local->own[3] = 0;
    (void)bpf_bind(ctx, (struct sockaddr *)local->own, 28);
}

static __always_inline bool is_socket_bound_ipv4(struct bpf_sock_addr *ctx)
{
    struct bpf_sock *sk = ctx->sk;
    return sk && sk->src_ip4;
}

SEC("cgroup/connect4")
int vipd_connect4(struct bpf_sock_addr *ctx)
{
    struct cgroup_scratch local;
    struct place *place = lookup_destination_vip(ctx, &local, AS_FIRST_HALF(ctx->user_ip4), 0, 4);
    if (place && place->state == PLACE_HERE && place->own[0] && !is_socket_bound_ipv4(ctx)) {
        bind_to_host_ipv4(ctx, &local, place);
    }
    return 1;
}

SEC("cgroup/sendmsg4")
int vipd_sendmsg4(struct bpf_sock_addr *ctx)
{
    struct cgroup_scratch local;
    struct place *place = lookup_destination_vip(ctx, &local, AS_FIRST_HALF(ctx->user_ip4), 0, 4);
    if (place && place->state == PLACE_HERE && place->own[0] && !ctx->msg_src_ip4) {
        ctx->msg_src_ip4 = FIRST_HALF(place->own[0]);
    }
    return 1;
}

#define DESTINATION6_WORD(ctx, i)                                                                            \
    (AS_FIRST_HALF((ctx)->user_ip6[i]) | AS_SECOND_HALF((ctx)->user_ip6[(i) + 1]))

/* Returns whether an IPv6 socket's destination is an IPv4-mapped address (::ffff:a.b.c.d). */
static __always_inline bool is_ipv4_mapped(const struct bpf_sock_addr *ctx)
{
    return ctx->user_ip6[0] == 0 && ctx->user_ip6[1] == 0 && ctx->user_ip6[2] == bpf_htonl(0xffff);
}

static __always_inline struct place *lookup_destination_vip6(struct bpf_sock_addr *ctx,
                                                             struct cgroup_scratch *local, bool mapped)
{
    return lookup_destination_vip(ctx, local,
                                  mapped ? AS_FIRST_HALF(ctx->user_ip6[3]) : DESTINATION6_WORD(ctx, 0),
                                  mapped ? 0 : DESTINATION6_WORD(ctx, 2), mapped ? 4 : 6);
}

SEC("cgroup/connect6")
int vipd_connect6(struct bpf_sock_addr *ctx)
{
    struct cgroup_scratch local;
    bool mapped = is_ipv4_mapped(ctx);
    struct place *place = lookup_destination_vip6(ctx, &local, mapped);
    struct bpf_sock *sk = ctx->sk;
    if (!place || place->state != PLACE_HERE || !(place->own[0] | place->own[1]) || !sk ||
        sk->src_ip6[0] | sk->src_ip6[1] | sk->src_ip6[2] | sk->src_ip6[3]) {
        return 1;
    }
    bind_to_host_ipv6(ctx, &local, mapped ? 0 : place->own[0],
                      mapped ? AS_FIRST_HALF(bpf_htonl(0xffff)) | AS_SECOND_HALF(FIRST_HALF(place->own[0]))
                             : place->own[1]);
    return 1;
}

SEC("cgroup/sendmsg6")
int vipd_sendmsg6(struct bpf_sock_addr *ctx)
{
    struct cgroup_scratch local;
    struct place *place = lookup_destination_vip6(ctx, &local, false);
    if (place && place->state == PLACE_HERE && (place->own[0] | place->own[1]) &&
        !(ctx->msg_src_ip6[0] | ctx->msg_src_ip6[1] | ctx->msg_src_ip6[2] | ctx->msg_src_ip6[3])) {
        ctx->msg_src_ip6[0] = FIRST_HALF(place->own[0]);
        ctx->msg_src_ip6[1] = SECOND_HALF(place->own[0]);
        ctx->msg_src_ip6[2] = FIRST_HALF(place->own[1]);
        ctx->msg_src_ip6[3] = SECOND_HALF(place->own[1]);
    }
    return 1;
}
