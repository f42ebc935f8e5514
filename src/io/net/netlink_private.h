#ifndef VIPD_IO_NETLINK_PRIVATE_H
#define VIPD_IO_NETLINK_PRIVATE_H

/* Between netlink.c (the loop), netlink_mirror.c, netlink_ask.c (what the mirror knows), netlink_address.c
 * (operations) and netlink_renew.c. */

#include "io/net/mirror.h"
#include "io/net/netlink.h"
#include "io/net/route.h"
#include "io/net/rtsock.h"

struct change
{
    struct addr addr;
    bool marked;
    bool deaf; /* it is there, and the kernel takes no packets for it */
};

#define RETRY_MS 100
#define JOURNAL_MAX 65536 /* datagrams; an end of the journal must come: if it does not, a dump is as good */

/* Requests about addresses, with the requester. */
struct submission
{
    struct rtsock *sock;
    char dev[DEV_SIZE]; /* "": no secondary addresses depend on these */
    int n, err;
    struct rtsock_request requests[];
};

struct netlink
{
    uv_poll_t poll;
    uv_timer_t timer; /* delivers what operations have queued; retries a failed dump */
    int handles;      /* open ones */
    bool closing;
    bool sealed; /* no additions any more */
    struct rtsock *monitor, *requests;
    struct worker *worker;
    struct requester *requester;
    bool late; /* a request or dump is under way without the loop: the journal waits, for it is newer than the answer */
    struct submission *submission; /* that request; NULL when it is a dump */
    struct renewal *renewal; /* netlink_renew.c; NULL without a worker */
    struct mirror *mirror;
    struct route_list on_link; /* as netlink_take_routes() was told */
    struct netlink_ops ops;
    void *ud;
    char interfaces[LINKS_MAX][DEV_SIZE];
    int n_interfaces;
    struct change *changes; /* queued for ops.address */
    int changes_n, changes_size;
    bool links_dirty;    /* something that netlink_links depends on */
    bool links_new;      /* an interface is new, or has another name */
    uint64_t renamed_ms; /* until then the kernel's files of IPv6 may lack an interface's new name */
    uint64_t look_ms;    /* when the interfaces are looked at anew, though nothing is told of them; 0: never */
    bool macs_dirty;     /* a link of the mirror has mac_changed */
    bool filter_gone;    /* ops.filter_gone is due */
    bool path_gone;      /* ops.path_gone is due */
    bool resynced;       /* ops.resync is due */
    bool stale;          /* a dump failed */
    struct link last[LINKS_MAX]; /* as delivered */
    int last_n;
};

/* Puts what the kernel said of an address into the mirror and queues the change, if it is one. */
void netlink_take_address(struct netlink *nl, const struct mirror_address *address, bool gone);

void netlink_take_link(struct netlink *nl, const struct mirror_link *link, bool gone);
/* One datagram of the journal, likewise: as rtsock_read(). */
NODISCARD int netlink_read(struct netlink *nl);

/* The mirror anew from the kernel; differences are queued. 0 or -errno, then it cannot be trusted (stale). REQUESTER_LATE: it will be later. */
NODISCARD int netlink_dump(struct netlink *nl);
/* The same, of which ops.resync tells. */
NODISCARD int netlink_resync(struct netlink *nl);

/* The journal waits, until the answer of the late request is in the mirror. */
void netlink_pause(struct netlink *nl);
void netlink_resume(struct netlink *nl);

void netlink_queue_change(struct netlink *nl, const struct mirror_address *address, bool deaf);

/* netlink_links(), but for a failure, which is returned: -errno. */
NODISCARD int netlink_read_links(const struct netlink *nl, struct link *ret, int max);

NODISCARD int netlink_renewal_open(struct netlink *nl);
void netlink_renewal_close(struct netlink *nl); /* the worker has been stopped, or is at rest */

uint64_t netlink_now_ms(void);

/* Sees to it that the loop comes back for what is queued. */
void netlink_arm(struct netlink *nl);

#endif
