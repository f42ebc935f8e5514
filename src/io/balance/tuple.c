/* Converts addresses, ports and flows between the daemon's types and those of the BPF maps. */

#include <string.h>

#include "io/balance/private.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "io/balance/flow_open.h"

void prefix_to_words(const struct prefix *prefix, __u64 ret[2])
{
    for (unsigned bit = 0; bit < prefix->len; bit++) {
        ((uint8_t *)ret)[bit / 8] |= (uint8_t)(prefix->addr.bytes[bit / 8] & 0x80 >> bit % 8);
    }
}

struct near_key make_local_subnet_key(const struct addr *addr, unsigned len)
{
    struct near_key key = {.bits = TRIE_KEY_HEADER_BITS + len, .family = addr->family};
    prefix_to_words(&(struct prefix){.addr = *addr, .len = (uint8_t)len}, key.client);
    return key;
}

struct fence_key tuple_get_vip(const struct tuple *key)
{
    return (struct fence_key){.family = key->family, .addr = {key->target[0], key->target[1]}};
}

struct endpoint make_endpoint(const __u64 addr[2], uint16_t port, unsigned family)
{
    struct endpoint at = {.addr = {.family = (uint8_t)family}, .port = ntohs(port)};
    memcpy(at.addr.bytes, addr, sizeof at.addr.bytes);
    return at;
}

struct tuple make_tuple(const struct endpoint *from, const struct endpoint *to, uint8_t protocol)
{
    struct tuple tuple = {.source_port = htons(from->port),
                          .target_port = htons(to->port),
                          .protocol = protocol,
                          .family = from->addr.family};
    memcpy(tuple.source, from->addr.bytes, sizeof tuple.source);
    memcpy(tuple.target, to->addr.bytes, sizeof tuple.target);
    return tuple;
}

struct origin make_rewrite_entry(const struct endpoint *from, const struct endpoint *to)
{
    struct origin origin = {.client_port = htons(to->port), .vip_port = htons(from->port)};
    memcpy(origin.client, to->addr.bytes, sizeof origin.client);
    memcpy(origin.vip, from->addr.bytes, sizeof origin.vip);
    return origin;
}

struct tuple make_reply_tuple(const struct tuple *key, const struct backend_value *backend,
                              const struct flow_value *flow)
{
    struct tuple reply = {.source_port = backend->port ? backend->port : key->target_port,
                          .target_port = flow->port,
                          .protocol = key->protocol,
                          .family = key->family};
    memcpy(reply.source, backend->addr, sizeof reply.source);
    memcpy(reply.target, flow->kind == FLOW_DNAT ? key->source : key->target, sizeof reply.target);
    return reply;
}

void make_flow_sync_record(const struct tuple *key, const struct flow_value *value, struct flow_copy *ret)
{
    /* These are the FIN flags that close a flow. They must be the same as in flow_is_open(). */
    uint32_t closing_fins = value->kind == FLOW_LINK ? FLOW_FIN_CLIENT : FLOW_FIN_CLIENT | FLOW_FIN_BACKEND;
    uint32_t flags = flow_get_flags(value);
    *ret = (struct flow_copy){
        .client = make_endpoint(key->source, key->source_port, key->family),
        .vip = make_endpoint(key->target, key->target_port, key->family),
        .port = ntohs(value->port),
        .udp = key->protocol == IPPROTO_UDP,
        .seen = value->kind != FLOW_NAT,
        .dnat = value->kind == FLOW_DNAT,
        .ended = flags & (FLOW_RESET | FLOW_MUST_RESET) || (flags & closing_fins) == closing_fins,
        .began_in_drain = value->flags & FLOW_BEGAN_IN_DRAIN,
        .begins = (flags & ~(uint32_t)(FLOW_BEGAN_IN_DRAIN | FLOW_HANDSHAKE_FLAGS)) == 0,
        .backend = value->backend,
    };
}
