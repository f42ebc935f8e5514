#ifndef VIPD_WIRE_HEARTBEAT_H
#define VIPD_WIRE_HEARTBEAT_H

/* The two datagrams of the ownership protocol (ownership/message.h). A fixed head, so that strangers are told apart without
 * parsing anything of theirs, then MessagePack:
 *
 *     u32 "VIPH" | u8 format | u8 type | u16 0 | u64 cluster, big endian | values */

#include "table/format.h"
#include "ownership/message.h"

#define DATAGRAM_MAX 1360 /* bytes that are read */
/* Bytes that are sent: sealed (io/peers/seal.h), and with the heads of UDP and IPv6, at most 1280, which every path takes (RFC 8200, 5). */
#define DATAGRAM_SENT_MAX 1192

enum datagram_type
{
    DATAGRAM_HEARTBEAT = 1,
    DATAGRAM_ANSWER = 2,
};

struct datagram_message
{
    enum datagram_type type;
    union {
        struct heartbeat heartbeat;
        struct answer answer;
    };
};

/* Outcomes of heartbeat_decode(), to be counted. */
enum heartbeat_outcome
{
    HEARTBEAT_OTHER_CLUSTER = 1,
    HEARTBEAT_OTHER_VERSION = 2, /* of a format below FORMAT_FIRST_PEER or above FORMAT_LAST */
};

/* `format` is one that the receiver reads (hello_protocol()) and at least FORMAT_FIRST_PEER, `cluster` the cluster's tag (its id). Each returns the length of the datagram; it always fits. An answer that
 * would not fit is cut: the node that is left out counts as not reported, which is safe (V3), and which nodes those are
 * changes with the answer's seq, so that each is named soon. */
size_t heartbeat_encode(const struct heartbeat *heartbeat, uint32_t format, uint64_t cluster, uint8_t ret[DATAGRAM_MAX]);
size_t answer_encode(const struct answer *answer, uint32_t format, uint64_t cluster, uint8_t ret[DATAGRAM_MAX]);

/* 0; a heartbeat_outcome; or -EBADMSG: not one of ours, cut short, bytes behind its end, zero ids. *ret is untouched
 * unless 0 is returned. */
[[nodiscard]] int heartbeat_decode(const void *bytes, size_t len, uint64_t cluster, struct datagram_message *ret);

#define BEACON_BYTES_MAX (2 * SLOT_SET_BYTES + 24)

/* Encodes a beacon for arp_nd_attach_payload(), and returns its length. */
size_t beacon_encode(const struct beacon *beacon, uint8_t ret[BEACON_BYTES_MAX]);

/* Decodes a beacon, and ignores the padding that follows it. Returns 0 or -EBADMSG. */
[[nodiscard]] int beacon_decode(const void *bytes, size_t len, struct beacon *ret);

#endif
