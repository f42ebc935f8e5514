#ifndef VIPD_IO_RTSOCK_H
#define VIPD_IO_RTSOCK_H

/* Interfaces and addresses as the kernel tells of them, and requests about addresses. One object is one socket, either a monitor (never blocks,
 * receives what changes) or for requests (blocks for the kernel's answer, two seconds at most). */

#include "io/net/mirror.h"
#include "io/net/nlsock.h"

#define RTSOCK_MARK 0x76      /* IFA_PROTO of our addresses: 'v' */

#define RTSOCK_NONE 1 /* of a lookup: the kernel has no such address */

/* What the kernel tells. */
struct rtsock_news
{
    enum
    {
        RTSOCK_LINK,
        RTSOCK_ADDRESS,
        RTSOCK_IPV6,        /* something about IPv6 itself changed on an interface */
        RTSOCK_FILTER_GONE, /* a tc filter was removed from one, or a qdisc with all that are in it */
        RTSOCK_PATH_GONE,   /* somebody else removed a route or rule that a VIP brought */
        RTSOCK_LOCAL_GONE,  /* ... or the one by which the kernel takes packets for address.addr */
    } what;
    bool gone; /* the interface or address was removed */
    union
    {
        struct mirror_link link;
        struct mirror_address address;
    };
};
typedef void rtsock_cb(void *ud, const struct rtsock_news *news);

enum rtsock_act
{
    RTSOCK_REPLACE, /* add, or set lifetime and mark of what is there */
    RTSOCK_RENEW,   /* set lifetime and mark of what is there; it never adds: -EINVAL */
    RTSOCK_DELETE,  /* exactly this entry, by address, peer, length and interface */
    RTSOCK_ADD_ROUTE, /* These two concern the interim route of the address (interim_route.h). */
    RTSOCK_DELETE_ROUTE,
};

struct rtsock_request
{
    enum rtsock_act act;
    struct mirror_address address;
    uint32_t valid_s; /* lifetime, 1..; of all but a deletion */
    bool has_secondaries; /* The request deletes a primary IPv4 address whose secondary addresses must stay. */
    bool awaits_local_route; /* The request adds an IPv6 address, and its batch ends only when that address works. */
    int result;       /* out: 0 or the kernel's -errno; -ETIMEDOUT: not answered */
    struct kernel_reason reason; /* out: the kernel's explanation of a refusal */
};

struct rtsock
{
    struct nl_sock *sock;
    bool keeps_marks;  /* an address had one: since Linux 5.18 the kernel marks its own IPv6 ones */
    /* The kernel keeps no IFA_PROTO, so an address gets ROUTE_METRIC as its metric in place of the mark. */
    bool markless;
};

/* Opens the socket. Returns 0 or -errno. */
[[nodiscard]] int rtsock_open(struct rtsock *sock, bool monitor);
/* Closes the socket, if it is open. */
void rtsock_close(struct rtsock *sock);

/* Request socket: whether the kernel keeps RTSOCK_MARK with an address, tried with one on the loopback interface. 0, RTSOCK_NONE: it does not;
 * -errno. */
[[nodiscard]] int rtsock_keeps_marks(struct rtsock *sock);

/* Monitor: takes one datagram and calls cb for what is in it. 0, -EAGAIN: nothing there, -ENOBUFS: the kernel dropped
 * some, only a dump tells the truth again; or another -errno. */
[[nodiscard]] int rtsock_read(struct rtsock *sock, rtsock_cb *cb, void *ud);

/* Request socket: all that the kernel has now, of RTM_GETLINK or RTM_GETADDR. 0, NLSOCK_INTERRUPTED or -errno. */
[[nodiscard]] int rtsock_dump(struct rtsock *sock, uint16_t type, rtsock_cb *cb, void *ud);

/* Request socket: submits up to RTSOCK_BATCH requests with one system call and collects the answers. 0 when each was
 * answered (see result), or -errno, those without an answer then having -ETIMEDOUT. */
#define RTSOCK_BATCH NLSOCK_BATCH_MAX
[[nodiscard]] int rtsock_submit(struct rtsock *sock, struct rtsock_request *requests, int n);

/* Request socket: whether and where the kernel has an IPv6 address, on that interface or, with 0, on any. 0, RTSOCK_NONE or -errno. (For IPv4 the kernel has
 * no such question.) */
[[nodiscard]] int rtsock_lookup6(struct rtsock *sock, const struct addr *addr, int ifindex, struct mirror_address *ret);

#endif
