#ifndef VIPD_IO_NET_ARP_BUDGET_H
#define VIPD_IO_NET_ARP_BUDGET_H

/*
 * Paces the frames of ARP and neighbour discovery that this node sends (docs/design/addresses.md, "The
 * budget"). Only the event loop uses it.
 *
 * Every frame is charged when it is sent. An urgent frame needs nothing else. The sender of any other frame
 * first asks for a turn, and then books the frame. The budget keeps no queue, so a sender decides at its turn
 * whether the frame is still right.
 */

#include "base/base.h"

/* So many frames at once probably pass a switch that drops what exceeds its limit. */
#define ARP_BUDGET_BURST 10

#define ARP_BUDGET_SLOTS 128

/* The frames that can wait, in the order in which they go. */
enum arp_priority
{
    ARP_FIRST,  /* a VIP's first announcement */
    ARP_PROBE,  /* the probe that precedes taking a VIP, whose frames get one turn together */
    ARP_REPEAT, /* further announcements, requests to clients, and the periodic probes */
};
#define ARP_PRIORITIES_N (ARP_REPEAT + 1)

/* A zeroed struct has no limit, and has counted nothing. The callers set the first three members. */
struct arp_budget
{
    uint32_t rate; /* the setting `announce.rate` */
    uint32_t n_cluster_vips;
    uint32_t n_announced_vips;

    uint64_t reserved_until_ms;
    uint64_t full_at_us; /* A switch's token bucket is full from this time on. */
    struct arp_slot
    {
        uint64_t number; /* the time, divided by the length of a slot */
        uint32_t n_charged;
        uint32_t n_booked;
        uint32_t n_expected; /* from the kernel */
    } slots[ARP_BUDGET_SLOTS];
    struct arp_lane
    {
        uint64_t free_us; /* The next frame may be sent from this time on. */
        uint64_t booked_ms;
        uint64_t refused_ms;
        uint64_t waiting_since_ms;
    } lanes[ARP_PRIORITIES_N];
};

/* Counts one frame that is being sent. Returns false if a switch may drop it. */
bool arp_budget_charge(struct arp_budget *budget, uint64_t now_ms);

/* Returns whether repeats may have to wait for their turn. */
bool arp_budget_is_limited(const struct arp_budget *budget, uint64_t now_ms);

/* Returns whether a frame of that priority may be sent now. If not, the sender must ask again at
 * arp_budget_get_retry_ms(), or loses its precedence. */
bool arp_budget_ask_turn(struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms);

uint64_t arp_budget_get_retry_ms(const struct arp_budget *budget, enum arp_priority priority,
                                 uint64_t now_ms);

/* Books a frame that has got its turn, and is sent `delay_ms` from now, which is five seconds at most. */
void arp_budget_book(struct arp_budget *budget, enum arp_priority priority, uint64_t now_ms,
                     uint32_t delay_ms);

/* Keeps room in this second for a few frames of the kernel, which are never charged. */
void arp_budget_expect_kernel(struct arp_budget *budget, uint64_t now_ms);

/* Keeps room for the probes of a pair's gateway until that time. */
void arp_budget_reserve(struct arp_budget *budget, uint64_t until_ms);

/* Returns whether an announcement may have two frames now. */
bool arp_budget_allows_two_frames(const struct arp_budget *budget, uint64_t now_ms);

/* Returns the frames per second at which routine frames are sent for a number of VIPs. */
uint32_t arp_budget_get_rate(uint32_t n_vips);

/*
 * Returns the time from which a routine frame may ask for its turn. `last_ms` is the time of the previous
 * such frame. Other frames cannot make the result more than a second later than that.
 */
uint64_t arp_budget_get_next_turn_ms(const struct arp_budget *budget, uint64_t last_ms);

#endif
