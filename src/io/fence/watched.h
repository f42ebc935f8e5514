#ifndef VIPD_IO_FENCE_WATCHED_H
#define VIPD_IO_FENCE_WATCHED_H

/* Has the packet fence watch VIPs for refused clients, and receives its alerts (docs/design/early-moves.md).
 * Only the event loop may call these functions. */

#include <uv.h>

#include "io/fence/fence.h"

struct fence_alerts;

typedef void fence_alert_fn(void *ud, const struct addr *vip);

/* Begins to watch a VIP that is not watched yet. The fence remembers the ports that have served clients for
 * as long as `tenure` is the same. Returns 0 or -errno. */
NODISCARD int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure);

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
