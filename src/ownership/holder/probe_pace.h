#ifndef VIPD_OWNERSHIP_HOLDER_PROBE_PACE_H
#define VIPD_OWNERSHIP_HOLDER_PROBE_PACE_H

/* The probes that precede taking a VIP may wait in the ARP queue (docs/design/addresses.md, "The queue").
 * The owner and the leader must agree on that, or the leader would fence an owner that waits. */

#include "ownership/core_state.h"

/* A waiting owner gets a turn within 1.5 s, and needs a second one if its probe has timed out meanwhile. */
#define PROBE_PACE_WAIT_NS (3500 * MS)

bool probe_pace_applies(const struct core *core);

#endif
