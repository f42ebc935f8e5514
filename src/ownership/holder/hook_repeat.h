#ifndef VIPD_OWNERSHIP_HOLDER_HOOK_REPEAT_H
#define VIPD_OWNERSHIP_HOLDER_HOOK_REPEAT_H

/* After a stateless VIP has had two holders, the one that stays runs its take hooks again, so that they have
 * the last word in whatever they configure (docs/design/hooks.md). */

#include "ownership/core.h"

/* Records that another node is giving up the VIPs in one word of slots, or has just done so. */
void hook_repeat_record_vips(struct core *core, unsigned word, uint64_t vips, time_ns now);

/* Requests the hooks that are due. */
void hook_repeat_step(struct core *core, time_ns now, struct actions *actions);

#endif
