#include "wire/flows.h"

#include "base/big_endian.h"

#define HEAD 16
#define FORMAT 2
#define FIXED 15 /* bytes of a flow beside its addresses */

static const uint8_t MAGIC[4] = {'V', 'I', 'P', 'F'};

enum bit
{
    BIT_IPV6 = 1,
    BIT_UDP = 2,
    BIT_SEEN = 4,
    BIT_ENDED = 8,
    BITS = 15,
};

_Static_assert(HEAD + FLOWS_MAX * (FIXED + 8) <= DATAGRAM_SENT_MAX && HEAD + (FLOWS_MAX + 1) * (FIXED + 8) > DATAGRAM_SENT_MAX, "FLOWS_MAX");

static size_t flow_size(bool ipv6)
{
    return FIXED + (ipv6 ? 32u : 8u);
}

static uint8_t *put_flow(uint8_t *at, const struct flow_copy *flow)
{
    bool ipv6 = flow->client.addr.family == 6;
    size_t size = ipv6 ? 16 : 4;
    *at++ = (uint8_t)((ipv6 ? BIT_IPV6 : 0) | (flow->udp ? BIT_UDP : 0) | (flow->seen ? BIT_SEEN : 0) | (flow->ended ? BIT_ENDED : 0));
    memcpy(at, flow->client.addr.bytes, size);
    memcpy(at + size, flow->vip.addr.bytes, size);
    at = big_endian_put(at + 2 * size, flow->client.port, 2);
    at = big_endian_put(at, flow->vip.port, 2);
    at = big_endian_put(at, flow->port, 2);
    return big_endian_put(at, flow->backend, 8);
}

static bool is_same(const struct flow_copy *a, const struct flow_copy *b)
{
    return a->client.port == b->client.port && a->vip.port == b->vip.port && a->udp == b->udp && addr_equal(&a->client.addr, &b->client.addr) &&
           addr_equal(&a->vip.addr, &b->vip.addr);
}

size_t flows_add(struct flow_copy *flows, size_t n, const struct flow_copy *flow)
{
    size_t at = flow->begins ? 0 : n; /* the latest ones are looked at first */
    while (at > 0 && !is_same(&flows[at - 1], flow)) {
        at--;
    }
    if (at == 0) {
        flows[n] = *flow;
        return n + 1;
    }
    bool begins = flows[at - 1].begins;
    if (begins && flow->ended) {
        memmove(&flows[at - 1], &flows[at], (n - at) * sizeof *flows); /* in their order: one may end and begin anew */
        return n - 1;
    }
    flows[at - 1] = *flow;
    flows[at - 1].begins = begins;
    return n;
}

size_t flows_encode(const struct flow_copy *flows, size_t n, uint64_t cluster, uint8_t ret[DATAGRAM_MAX], size_t *ret_taken)
{
    uint8_t *at = ret + HEAD;
    size_t taken = 0;
    while (taken < n && taken < FLOWS_MAX && at + flow_size(flows[taken].client.addr.family == 6) <= ret + DATAGRAM_SENT_MAX) {
        at = put_flow(at, &flows[taken++]);
    }
    memcpy(ret, MAGIC, sizeof MAGIC);
    ret[4] = FORMAT;
    ret[5] = 0;
    big_endian_put(big_endian_put(ret + 6, taken, 2), cluster, 8);
    *ret_taken = taken;
    return (size_t)(at - ret);
}

size_t flows_encode_mark(const struct flows_mark *mark, uint64_t cluster, uint8_t ret[FLOWS_MARK_SIZE])
{
    memcpy(ret, MAGIC, sizeof MAGIC);
    ret[4] = FORMAT;
    ret[5] = mark->answer ? 2 : 1;
    uint8_t *at = big_endian_put(big_endian_put(ret + 6, 0, 2), cluster, 8);
    big_endian_put(big_endian_put(big_endian_put(at, mark->copy, 4), mark->sent, 4), mark->got, 4);
    return FLOWS_MARK_SIZE;
}

int flows_decode_mark(const void *bytes, size_t len, uint64_t cluster, struct flows_mark *ret)
{
    const uint8_t *at = bytes;
    if (len != FLOWS_MARK_SIZE || !flows_are(bytes, len) || at[4] != FORMAT || at[5] < 1 || at[5] > 2) {
        return -EBADMSG;
    }
    bool answer = at[5] == 2;
    at += 6;
    if (big_endian_take(&at, 2) != 0 || big_endian_take(&at, 8) != cluster) {
        return -EBADMSG;
    }
    ret->answer = answer;
    ret->copy = (uint32_t)big_endian_take(&at, 4);
    ret->sent = (uint32_t)big_endian_take(&at, 4);
    ret->got = (uint32_t)big_endian_take(&at, 4);
    return 0;
}

bool flows_are(const void *bytes, size_t len)
{
    return len >= HEAD && memcmp(bytes, MAGIC, sizeof MAGIC) == 0;
}

static bool get_flow(const uint8_t **at, const uint8_t *end, struct flow_copy *ret)
{
    if (*at == end || **at & ~BITS || (size_t)(end - *at) < flow_size(**at & BIT_IPV6)) {
        return false;
    }
    uint8_t bits = *(*at)++;
    size_t size = bits & BIT_IPV6 ? 16 : 4;
    memset(ret, 0, sizeof *ret);
    ret->client.addr.family = ret->vip.addr.family = bits & BIT_IPV6 ? 6 : 4;
    memcpy(ret->client.addr.bytes, *at, size);
    memcpy(ret->vip.addr.bytes, *at + size, size);
    *at += 2 * size;
    ret->client.port = (uint16_t)big_endian_take(at, 2);
    ret->vip.port = (uint16_t)big_endian_take(at, 2);
    ret->port = (uint16_t)big_endian_take(at, 2);
    ret->backend = big_endian_take(at, 8);
    ret->udp = (bits & BIT_UDP) != 0;
    ret->seen = (bits & BIT_SEEN) != 0;
    ret->ended = (bits & BIT_ENDED) != 0;
    return true;
}

int flows_decode(const void *bytes, size_t len, uint64_t cluster, struct flow_copy ret[FLOWS_MAX], size_t *ret_n)
{
    const uint8_t *at = bytes, *end = at + len;
    if (!flows_are(bytes, len) || at[4] != FORMAT || at[5] != 0) {
        return -EBADMSG;
    }
    at += 6;
    size_t n = (size_t)big_endian_take(&at, 2);
    if (n > FLOWS_MAX || big_endian_take(&at, 8) != cluster) {
        return -EBADMSG;
    }
    for (size_t i = 0; i < n; i++) {
        if (!get_flow(&at, end, &ret[i])) {
            return -EBADMSG;
        }
    }
    *ret_n = n;
    return at == end ? 0 : -EBADMSG;
}
