#ifndef VIPD_WIRE_FLOWS_H
#define VIPD_WIRE_FLOWS_H

/* Datagrams that synchronise the flows of services, from the node that holds a VIP to the nodes that may
 * hold it next. Each flow names the backend of a connection, and the source port that the backend sees.
 *
 *     u32 "VIPF" | u8 format | u8 0 | u16 number of flows | u64 cluster | flows
 *     a flow: u8 flags | client | VIP | u16 client port | u16 VIP port | u16 source port | u64 backend
 *
 * Any datagram may be lost, so from time to time the sender uses a mark to query how many have arrived:
 *
 *     u32 "VIPF" | u8 format | u8 1 = request, 2 = reply | u16 0 | u64 cluster | u32 copy | u32 sent | u32
 * got
 *
 * The types 3, 4 and 5 are the same three datagrams for FLOWS_OF_SOCKETS.
 *
 * All numbers are big endian. Addresses have 4 or 16 bytes. */

#include "wire/heartbeat.h" /* for DATAGRAM_MAX */

/* What a datagram synchronises: the flows of services, or TCP sockets. The two are synchronised independently
 * of each other. */
enum flows_subject
{
    FLOWS_OF_SERVICES,
    /* The TCP sockets of the sender's own processes (docs/design/tickles.md). For these, flow_copy.port is
     * the socket's index in the sender's table of sockets, and flow_copy.ended says that this table entry is
     * empty. */
    FLOWS_OF_SOCKETS,
};

/* One connection of a client to a service, as it is sent to other nodes. */
struct flow_copy
{
    struct endpoint client;
    struct endpoint vip; /* in the same address family as the client */
    uint16_t port;       /* the client's source port as the backend sees it */
    bool udp;
    bool seen;           /* whether the backend sees the client's own address */
    bool dnat;           /* whether the backend also routes its replies through the owner */
    bool ended;          /* whether the connection is closed */
    bool kept;           /* whether the sender serves the socket even without its VIP */
    bool began_in_drain; /* whether its backend accepted no new clients then */
    bool begins;         /* whether the flow is new and not yet sent to any node; not encoded */
    uint64_t backend;    /* the backend's id from slots_compute_backend_id() */
};

#define FLOWS_MAX 51 /* the number of IPv4 flows that fit into one datagram */

/* Adds an update of one flow to the `n` flows that wait to be sent; `n` must be less than FLOWS_MAX. The
 * update replaces a waiting entry of the same flow. A flow that ends before it was ever sent is removed.
 * Returns the new number of flows. */
size_t flows_queue_update(struct flow_copy *flows, size_t n, const struct flow_copy *flow);

/* Encodes as many of the `n` flows as fit into one datagram, and stores their number in *ret_taken. At
 * least one flow always fits. Returns the length of the datagram. */
size_t flows_encode(const struct flow_copy *flows, size_t n, uint64_t cluster, uint8_t ret[DATAGRAM_MAX],
                    size_t *ret_taken);

/* Encodes a datagram like flows_encode(), but with TCP sockets of this node's processes (FLOWS_OF_SOCKETS)
 * instead of flows of services. */
size_t flows_encode_sockets(const struct flow_copy *flows, size_t n, uint64_t cluster,
                            uint8_t ret[DATAGRAM_MAX], size_t *ret_taken);

/*
 * A mark is a request or reply that detects lost datagrams, by comparing how many were sent and received in
 * one flow synchronisation. The first request with a new id in `copy` starts a new synchronisation.
 */
struct flows_mark
{
    enum flows_subject subject;
    bool answer;   /* true in a reply, false in a request */
    uint32_t copy; /* the id of the synchronisation */
    uint32_t sent; /* the number of datagrams sent */
    uint32_t got;  /* the number of datagrams received; 0 in a request */
};

#define FLOWS_MARK_SIZE 28

/* Encodes a mark as a datagram. Returns its length, FLOWS_MARK_SIZE. */
size_t flows_encode_mark(const struct flows_mark *mark, uint64_t cluster, uint8_t ret[FLOWS_MARK_SIZE]);

/* Decodes a mark. Returns 0, or -EBADMSG if the datagram is no mark of this cluster and format. */
[[nodiscard]] int flows_decode_mark(const void *bytes, size_t len, uint64_t cluster, struct flows_mark *ret);

/* Returns whether a datagram has the header of the flow synchronisation, as opposed to that of
 * a heartbeat. */
bool flows_is_flow_datagram(const void *bytes, size_t len);

/* Returns whether a datagram synchronises flows of services or TCP sockets. flows_is_flow_datagram() must be
 * true for the datagram. */
enum flows_subject flows_get_datagram_content_kind(const void *bytes);

/* Decodes a datagram with flows of services or with TCP sockets, and stores their number in *ret_n. Returns
 * 0, or -EBADMSG if the datagram is from another cluster, has another format, is truncated, or has trailing
 * bytes. */
[[nodiscard]] int flows_decode(const void *bytes, size_t len, uint64_t cluster,
                               struct flow_copy ret[FLOWS_MAX], size_t *ret_n);

#endif
