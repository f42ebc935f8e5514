#ifndef VIPD_OWNERSHIP_LONG_LEASE_H
#define VIPD_OWNERSHIP_LONG_LEASE_H

/* Keeps the promises of long leases that this voter may have made while it ran vipd 0.9 or earlier (rule L8
 * in docs/dev/safety-rules.md). A node that still runs such a version may rely on them for minutes. This
 * version neither makes such promises nor uses them. */

#include "ownership/core.h"

/* Returns until when this voter has promised to support any lease of `node`, whether long or of the usual
 * length. */
time_ns long_lease_get_promise_end(const struct core *core, int node);

/* Updates the long promises from the table and the heartbeats. It must be called in every step of the state
 * machine, before promises are reported. */
void long_lease_update(struct core *core, time_ns now);

#endif
