#ifndef VIPD_IO_ANNOUNCE_H
#define VIPD_IO_ANNOUNCE_H

/* Tells the neighbours where a VIP is: gratuitous ARP, request and reply form, and unsolicited neighbour
 * advertisements, in a burst and then again from time to time; and ordinary questions from the VIP to hosts that use it, for networks that
 * pass no announcement. It also tells when to look for other hosts that have the VIP. What it is told to
 * announce it announces; whether it may is asked each time. */

#include <uv.h>

#include "base/addr.h"
#include "io/net/arp_budget.h"
#include "table/limits.h"

struct announce;

/* Repeats and refreshes of all VIPs together, of two frames at most; more of them wait for their turn. 8,000 small
 * frames a second are half a percent of a gigabit link. */
#define ANNOUNCE_REPEATS_PER_MS 4
/* The same while VIPs are announced for the first time. */
#define ANNOUNCE_REPEATS_BESIDE_FIRSTS_PER_MS 1

/* A VIP whose burst has exceeded the budget gets so many single frames after its burst, unless it has no refresh, or `announce.rate` is set. */
#define ANNOUNCE_FOLLOW_UPS 3

#define ANNOUNCE_USERS_MAX 16 /* that are asked at a time */
struct announce_user
{
    struct addr addr;
    uint8_t mac[6]; /* zero = not known: everybody on the link hears the question */
};

/* None may call announce_ functions. */
struct announce_ops
{
    /* Asked immediately before each frame goes out (the lease gate). A no drops this announcement: it does not count
     * as one of the burst and is tried again after the interval. */
    bool (*may)(void *ud, uint16_t key);
    /* It is time to ask the link whether another host has the VIP, too: one frame. NULL: never. */
    void (*doubt)(void *ud, uint16_t key);
    /* Hosts that are asked by an ordinary question from the VIP, after its first and its last announcement, so that they learn where it is: some from
     * *at on, which is 0 at first, and again when there are no more. Returns how many. NULL: none. */
    int (*users)(void *ud, uint16_t key, uint32_t *at, struct announce_user ret[ANNOUNCE_USERS_MAX]);
};

struct announce_burst
{
    uint16_t count;       /* announcements, 1.. ; each is one advertisement, or both forms of ARP, which take turns if the budget has no room for two */
    uint32_t interval_ms; /* between them, 1.. ; longer where there are more than can go, and by up to as much again where there are many */
    uint32_t refresh_ms;  /* and then for ever, 0 = never */
};

struct announce_stats
{
    uint64_t sent;    /* announcements */
    uint64_t refused; /* by may */
    uint64_t failed;  /* no such interface, or the kernel did not take it */
    uint32_t active;  /* VIPs announced now */
};

/* Positive outcome of announce_start: the first announcement did not go out (may said no, the interface is not
 * there or not able, or it has to wait for the budget); it is tried again as if it had. */
#define ANNOUNCE_LATER 1

/* `budget` paces all frames but those of announce_once(). Returns 0, -EPERM without CAP_NET_RAW, or another negative errno. */
NODISCARD int announce_init(struct announce **ret, uv_loop_t *loop, struct arp_budget *budget, const struct announce_ops *ops, void *ud);

/* Announces nothing more; the loop frees it. Takes NULL. */
void announce_close(struct announce *announce);

/* Announces addr on dev under key (0..VIPS_MAX - 1), instead of what the key announced before. The first announcement
 * has been sent when this returns 0. Returns 0, ANNOUNCE_LATER, or -EINVAL for arguments out of range. Interfaces that have no
 * Ethernet address have no neighbours to tell: 0, and nothing is sent. */
NODISCARD int announce_start(struct announce *announce, uint16_t key, const char *dev, const struct addr *addr,
                             const struct announce_burst *burst);

/* Announces what the key announces once more, now, with a single frame, beside the burst and the refreshes: the defence of one address (RFC 5227
 * 2.4). Nothing happens when there is none. */
void announce_once(struct announce *announce, uint16_t key);

/* Ends it; nothing happens when there is none. */
void announce_stop(struct announce *announce, uint16_t key);

/* Whether the key is announced, and on another interface than this one. */
bool announce_is_elsewhere(const struct announce *announce, uint16_t key, const char *dev);

/* A new burst for every VIP on that interface, for it or its hardware address came anew. The first announcements go
 * out in the coming loop turns. */
void announce_again(struct announce *announce, const char *dev);

struct announce_stats announce_stats(const struct announce *announce);

#endif
