#ifndef VIPD_IO_NET_CONFLICT_PROBES_H
#define VIPD_IO_NET_CONFLICT_PROBES_H

/* Asks a link whether another host has an address, with ARP probes (RFC 5227, 2.1.1) or the solicitations of
 * duplicate address detection (RFC 4862, 5.4). io/net/watch.h receives the replies. A `key` is the VIP's
 * slot. Only the event loop calls these functions. */

#include "base/addr.h"
#include "io/net/arp_queue.h"
#include "table/limits.h"

/* This is one ARP request or neighbour solicitation. A sender of the family 0 stands for none. */
struct probe_frame
{
    const char *dev;
    const struct addr *target;
    const struct addr *sender;
    bool is_marked; /* Other nodes then know it for a probe of the VIP `key`. */
    uint16_t key;
    const uint8_t *payload; /* bytes for the other nodes, or nullptr */
    size_t payload_size;
};

struct probe_round
{
    uint64_t token; /* for the callback `finished` */
    char dev[DEV_SIZE];
    struct addr target;
    struct addr first_sender;
    struct addr later_sender;
    int n_frames;
    uint32_t interval_ms;
    bool can_wait; /* The first frame waits until the port has room for all. */
};

/* Only the last callback may call these functions. */
struct conflict_probes_ops
{
    /* Returns whether the round still matters. Otherwise it ends without a result. */
    bool (*is_wanted)(void *ud, uint16_t key);
    /* Returns whether the next frame is marked as that of a last resort (arp_nd_mark_probe()). */
    bool (*is_last_resort)(void *ud, uint16_t key);
    /* An interval has passed since the last frame. `has_failed` says that no frame could be sent. */
    void (*finished)(void *ud, uint16_t key, uint64_t token, bool has_failed);
};

struct conflict_probes;

/* Returns nullptr if memory runs out. */
struct conflict_probes *conflict_probes_new(struct arp_queue *queue, const struct conflict_probes_ops *ops,
                                            void *ud);

/* Takes nullptr. The queue must still exist. */
void conflict_probes_free(struct conflict_probes *probes);

/* Begins a round, in place of the key's previous one. Returns 0 or -ENOMEM. */
[[nodiscard]] int conflict_probes_start(struct conflict_probes *probes, uint16_t key,
                                        const struct probe_round *round);

/* Sends one frame now. Returns false if it is lost. An interface without neighbours loses none. */
bool conflict_probes_send(const struct conflict_probes *probes, const struct probe_frame *request);

#endif
