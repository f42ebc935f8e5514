#ifndef VIPD_OWNERSHIP_HOLDER_HOOK_REPEAT_H
#define VIPD_OWNERSHIP_HOLDER_HOOK_REPEAT_H

/* After a stateless VIP has had two holders, the one that stays runs its take hooks again, so that they have
 * the last word in whatever they configure (docs/design/hooks.md). */

#include "ownership/core.h"

/* Records that another node has just given up the VIP in the slot `vip`. */
void hook_repeat_record_vip(struct core *core, unsigned vip, time_ns now);

/* Requests the hooks that are due. */
void hook_repeat_step(struct core *core, time_ns now, struct actions *actions);

#endif
