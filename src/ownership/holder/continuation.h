#ifndef VIPD_OWNERSHIP_HOLDER_CONTINUATION_H
#define VIPD_OWNERSHIP_HOLDER_CONTINUATION_H

/* An owner goes on holding a stateless VIP at the end of its lease, if no other node would take the VIP while
 * the owner's kernel answers (docs/design/stateless.md#an-owner-that-is-not-heard). */

#include "ownership/core_state.h"

/* Records whether this node's successors were ready when a majority last renewed its lease. */
void continuation_step(struct core *core);

/* Returns whether this node's lease is about to end, and its successors would probe it first. */
bool continuation_is_due(const struct core *core, time_ns now);

/* Returns whether this node holds the VIP in `slot` by the link's decision from now on, without a probe. */
bool continuation_keeps_vip(const struct core *core, unsigned slot, time_ns now);

/* Returns whether the table lets the VIP in `slot` stay with an owner that is not heard. */
bool continuation_suits_vip(const struct core *core, unsigned slot);

#endif
