#ifndef VIPD_WIRE_FLOWS_H
#define VIPD_WIRE_FLOWS_H

/* Flows of services, from the node that holds the VIP to those that may hold it next: which backend a connection has, and by which port the
 * backend knows its client. Any of these datagrams may be lost.
 *
 *     u32 "VIPF" | u8 format | u8 0 | u16 number of flows | u64 cluster | flows
 *     a flow: u8 bits | client | VIP | u16 the client's port | u16 the VIP's | u16 the one that the backend sees | u64 backend
 *
 * So the sender asks from time to time how many of them came:
 *
 *     u32 "VIPF" | u8 format | u8 1 asks, 2 answers | u16 0 | u64 cluster | u32 copy | u32 sent | u32 got
 *
 * All big endian; addresses have 4 or 16 bytes. */

#include "wire/heartbeat.h" /* DATAGRAM_MAX */

struct flow_copy
{
    struct endpoint client, vip; /* of one address family */
    uint16_t port;               /* the client's, as the backend sees it */
    bool udp;
    bool seen;  /* the backend sees the client's address, too */
    bool ended; /* it is closed */
    bool begins; /* nobody was told of it before; not in a datagram */
    uint64_t backend; /* slots_backend_id() */
};

#define FLOWS_MAX 51 /* of IPv4, in one datagram */

/* Adds to n flows of which there are at most FLOWS_MAX - 1 what is new of one; returns how many there are then. What was to be said of the same
 * flow is replaced, and of one that began and ended since nothing is said. */
size_t flows_add(struct flow_copy *flows, size_t n, const struct flow_copy *flow);

/* Takes as many of n flows as there is room for, one at least; returns the datagram's length. */
size_t flows_encode(const struct flow_copy *flows, size_t n, uint64_t cluster, uint8_t ret[DATAGRAM_MAX], size_t *ret_taken);

/* About the datagrams of one copy, which begins with the first question about it. */
struct flows_mark
{
    bool answer;
    uint32_t copy, sent, got; /* got: 0 in a question */
};

#define FLOWS_MARK_SIZE 28
size_t flows_encode_mark(const struct flows_mark *mark, uint64_t cluster, uint8_t ret[FLOWS_MARK_SIZE]);
/* -EBADMSG: it is none of this cluster and format. */
NODISCARD int flows_decode_mark(const void *bytes, size_t len, uint64_t cluster, struct flows_mark *ret);

/* Whether it is to be one of these, and not a heartbeat. */
bool flows_are(const void *bytes, size_t len);
/* 0; or -EBADMSG: of another cluster or format, cut short, bytes behind its end. */
NODISCARD int flows_decode(const void *bytes, size_t len, uint64_t cluster, struct flow_copy ret[FLOWS_MAX], size_t *ret_n);

#endif
