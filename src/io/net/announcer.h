#ifndef VIPD_IO_NET_ANNOUNCER_H
#define VIPD_IO_NET_ANNOUNCER_H

/* Decides which frames a held VIP needs, and when (docs/design/addresses.md, "Gratuitous ARP"): its
 * announcements, its requests to clients, and its periodic probes. They all wait in the ARP queue. A `key` is
 * the VIP's slot. Only the event loop calls these functions. */

#include "base/addr.h"
#include "io/net/arp_queue.h"

/* This is a host that uses a VIP. */
struct vip_client
{
    struct addr addr;
    uint8_t mac[6]; /* zero if it is not known */
};

/* No callback may call the announcer. The last two may be nullptr. */
struct announcer_ops
{
    /* Returns whether the node may claim the VIP. It is called directly before a frame is sent. */
    bool (*may_claim)(void *ud, uint16_t key);
    /* Sends one probe for other hosts that have the VIP. */
    void (*send_probe)(void *ud, uint16_t key);
    /* Finds the VIP's next client from `*cursor` on, which is 0 at first. Returns false at the end. */
    bool (*find_next_client)(void *ud, uint16_t key, uint32_t *cursor, struct vip_client *ret);
};

/* These are the settings `announce.count`, `announce.interval` and `announce.refresh`. */
struct announce_burst
{
    uint16_t count;
    uint32_t interval_ms;
    uint32_t refresh_ms; /* 0 means never */
};

struct announcer_stats
{
    uint32_t n_vips;
    uint64_t n_sent;
    uint64_t n_failed; /* The interface was missing, or the kernel did not take the frame. */
};

struct announcer;

/* Returns nullptr if memory runs out. */
struct announcer *announcer_new(struct arp_queue *queue, const struct announcer_ops *ops, void *ud);

/* Takes nullptr. The queue must still exist. */
void announcer_free(struct announcer *announcer);

/* Begins a burst for `addr` on `dev`, in place of what the key has announced before. The first announcement
 * is sent within this call if the port has room. An announcement that is refused or fails is repeated.
 * Returns 0, -EINVAL or -ENOMEM. */
[[nodiscard]] int announcer_start(struct announcer *announcer, uint16_t key, const char *dev,
                                  const struct addr *addr, const struct announce_burst *burst);

/* Begins a new burst for every VIP on `dev`, in the next iterations of the loop. */
void announcer_restart_link(struct announcer *announcer, const char *dev);

/* Defends the VIP with one urgent frame (RFC 5227, 2.4), if it is announced. */
void announcer_defend(struct announcer *announcer, uint16_t key);

/* Ends all frames for the VIP, if it is announced. */
void announcer_stop(struct announcer *announcer, uint16_t key);

/* Returns whether the VIP is announced on another interface than `dev`. */
bool announcer_is_elsewhere(const struct announcer *announcer, uint16_t key, const char *dev);

struct announcer_stats announcer_get_stats(const struct announcer *announcer);

#endif
