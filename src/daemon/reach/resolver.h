#ifndef VIPD_DAEMON_REACH_RESOLVER_H
#define VIPD_DAEMON_REACH_RESOLVER_H

/*
 * Paces the probes that cost ARP or neighbour discovery, and checks whether VIPs can be resolved
 * (docs/design/reachability.md, "ARP checks"). It sends the requests itself, because the kernel would repeat
 * them outside the budget. One check runs at a time.
 */

#include "daemon/reach/probes.h"
#include "daemon/vip/conflict.h"
#include "wire/arp_nd.h"

enum resolution
{
    RESOLUTION_UNKNOWN,
    RESOLUTION_ANSWERED,
    RESOLUTION_BLOCKED, /* The owner has answered requests for its own address, but not those for the VIP. */
    RESOLUTION_LOST,    /* It has answered neither. It may be cut off, or a switch may limit ARP. */
};

/* The queues take turns, so that none delays another for long. */
enum resolver_queue
{
    RESOLVER_NO_QUEUE,
    RESOLVER_SUSPECTS, /* VIPs that are silent, or could not be resolved */
    RESOLVER_PENDING,  /* VIPs that have not been checked yet, or are due for a SYN */
    RESOLVER_HEALTHY,
};

/* What the checks have shown about a VIP since its last move. */
struct resolver_findings
{
    enum resolution resolution;
    bool has_static_entry; /* This host's kernel has a permanent neighbour entry for the VIP. */
    bool has_other_mac; /* That entry, or else the last reply, has a MAC address that is not the owner's. */
};

struct resolver_ops
{
    /* It is the VIP's turn. The callback calls resolver_start_check() or resolver_book_kernel_request(), or
     * passes. */
    void (*take_turn)(void *ud, int vip);
    /* The VIP has been resolved. `was_request_lost` says that the first request got no reply. */
    void (*resolved)(void *ud, const struct probe_target *target, bool was_request_lost);
};

struct resolver;

struct resolver *resolver_new(const struct context *context, const struct reach_round *round,
                              struct conflict_detector *conflict, const struct resolver_ops *ops, void *ud);
void resolver_free(struct resolver *resolver);

/* Returns whether the target can be checked, which needs Ethernet, ARP, and an own address in its subnet. */
bool resolver_can_check(const struct resolver *resolver, const struct probe_target *target);

/* Lets the VIP wait for one turn in that queue, and in no other. */
void resolver_enqueue(struct resolver *resolver, int vip, enum resolver_queue queue);

/* Continues the running check, or gives the next VIP its turn. The prober calls this once in a tick. */
void resolver_poll(struct resolver *resolver);

/* Uses the turn for a check. `owner` is the owner's own address on the VIP's link, or has the family 0. */
void resolver_start_check(struct resolver *resolver, const struct probe_target *target,
                          const struct addr *owner);

/* Books the request that the kernel may have to send for a probe, such as a SYN. The next turn waits. */
void resolver_book_kernel_request(struct resolver *resolver, int vip);

/* Records a message of ARP or neighbour discovery if it is a reply to the running check. */
void resolver_handle_message(struct resolver *resolver, const struct arp_nd *message);

/*
 * Returns what is known about the VIP. If it has no result of its own and `may_borrow` is set, a recent
 * failure of another VIP of its owner stands for it.
 */
struct resolver_findings resolver_get_findings(const struct resolver *resolver,
                                               const struct probe_target *target, bool may_borrow);

/* Returns whether the kernel has a MAC address for the target, without which it has sent nothing there. */
bool resolver_has_kernel_resolved(const struct resolver *resolver, const struct probe_target *target);

/* Discards the VIP's resolution, because the VIP has begun or ceased to reply. */
void resolver_discard_resolution(struct resolver *resolver, int vip);

/* Discards everything about a VIP that has moved. */
void resolver_forget_vip(struct resolver *resolver, int vip);

#endif
