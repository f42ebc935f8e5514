#ifndef VIPD_OWNERSHIP_HOLDER_TRIAL_H
#define VIPD_OWNERSHIP_HOLDER_TRIAL_H

/* A planned move is on trial until the VIP's units run on the new owner, and its ports have a verdict there
 * (docs/design/serving.md). The owner's daemon judges the ports, and the leader the units. */

#include "ownership/core.h"

/* Returns whether the VIP in `slot` may still return to the origin of its move, because of its ports. */
bool trial_awaits_clients(const struct core *core, int slot);

/* Returns the node that the VIP in `slot` has left by a move which is on trial, or SLOT_NONE. */
int trial_get_origin(const struct core *core, int slot);

#endif
