#ifndef VIPD_IO_WATCH_H
#define VIPD_IO_WATCH_H

/* Sees what other hosts announce on the interfaces that carry VIPs (rule N6): which address they claim, and from where.
 * Whether that address is a VIP is the caller's to know; but hosts ask for each other all the time, and the kernel leaves out what is about none. */

#include <uv.h>

#include "base/addr.h"
#include "table/limits.h"

struct arp_nd;
struct watch;

struct watch_ops
{
    /* Another host claims addr: an ARP packet with it as the sender, a neighbour advertisement for it, or a neighbour
     * solicitation sent from it. message->mac, which the claim binds, is none of this host's interfaces. Called for every such frame, VIP or not; may call watch_
     * functions. probes: it claims nothing yet, but is about to, and asks whether somebody has it (ARP from 0.0.0.0, DAD). */
    void (*foreign)(void *ud, const struct addr *addr, const struct arp_nd *message, const char *dev, bool probes);
    /* A host that has the address `user` looks for addr, VIP or not, to send something there. mac: where it is.
     * The callback returns whether the request was of use. The kernel drops a storm of useless ones. It must not call watch_ functions. */
    bool (*sought)(void *ud, const struct addr *addr, const struct addr *user, const uint8_t mac[6], const char *dev);
    /* A router of VRRP or CARP says by multicast that it is there, from that hardware address: a virtual one, unless it does without. */
    void (*router)(void *ud, const uint8_t mac[6]);
    /* Whether that is the hardware address of an interface of this host. Asked before foreign() is called. */
    bool (*own)(void *ud, const uint8_t mac[6]);
    /* This optional callback receives every ARP or ND message that passes the filter. */
    void (*message)(void *ud, const struct arp_nd *message, const char *dev);
};

struct worker;

/* The worker closes its sockets, and is not stopped while the loop runs. */
[[nodiscard]] int watch_init(struct watch **ret, uv_loop_t *loop, struct worker *worker, const struct watch_ops *ops, void *ud);

/* Stops; the loop frees it. Takes NULL. */
void watch_close(struct watch *watch);

/* Watches exactly these interfaces, n of 0..LINKS_MAX. To be called again when interfaces came, went or were recreated:
 * those that are watched stay so without a gap. An interface that is not there or has no Ethernet address is skipped.
 * 0, or the first -errno (-EPERM without CAP_NET_RAW); the others are watched all the same. */
[[nodiscard]] int watch_set_links(struct watch *watch, const char (*names)[DEV_SIZE], int n);

/* Whether routers are listened for, from the next watch_set_links() on: then each IPv4 packet passes one more filter. True: it was not so before. */
bool watch_set_routers(struct watch *watch, bool on);

/* From now on, only ARP and neighbour solicitations that are about one of these addresses reach the loop, besides answers to this host and solicitations
 * for `gateway`. Of many scattered addresses, some in between may pass, too. 0 or -errno: more than that passes on some interface. */
[[nodiscard]] int watch_set_addresses(struct watch *watch, const struct addr *addrs, size_t n, const struct addr *gateway);

/* How many have passed the kernel's filter. */
uint64_t watch_frames(const struct watch *watch);

#endif
