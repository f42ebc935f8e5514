#ifndef VIPD_IO_BALANCE_FLOW_OPEN_H
#define VIPD_IO_BALANCE_FLOW_OPEN_H

/* Decides whether a flow is still open. The daemon uses this to count flows, and the eBPF program to reuse
 * the ports of closed ones. */

#include "io/balance/map.h"
#include "placement/slot_hash.h"

/* TCP sends its first keepalive after two hours, and a flow must outlast that (RFC 5382, REQ-5). */
#define IDLE_TCP_S 10800
#define IDLE_HANDSHAKE_S 60 /* idle timeout for a TCP client that has never acknowledged anything */
#define PROTOCOL_UDP 17

static inline __attribute__((always_inline)) __u32 flow_get_flags(const struct flow_value *flow)
{
    return flow->flags | flow->answer_flags;
}

/* Returns whether the VIP's owner rewrites the packets of both directions, and forwards them by its routes.
 */
static inline __attribute__((always_inline)) int flow_is_translated(const struct flow_value *flow)
{
    return flow->kind == FLOW_NAT || flow->kind == FLOW_DNAT;
}

/* Returns the flags with which a flow to this backend begins. */
static inline __attribute__((always_inline)) __u16 flow_get_initial_flags(const struct backend_value *backend)
{
    const __u16 state = backend->flags & (BACKEND_STICKY | BACKEND_WORKING | BACKEND_ACCEPTS_NEW);
    return state == (BACKEND_STICKY | BACKEND_WORKING) ? FLOW_BEGAN_IN_DRAIN : 0;
}

/* Returns whether the flow's backend is being drained, and already was when the flow began. */
static inline __attribute__((always_inline)) int flow_began_in_drain(const struct flow_value *flow,
                                                                     const struct backend_value *backend)
{
    return flow->flags & FLOW_BEGAN_IN_DRAIN && !(backend->flags & BACKEND_ACCEPTS_NEW);
}

/*
 * Returns whether a flow is neither closed nor timed out. If the flow's packets are forwarded unchanged
 * (FLOW_LINK), this host sees only those of the client, so the client's FIN alone closes the flow.
 */
static inline __attribute__((always_inline)) int flow_is_open(__u16 protocol, const struct flow_value *flow,
                                                              __u32 now_s)
{
    __u32 idle_s = now_s > flow->seen_s ? now_s - flow->seen_s : 0;
    __u32 flags = flow_get_flags(flow);
    __u32 ends = flow->kind == FLOW_LINK ? FLOW_FIN_CLIENT : FLOW_FIN_CLIENT | FLOW_FIN_BACKEND;
    if (protocol == PROTOCOL_UDP) {
        return idle_s < BALANCE_IDLE_UDP_S;
    }
    return !(flags & FLOW_RESET) && (flags & ends) != ends &&
           idle_s < (flags & FLOW_ANSWERED ? IDLE_TCP_S : IDLE_HANDSHAKE_S);
}

/* Returns whether the flow's client has sent a SYN, and has not acknowledged a reply. */
static inline __attribute__((always_inline)) int flow_is_connecting(const struct flow_value *flow)
{
    return (flow->flags & (FLOW_BEGAN_WITH_SYN | FLOW_ANSWERED)) == FLOW_BEGAN_WITH_SYN;
}

/* Returns the number that inject_client_challenge() acknowledges. Only the flow's client can learn it. */
static inline __attribute__((always_inline)) __u32 flow_compute_challenge(const struct tuple *key,
                                                                          const struct flow_value *flow)
{
    return (__u32)slot_mix_bits(flow->backend ^ key->source[0] ^ key->source[1] ^ key->source_port);
}

/* Returns whether it is time to report to the other nodes that a flow is still in use. The client's port
 * spreads the reports of different flows over time. */
static inline __attribute__((always_inline)) int
flow_refresh_is_due(const struct tuple *key, const struct flow_value *flow, __u32 now_s)
{
    __u32 every_s = (key->protocol == PROTOCOL_UDP ? BALANCE_IDLE_UDP_S : IDLE_TCP_S) / 4;
    return (flow->seen_s + key->source_port) / every_s != (now_s + key->source_port) / every_s;
}

#endif
