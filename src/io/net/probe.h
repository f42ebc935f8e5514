#ifndef VIPD_IO_PROBE_H
#define VIPD_IO_PROBE_H

/* Asks a link whether another host has an address: ARP probes (RFC 5227 2.1.1), or the solicitations of duplicate address
 * detection (RFC 4862 5.4). Port filters drop these, so it also asks from an address of this host.
 * It only asks; the answers are seen by io/net/watch. */

#include <uv.h>

#include "base/addr.h"
#include "io/net/arp_budget.h"
#include "table/limits.h"

struct probe;

/* The senders of a probe's frames. The family 0 stands for no address. */
struct probe_sources
{
    struct addr first;
    struct addr others;
};

struct probe_ops
{
    /* Asked before each question: whether the answer still matters. A no ends the probe without a word. Must not call
     * probe_ functions. */
    bool (*wanted)(void *ud, uint16_t key);
    /* Returns whether the next question is marked as that of a last resort (arp_nd_mark_probe()). It must not call probe_ functions. */
    bool (*is_last_resort)(void *ud, uint16_t key);
    /* The last interval is over. failed: not one frame went out. May call probe_ functions. */
    void (*over)(void *ud, uint16_t key, uint64_t token, bool failed);
};

/* Every frame is charged to `budget`. */
NODISCARD int probe_init(struct probe **ret, uv_loop_t *loop, struct arp_budget *budget, const struct probe_ops *ops, void *ud);

/* Asks nothing more; takes NULL. */
void probe_close(struct probe *probe);

/* Sends `count` (1..) questions for addr on dev, from these sources, the first in this or the coming loop turn, interval_ms (1..) apart, and calls
 * ops.over an interval after the last one. key is 0..VIPS_MAX - 1; a probe of the same key is replaced. token comes back in
 * ops.over. With `can_wait`, the first question waits until the budget has room for all of them. */
void probe_start(struct probe *probe, uint16_t key, uint64_t token, const char *dev, const struct addr *addr, const struct probe_sources *from, int count,
                 uint32_t interval_ms, bool can_wait);

/* Asks once: whoever has the address is seen by io/net/watch, and nothing else follows. False: the frame is lost; an interface without neighbours
 * loses none. */
bool probe_once(const struct probe *probe, const char *dev, const struct addr *addr, const struct addr *from);

/* Sends one marked question for the VIP `key`, with bytes for the other nodes. */
void probe_with_payload(const struct probe *probe, uint16_t key, const char *dev, const struct addr *addr, const struct addr *from,
                        const uint8_t *payload, size_t size);

#endif
