/* Encodes and decodes the datagrams that synchronise flows between nodes. flows.h describes their layout. */

#include "wire/flows.h"

#include <errno.h>
#include <string.h>

#include "base/big_endian.h"

#define FLOWS_FORMAT 2

#define FORMAT_OFFSET 4
#define TYPE_OFFSET 5
#define COUNT_OFFSET 6
#define CLUSTER_OFFSET 8
#define HEADER_BYTES 16

#define IPV4_BYTES 4
#define IPV6_BYTES 16
#define FLOW_FIXED_BYTES 15 /* the size of an encoded flow without its two addresses */
#define IPV4_FLOW_BYTES (FLOW_FIXED_BYTES + 2 * IPV4_BYTES)
#define IPV6_FLOW_BYTES (FLOW_FIXED_BYTES + 2 * IPV6_BYTES)

static const uint8_t MAGIC[4] = {'V', 'I', 'P', 'F'};

enum flows_datagram_type
{
    TYPE_FLOWS = 0,
    TYPE_MARK_REQUEST = 1,
    TYPE_MARK_REPLY = 2,
};
/* The datagram types of FLOWS_OF_SOCKETS are those of FLOWS_OF_SERVICES plus this number. */
#define TYPES_PER_SUBJECT 3

enum flow_flag
{
    FLAG_IPV6 = 1,
    FLAG_UDP = 2,
    FLAG_SEEN = 4,
    FLAG_ENDED = 8,
    FLAG_DNAT = 16,
    FLAG_KEPT = 32,
    FLAG_BEGAN_IN_DRAIN = 64,
};
#define KNOWN_FLAGS                                                                                          \
    (FLAG_IPV6 | FLAG_UDP | FLAG_SEEN | FLAG_ENDED | FLAG_DNAT | FLAG_KEPT | FLAG_BEGAN_IN_DRAIN)

static_assert(FLOWS_MAX == (DATAGRAM_SENT_MAX - HEADER_BYTES) / IPV4_FLOW_BYTES,
              "FLOWS_MAX IPv4 flows fill a datagram");

static bool is_same_connection(const struct flow_copy *a, const struct flow_copy *b)
{
    return a->client.port == b->client.port && a->vip.port == b->vip.port && a->udp == b->udp &&
           addr_equal(&a->client.addr, &b->client.addr) && addr_equal(&a->vip.addr, &b->vip.addr);
}

/* Returns the index of the newest entry for the same connection as `flow`, or `n` if there is none. */
static size_t find_newest_entry_for_connection(const struct flow_copy *flows, size_t n,
                                               const struct flow_copy *flow)
{
    for (size_t i = n; i > 0; i--) {
        if (is_same_connection(&flows[i - 1], flow)) {
            return i - 1;
        }
    }
    return n;
}

size_t flows_queue_update(struct flow_copy *flows, size_t n, const struct flow_copy *flow)
{
    size_t i = n;
    if (!flow->begins) {
        i = find_newest_entry_for_connection(flows, n, flow);
    }
    if (i == n) {
        flows[n] = *flow;
        return n + 1;
    }
    bool is_unsent = flows[i].begins;
    if (is_unsent && flow->ended) {
        /*
         * Remove the entry without reordering the others. Their order matters, because the queue may have
         * both the end of a connection and a new start of the same connection.
         */
        memmove(&flows[i], &flows[i + 1], (n - i - 1) * sizeof *flows);
        return n - 1;
    }
    flows[i] = *flow;
    flows[i].begins = is_unsent;
    return n;
}

static size_t get_encoded_flow_size(bool is_ipv6)
{
    return is_ipv6 ? IPV6_FLOW_BYTES : IPV4_FLOW_BYTES;
}

static void encode_header(uint8_t *datagram, enum flows_subject subject, enum flows_datagram_type type,
                          size_t n_flows, uint64_t cluster)
{
    memcpy(datagram, MAGIC, sizeof MAGIC);
    datagram[FORMAT_OFFSET] = FLOWS_FORMAT;
    datagram[TYPE_OFFSET] = (uint8_t)(subject * TYPES_PER_SUBJECT + type);
    big_endian_put(datagram + COUNT_OFFSET, n_flows, 2);
    big_endian_put(datagram + CLUSTER_OFFSET, cluster, 8);
}

/* Writes one flow at `at`. Returns the position after the flow. */
static uint8_t *encode_flow(uint8_t *at, const struct flow_copy *flow)
{
    bool is_ipv6 = flow->client.addr.family == 6;
    size_t addr_bytes = is_ipv6 ? IPV6_BYTES : IPV4_BYTES;

    *at = (uint8_t)((is_ipv6 ? FLAG_IPV6 : 0) | (flow->udp ? FLAG_UDP : 0) | (flow->seen ? FLAG_SEEN : 0) |
                    (flow->ended ? FLAG_ENDED : 0) | (flow->dnat ? FLAG_DNAT : 0) |
                    (flow->kept ? FLAG_KEPT : 0) | (flow->began_in_drain ? FLAG_BEGAN_IN_DRAIN : 0));
    at++;
    memcpy(at, flow->client.addr.bytes, addr_bytes);
    at += addr_bytes;
    memcpy(at, flow->vip.addr.bytes, addr_bytes);
    at += addr_bytes;
    at = big_endian_put(at, flow->client.port, 2);
    at = big_endian_put(at, flow->vip.port, 2);
    at = big_endian_put(at, flow->port, 2);
    return big_endian_put(at, flow->backend, 8);
}

static size_t encode_flows(enum flows_subject subject, const struct flow_copy *flows, size_t n,
                           uint64_t cluster, uint8_t ret[DATAGRAM_MAX], size_t *ret_taken)
{
    uint8_t *at = ret + HEADER_BYTES;
    size_t n_encoded = 0;

    while (n_encoded < n && n_encoded < FLOWS_MAX) {
        const struct flow_copy *flow = &flows[n_encoded];
        if (at + get_encoded_flow_size(flow->client.addr.family == 6) > ret + DATAGRAM_SENT_MAX) {
            break;
        }
        at = encode_flow(at, flow);
        n_encoded++;
    }
    encode_header(ret, subject, TYPE_FLOWS, n_encoded, cluster);
    *ret_taken = n_encoded;
    return (size_t)(at - ret);
}

size_t flows_encode(const struct flow_copy *flows, size_t n, uint64_t cluster, uint8_t ret[DATAGRAM_MAX],
                    size_t *ret_taken)
{
    return encode_flows(FLOWS_OF_SERVICES, flows, n, cluster, ret, ret_taken);
}

size_t flows_encode_sockets(const struct flow_copy *flows, size_t n, uint64_t cluster,
                            uint8_t ret[DATAGRAM_MAX], size_t *ret_taken)
{
    return encode_flows(FLOWS_OF_SOCKETS, flows, n, cluster, ret, ret_taken);
}

size_t flows_encode_mark(const struct flows_mark *mark, uint64_t cluster, uint8_t ret[FLOWS_MARK_SIZE])
{
    uint8_t *at = ret + HEADER_BYTES;

    encode_header(ret, mark->subject, mark->answer ? TYPE_MARK_REPLY : TYPE_MARK_REQUEST, 0, cluster);
    at = big_endian_put(at, mark->copy, 4);
    at = big_endian_put(at, mark->sent, 4);
    big_endian_put(at, mark->got, 4);
    return FLOWS_MARK_SIZE;
}

bool flows_is_flow_datagram(const void *bytes, size_t len)
{
    if (len < HEADER_BYTES) {
        return false;
    }
    return memcmp(bytes, MAGIC, sizeof MAGIC) == 0;
}

enum flows_subject flows_get_datagram_content_kind(const void *bytes)
{
    const uint8_t *datagram = bytes;

    return datagram[TYPE_OFFSET] < TYPES_PER_SUBJECT ? FLOWS_OF_SERVICES : FLOWS_OF_SOCKETS;
}

/* Returns whether the datagram carries flows, a mark request or a mark reply, as a value of enum
 * flows_datagram_type. For an unknown type the result is outside that enum. */
static unsigned get_datagram_type(const uint8_t *datagram)
{
    return datagram[TYPE_OFFSET] - flows_get_datagram_content_kind(datagram) * TYPES_PER_SUBJECT;
}

/* Returns whether the datagram has a complete header with this version's format and the given cluster id. */
static bool has_valid_header(const uint8_t *datagram, size_t len, uint64_t cluster)
{
    if (!flows_is_flow_datagram(datagram, len)) {
        return false;
    }
    if (datagram[FORMAT_OFFSET] != FLOWS_FORMAT) {
        return false;
    }
    return big_endian_get(datagram + CLUSTER_OFFSET, 8) == cluster;
}

int flows_decode_mark(const void *bytes, size_t len, uint64_t cluster, struct flows_mark *ret)
{
    const uint8_t *datagram = bytes;

    if (len != FLOWS_MARK_SIZE) {
        return -EBADMSG;
    }
    if (!has_valid_header(datagram, len, cluster)) {
        return -EBADMSG;
    }
    unsigned type = get_datagram_type(datagram);
    if (type != TYPE_MARK_REQUEST && type != TYPE_MARK_REPLY) {
        return -EBADMSG;
    }
    if (big_endian_get(datagram + COUNT_OFFSET, 2) != 0) {
        return -EBADMSG;
    }
    const uint8_t *at = datagram + HEADER_BYTES;
    ret->subject = flows_get_datagram_content_kind(datagram);
    ret->answer = type == TYPE_MARK_REPLY;
    ret->copy = (uint32_t)big_endian_consume(&at, 4);
    ret->sent = (uint32_t)big_endian_consume(&at, 4);
    ret->got = (uint32_t)big_endian_consume(&at, 4);
    return 0;
}

/* Reads one flow and advances *at. Returns false if the flow is truncated or has an unknown flag. */
static bool decode_flow(const uint8_t **at, const uint8_t *end, struct flow_copy *ret)
{
    if (*at == end) {
        return false;
    }
    uint8_t flags = **at;
    if ((flags & ~KNOWN_FLAGS) != 0) {
        return false;
    }
    bool is_ipv6 = (flags & FLAG_IPV6) != 0;
    if ((size_t)(end - *at) < get_encoded_flow_size(is_ipv6)) {
        return false;
    }
    *at += sizeof flags;

    size_t addr_bytes = is_ipv6 ? IPV6_BYTES : IPV4_BYTES;
    memset(ret, 0, sizeof *ret);
    ret->client.addr.family = is_ipv6 ? 6 : 4;
    ret->vip.addr.family = ret->client.addr.family;
    memcpy(ret->client.addr.bytes, *at, addr_bytes);
    *at += addr_bytes;
    memcpy(ret->vip.addr.bytes, *at, addr_bytes);
    *at += addr_bytes;
    ret->client.port = (uint16_t)big_endian_consume(at, 2);
    ret->vip.port = (uint16_t)big_endian_consume(at, 2);
    ret->port = (uint16_t)big_endian_consume(at, 2);
    ret->backend = big_endian_consume(at, 8);
    ret->udp = (flags & FLAG_UDP) != 0;
    ret->dnat = (flags & FLAG_DNAT) != 0;
    ret->kept = (flags & FLAG_KEPT) != 0;
    ret->began_in_drain = (flags & FLAG_BEGAN_IN_DRAIN) != 0;
    ret->seen = (flags & FLAG_SEEN) != 0;
    ret->ended = (flags & FLAG_ENDED) != 0;
    return true;
}

int flows_decode(const void *bytes, size_t len, uint64_t cluster, struct flow_copy ret[FLOWS_MAX],
                 size_t *ret_n)
{
    const uint8_t *datagram = bytes;

    if (!has_valid_header(datagram, len, cluster)) {
        return -EBADMSG;
    }
    if (get_datagram_type(datagram) != TYPE_FLOWS) {
        return -EBADMSG;
    }
    size_t n = (size_t)big_endian_get(datagram + COUNT_OFFSET, 2);
    if (n > FLOWS_MAX) {
        return -EBADMSG;
    }
    const uint8_t *at = datagram + HEADER_BYTES;
    const uint8_t *end = datagram + len;
    for (size_t i = 0; i < n; i++) {
        if (!decode_flow(&at, end, &ret[i])) {
            return -EBADMSG;
        }
    }
    *ret_n = n;
    if (at != end) {
        return -EBADMSG;
    }
    return 0;
}
