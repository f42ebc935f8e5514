#ifndef VIPD_IO_NET_ARP_PACING_H
#define VIPD_IO_NET_ARP_PACING_H

/* Knows the limit that switches put on ARP and neighbour discovery, and decides when a port has room for a
 * frame (docs/design/addresses.md, "The limit"). The functions do no I/O, and serve arp_queue.c. */

#include "base/base.h"

/* Frames go in this order. */
enum arp_priority
{
    ARP_URGENT,    /* Somebody is timing the silence after these frames, so they never wait. */
    ARP_FIRST,     /* a VIP's first announcement */
    ARP_PROBE,     /* the start of the probe that precedes taking a VIP */
    ARP_REPEAT,    /* further announcements, and requests and referrals to clients */
    ARP_CHECK,     /* the checks of other nodes' VIPs */
    ARP_FOLLOW_UP, /* the announcements after a burst that a switch may have dropped */
    ARP_ROUTINE,   /* the periodic probes of held VIPs */
};
constexpr int ARP_PRIORITIES_N = ARP_ROUTINE + 1;

/* These facts apply to all ports of the node. */
struct arp_policy
{
    uint32_t rate;              /* the setting `announce.rate` */
    uint32_t n_cluster_vips;    /* the result of arp_limit_count_vips() */
    uint64_t reserved_until_ms; /* The probes of a pair's gateway run, or are expected, until then. */
};

/* This is what one port has sent lately. A zeroed struct has counted nothing. */
struct arp_meter
{
    uint64_t full_at_us; /* A switch's token bucket is full from this time on. */
    struct arp_slot
    {
        uint64_t number; /* the time, divided by the length of a slot */
        uint32_t n_frames;
        uint32_t n_paced; /* those that were not urgent */
    } slots[32];
    uint64_t free_at_us[ARP_PRIORITIES_N]; /* Frames that are spread evenly wait until then. */
    uint64_t sent_ms[ARP_PRIORITIES_N];
};

/* This is the first frame that waits with its priority. */
struct arp_candidate
{
    enum arp_priority priority;
    uint64_t due_ms;
    bool is_behind; /* Another frame of the port is due, and goes before this one. */
};

/* Returns whether repeats have to stay within the limit. Otherwise speed comes first. */
bool arp_pacing_is_limited(const struct arp_policy *policy, uint64_t now_ms);

/* Returns `now_ms` if the frame may be sent, and otherwise the time at which to ask again. */
uint64_t arp_pacing_get_turn_ms(const struct arp_meter *meter, const struct arp_policy *policy,
                                const struct arp_candidate *candidate, uint64_t now_ms);

/* Returns whether an announcement may have both forms of gratuitous ARP now. */
bool arp_pacing_allows_two_frames(const struct arp_meter *meter, const struct arp_policy *policy,
                                  uint64_t now_ms);

/* Counts a frame that is being sent. Returns false if a switch may drop it. */
bool arp_pacing_count_frame(struct arp_meter *meter, const struct arp_policy *policy,
                            enum arp_priority priority, uint64_t now_ms);

#endif
