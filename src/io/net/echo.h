#ifndef VIPD_IO_ECHO_H
#define VIPD_IO_ECHO_H

/*
 * Sends ICMP echo requests (RFC 792, RFC 4443) through the kernel's normal routing, many at a time. Replies
 * stay in the socket until echo_receive() reads them, so a reply need not wake the event loop.
 *
 * A request that is retried after a timeout carries a marker. When vipd on the target host receives a marked
 * request, it sends an echo reply in addition to the kernel's. The target's firewall treats both replies
 * alike, and sendmsg() fails if it drops vipd's reply. So the target learns that its firewall blocks echo
 * replies.
 */

#include "io/net/sockaddr.h"

/* A raw ICMP socket of one address family. The caller sets all fields except `fd` before echo_open(). */
struct echo
{
    int fd;         /* The caller closes the socket. The value is -1 if echo_open() failed. */
    uint8_t family; /* 4 or 6 */
    uint16_t id;    /* the ICMP identifier of the requests that this socket sends */
    bool answers;   /* The socket replies to the retried echo requests of other nodes. */
};

/* The data that an echo request carries and its reply repeats. */
struct echo_tag
{
    uint16_t number; /* the ICMP sequence number */
    uint64_t token;  /* a random value that prevents forged replies */
    bool repeated;   /* The request is a retry after a timeout. The field is false in a received tag. */
};

enum echo_outcome
{
    ECHO_REPLIED = 0,     /* Another host replied to the echo request. */
    ECHO_REPLIED_LOCALLY, /* The reply came over loopback, so this host has the target address itself. */
    ECHO_UNREACHABLE,     /* Neighbour resolution failed, or a router reported the target as unreachable. */
    ECHO_REPLY_BLOCKED,   /* The local firewall dropped this host's reply to a retried echo request. */
};

/* Opens the socket, and stores the result in echo->fd. Returns the descriptor or -errno. */
[[nodiscard]] int echo_open(struct echo *echo);

/* The source address, outgoing interface and next hop of a packet. The kernel chooses each field that is
 * zero. */
struct echo_source
{
    struct addr from;
    unsigned ifindex;
    /* The packet goes to the MAC address of this neighbour, so that the kernel does not resolve its
     * destination. Unlike a frame from a packet socket, it passes connection tracking, without which a
     * stateful firewall on this host would drop the reply. The kernel then chooses `from`. */
    struct addr via;
};

/* Sends one echo request. Returns 0, or -errno if nothing was sent. */
[[nodiscard]] int echo_send(const struct echo *echo, const struct addr *to, const struct echo_source *source,
                            const struct echo_tag *tag);

/* Receives the outcome of one echo request. `from` is the address to which the request was sent. */
typedef void echo_cb(void *ud, const struct addr *from, const struct echo_tag *tag,
                     enum echo_outcome outcome);

/* Reads up to `max` queued errors and up to `max` packets without blocking, and calls `cb` for
 * each outcome. */
void echo_receive(const struct echo *echo, unsigned max, echo_cb *cb, void *ud);

#endif
