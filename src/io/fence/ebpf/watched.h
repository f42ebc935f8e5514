#ifndef VIPD_IO_FENCE_EBPF_WATCHED_H
#define VIPD_IO_FENCE_EBPF_WATCHED_H

/* Has the packet fence watch VIPs for refused clients, and receives its alerts (docs/design/early-moves.md).
 * Only the event loop may call these functions, except for fence_read_ports() and fence_set_learnt_port(). */

#include <uv.h>

#include "io/fence/ebpf/fence.h"
#include "io/fence/ebpf/watched_map.h"

struct fence_alerts;

typedef void fence_alert_fn(void *ud, const struct addr *vip);

/* What the fence has seen at a port of a VIP. */
struct fence_port
{
    struct endpoint at;
    bool is_udp;
    struct fence_port_counts counts;
};

/* Whether the watched VIPs have had any IP packets. */
struct fence_traffic
{
    bool has_received;
    bool has_sent;
};

/* Begins to count the answers and refusals of a VIP that is not watched yet. With `has_alerts`, a port that
 * has answered under the same `tenure` also causes alerts. Returns 0 or -errno. */
[[nodiscard]] int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure,
                                  bool has_alerts);

/* Adds a port to those whose counts no other traffic can displace, or removes it. */
void fence_set_learnt_port(const struct fence *fence, const struct endpoint *at, bool is_udp, bool is_learnt);

/* Returns whether a port has had clients since the last call. */
bool fence_take_port_news(struct fence *fence);

/* Returns the traffic since the last call, if that had `is_awaited`. Otherwise both members are true. */
struct fence_traffic fence_take_traffic(struct fence *fence, bool is_awaited);

/* Reads the ports of all VIPs that have been watched, of which `n_learnt` are learnt. Returns their number,
 * or -errno. The caller frees *ret. */
[[nodiscard]] int fence_read_ports(const struct fence *fence, size_t n_learnt, struct fence_port **ret);

/* Stops watching the VIP, if it is watched. */
void fence_unwatch_vip(struct fence *fence, const struct addr *vip);

/* Lets the VIP's resets pass again after an alert. */
void fence_release_resets(struct fence *fence, const struct addr *vip);

/* Calls on_alert() whenever a watched VIP refuses a client on a port that has served one. Returns 0 or
 * -errno. */
[[nodiscard]] int fence_alerts_open(struct fence_alerts **ret, const struct fence *fence, uv_loop_t *loop,
                                    fence_alert_fn *on_alert, void *ud);

/* Ends the calls, and frees `alerts`, which may be NULL. */
void fence_alerts_close(struct fence_alerts *alerts);

#endif
