#ifndef VIPD_IO_NET_NETLINK_PRIVATE_H
#define VIPD_IO_NET_NETLINK_PRIVATE_H

/* Between netlink.c (keeps the mirror true), interfaces.c (what the mirror says), netlink_form.c (the form of a VIP), netlink_address.c and
 * netlink_vmac.c (changes). */

#include "io/net/addr_set.h"
#include "io/net/netlink.h"
#include "io/net/rtsock.h"
#include "io/process/clock.h"
#include "io/process/worker.h"

#define RETRY_MS 100

struct change
{
    struct addr addr;
    bool marked;
    bool deaf; /* it is there, and the kernel takes no packets for it */
};

/* Requests about addresses. */
struct submission
{
    struct rtsock *sock;
    int n;
    struct rtsock_request requests[RTSOCK_BATCH];
};

/* What netlink_form.c needs to know about the IPv4 addresses of one interface. */
struct link_summary
{
    uint64_t first_own_position; /* of the host's first primary address with global scope, or UINT64_MAX */
    int n_subnet_vips;           /* VIPs that have the prefix length of their subnet */
};

struct netlink
{
    struct handles handles;
    struct lasting_poll poll;
    uv_timer_t timer; /* delivers what operations have queued; retries a failed dump */
    struct netlink_config config;
    char interfaces[LINKS_MAX][DEV_SIZE];
    struct netlink_ops ops;
    void *ud;
    struct rtsock monitor, requests;
    bool sealed; /* no additions any more */
    bool late;   /* a request or dump is under way without the loop: the journal waits, for it is newer than the answer */
    struct route_list on_link; /* as netlink_take_routes() was told */

    struct change *changes; /* queued for ops.address */
    int n_changes;
    bool links_dirty;    /* something that netlink_links depends on */
    bool links_new;      /* an interface is new, or has another name */
    uint64_t renamed_ms; /* until then the kernel's files of IPv6 may lack an interface's new name */
    uint64_t look_ms;    /* when the interfaces are looked at anew, though nothing is told of them; 0: never */
    bool macs_dirty;     /* a link of the mirror has mac_changed */
    bool filter_gone, path_gone, resynced; /* these ops are due */
    bool stale;                  /* a dump failed */
    struct link last[LINK_NAMES_MAX]; /* as delivered */
    struct link current_links[LINK_NAMES_MAX]; /* deliver() compares these with `last`. They are too large for the stack. */
    int n_last;

    struct addr_set interim_routes; /* from before the request for a route, until the kernel has refused or deleted it */
    struct submission submission; /* being put together, or late */
    struct renewal_job /* has a socket of its own and knows nothing of the mirror */
    {
        struct job job;
        struct rtsock sock;
        int n;
        int n_short; /* The requests with the usual lifetime come first. */
        uint64_t long_renewed_ms; /* when the others were last sent */
        struct rtsock_request requests[NETLINK_RENEW_MAX];
    } renewal;
    bool summaries_valid;
    int last_subnet_vip; /* the index in the mirror at which has_vip_with_subnet_prefix() last succeeded */
    struct link_summary summaries[MIRROR_LINKS_MAX]; /* by the position in the mirror */
    struct mirror mirror;
    bool has_subnet[MIRROR_LINKS_MAX]; /* for netlink_links(), by the position in the mirror */
};

/* Puts what the kernel said of an address into the mirror and queues the change, if it is one. */
void netlink_take_address(struct netlink *nl, const struct mirror_address *address, bool gone);
void netlink_take_link(struct netlink *nl, const struct mirror_link *link, bool gone);
void netlink_queue_change(struct netlink *nl, const struct mirror_address *address, bool deaf);
/* Sees to it that the loop comes back for what is queued. */
void netlink_arm(struct netlink *nl);

/* Returns the entry that the kernel should have for a VIP on that interface. */
struct mirror_address netlink_desired_entry(struct netlink *nl, const struct netlink_item *item, const struct mirror_link *link);

/* The mirror anew from the kernel; differences are queued. 0 or -errno, then it cannot be trusted (stale). REQUESTER_LATE: it will be later. */
[[nodiscard]] int netlink_dump(struct netlink *nl);

/* After REQUESTER_LATE: the journal waits, until late() has put the answer into the mirror and called netlink_resume(). */
void netlink_pause(struct netlink *nl, void (*late)(void *ud, void *arg, int result));
void netlink_resume(struct netlink *nl);

#endif
