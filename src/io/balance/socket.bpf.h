/* Part of balance.bpf.c: looks up the sockets of processes on this host. */

#define NO_SOCKET 0

/* Returns the BPF_TCP_* state of the socket that would receive the packet or, with `sent`, that has sent it.
 * Returns NO_SOCKET if there is none. A connected UDP socket is in the state BPF_TCP_ESTABLISHED. */
static __always_inline __u32 find_local_socket_state(struct __sk_buff *skb, struct work *work, bool sent)
{
    const struct tuple *packet = &work->packet;
    __u32 size = packet->family == 4 ? sizeof(work->socket.ipv4) : sizeof(work->socket.ipv6);
    if (packet->family == 4) {
        work->socket.ipv4.saddr = FIRST_HALF(sent ? packet->target[0] : packet->source[0]);
        work->socket.ipv4.daddr = FIRST_HALF(sent ? packet->source[0] : packet->target[0]);
        work->socket.ipv4.sport = sent ? packet->target_port : packet->source_port;
        work->socket.ipv4.dport = sent ? packet->source_port : packet->target_port;
        COMPILER_BARRIER(); /* This keeps the compiler from merging the branches into a computed pointer. */
    } else {
        __builtin_memcpy(work->socket.ipv6.saddr, sent ? packet->target : packet->source, 16);
        __builtin_memcpy(work->socket.ipv6.daddr, sent ? packet->source : packet->target, 16);
        work->socket.ipv6.sport = sent ? packet->target_port : packet->source_port;
        work->socket.ipv6.dport = sent ? packet->source_port : packet->target_port;
        COMPILER_BARRIER();
    }
    struct bpf_sock *socket;
    if (packet->protocol == IPPROTO_TCP) {
        socket = bpf_sk_lookup_tcp(skb, &work->socket, size, BPF_F_CURRENT_NETNS, 0);
    } else {
        socket = bpf_sk_lookup_udp(skb, &work->socket, size, BPF_F_CURRENT_NETNS, 0);
    }
    if (!socket) {
        return NO_SOCKET;
    }
    const __u32 state = socket->state;
    bpf_sk_release(socket);
    return state;
}

/*
 * If `sent` is false, returns whether a socket of this host, other than a listener, would receive the
 * packet. A health check has such a socket if the kernel has chosen the VIP as its source address. If `sent`
 * is true, returns whether such a socket has sent the packet, as opposed to a client behind this host, such
 * as a container.
 */
static __always_inline bool has_local_socket(struct __sk_buff *skb, struct work *work, bool sent)
{
    const __u32 state = find_local_socket_state(skb, work, sent);
    return state != NO_SOCKET && state != BPF_TCP_LISTEN;
}
