#ifndef VIPD_IO_FENCE_WATCHED_H
#define VIPD_IO_FENCE_WATCHED_H

/* Has the packet fence watch VIPs for refused clients, and receives its alerts (docs/design/early-moves.md).
 * Only the event loop may call these functions, except for fence_read_ports(). */

#include <uv.h>

#include "io/fence/fence.h"
#include "io/fence/watched_map.h"

struct fence_alerts;

typedef void fence_alert_fn(void *ud, const struct addr *vip);

/* What the fence has seen at a port of a VIP. A time is UINT64_MAX if there was no such event. */
struct fence_port
{
    struct endpoint at;
    uint8_t protocol;
    bool has_served;         /* A server of this host has answered several clients there. */
    bool is_refusing;        /* It has refused several since its last answer. */
    uint64_t answer_tenure;  /* as given to fence_watch_vip() before the last answer */
    uint64_t refusal_tenure; /* the same for the refusals */
    uint64_t answered_ago_ms;
    uint64_t refusing_for_ms;
    uint64_t refused_ago_ms;
};

/* Begins to count the answers and refusals of a VIP that is not watched yet. With `has_alerts`, a port that
 * has answered under the same `tenure` also causes alerts. Returns 0 or -errno. */
NODISCARD int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure, bool has_alerts);

/* Lets a port that the fence does not know count as one that has served. */
void fence_add_served_port(struct fence *fence, const struct endpoint *at, uint8_t protocol);

/* Returns a number that changes whenever a refusing port refuses a client. */
uint64_t fence_get_refusal_stamp(const struct fence *fence);

/* Reads the ports of all VIPs that have been watched. Returns their number, or -errno. */
NODISCARD int fence_read_ports(const struct fence *fence, struct fence_port ret[FENCE_PORTS_MAX]);

/* Stops watching the VIP, if it is watched. */
void fence_unwatch_vip(struct fence *fence, const struct addr *vip);

/* Lets the VIP's resets pass again after an alert. */
void fence_release_resets(struct fence *fence, const struct addr *vip);

/* Calls on_alert() whenever a watched VIP refuses a client on a port that has served one. Returns 0 or
 * -errno. */
NODISCARD int fence_alerts_open(struct fence_alerts **ret, const struct fence *fence, uv_loop_t *loop,
                                fence_alert_fn *on_alert, void *ud);

/* Ends the calls, and frees `alerts`, which may be NULL. */
void fence_alerts_close(struct fence_alerts *alerts);

#endif
