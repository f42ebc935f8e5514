#ifndef VIPD_IO_NEIGHBOURS_H
#define VIPD_IO_NEIGHBOURS_H

#include "base/addr.h"

#define NEIGHBOURS_MAX 64 /* in one go */

/* The kernel asks for a neighbour's hardware address once a second. When the first question was lost, because a link was down for a moment,
 * nothing is sent to that neighbour for the rest of the second. This makes it forget what it knows of the n addresses, but for what was
 * configured: the next packet to them asks at once, and the question tells the neighbour where this host is, should it look for it in turn.
 * Waits for rtnetlink's lock: for a worker. 0 or -errno. */
[[nodiscard]] int neighbours_ask_again(const struct addr *addrs, unsigned n);

/* Does the same, but only for those of the addresses whose hardware address the kernel lacks. */
[[nodiscard]] int neighbours_retry_unresolved(const struct addr *addrs, unsigned n);

/* The same for one address on one interface, without a search. Waits for the lock, too, as a change of an address does. */
[[nodiscard]] int neighbours_forget(unsigned ifindex, const struct addr *addr);

/* Tells the kernel that the neighbour has just replied, so that it sends no request to verify its entry. An echo reply does not. */
void neighbours_confirm(const struct addr *addr);

struct neighbour
{
    struct addr addr;
    unsigned ifindex;
    enum
    {
        NEIGHBOUR_NONE,   /* the kernel has had no business with it */
        NEIGHBOUR_SOUGHT, /* it asks, or has asked in vain */
        NEIGHBOUR_KNOWN,
        NEIGHBOUR_FIXED, /* somebody wrote it down, and the kernel never asks */
    } is;
    uint8_t mac[6];    /* of one that is known or fixed */
    bool is_reachable; /* The kernel has had a sign of it within about half a minute. */
};

/* The caller sets either `ifindex`, to find the known neighbours of that interface, or `addrs`. */
struct neighbour_search
{
    unsigned ifindex;
    const struct addr *addrs;
    unsigned n_addrs;
    unsigned n_found;
    struct neighbour found[NEIGHBOURS_MAX]; /* If there are more, reachable ones are preferred. Fixed ones are left out. */
};

/* Completes the search. It reads the kernel's whole table, so only a worker may call it. Returns 0 or -errno. */
[[nodiscard]] int neighbours_search(struct neighbour_search *search);

/* What the kernel knows of one neighbour. Waits for rtnetlink's lock. 0 or -errno. */
[[nodiscard]] int neighbour_find(unsigned ifindex, const struct addr *addr, struct neighbour *ret);

#endif
