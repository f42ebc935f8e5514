#ifndef VIPD_DAEMON_REACH_ARP_CHECK_H
#define VIPD_DAEMON_REACH_ARP_CHECK_H

/* Checks whether a VIP can be resolved by ARP or neighbour discovery, one VIP at a time
 * (docs/design/reachability.md). It sends the requests itself, because the kernel's could not be paced. */

#include "daemon/reach/round.h"
#include "io/net/arp_queue.h"
#include "wire/arp_nd.h"

enum resolution
{
    RESOLUTION_UNKNOWN,
    RESOLUTION_ANSWERED,
    RESOLUTION_FOREIGN, /* Only another host has answered for the VIP, and the owner not even for itself. */
    RESOLUTION_BLOCKED, /* The owner has answered requests for its own address, but not those for the VIP. */
    RESOLUTION_LOST,    /* Neither was answered. The owner may be cut off, or a switch may limit ARP. */
};

/* Another node's VIP, as this node probes it. */
struct probed_vip
{
    int slot;
    int owner;
    int link; /* the position of this node's interface in the VIP's subnet */
    struct addr addr;
    struct addr owner_addr; /* the owner's own address on the VIP's interface, or of the family 0 */
};

/* It begins zeroed. */
struct arp_check
{
    uint32_t next_tick; /* No frame is sent sooner. */
    struct arp_ticket ticket;
    bool is_waiting; /* The ticket has had to wait. Once it has left the queue, its turn is unused. */

    struct arp_findings
    {
        struct probed_vip vip;
        uint64_t tag;
        unsigned n_requests; /* 0 if no check runs */
        unsigned n_owner_replies;
        bool awaits_owner;
        bool is_answered;
        bool has_owner_mac;    /* A reply for the VIP has had the owner's MAC address. */
        bool has_static_entry; /* This host's kernel has a permanent entry with another MAC address. */
    } found;
};

/* Returns whether a request for the VIP may be sent in this tick. If not, the check waits in the ARP queue.
 */
bool arp_check_has_turn(struct arp_check *check, const struct reach_round *round,
                        const struct probed_vip *vip);

/* Uses the turn to begin a check. */
void arp_check_start(struct arp_check *check, const struct reach_round *round, const struct probed_vip *vip);

/* Continues the running check in this tick. Returns whether it has ended, and then stores its result. */
bool arp_check_continue(struct arp_check *check, const struct reach_round *round, enum resolution *ret);

/* Books the request that the kernel may have to send for a probe of the VIP that has just been checked. */
void arp_check_book_kernel_request(struct arp_check *check, const struct reach_round *round);

/* Records a message of ARP or neighbour discovery if it is a reply to the running check. */
void arp_check_handle_message(struct arp_check *check, const struct table *table,
                              const struct arp_nd *message);

#endif
