#ifndef VIPD_OWNERSHIP_LEASE_LEASE_REQUEST_H
#define VIPD_OWNERSHIP_LEASE_LEASE_REQUEST_H

/* With `timing: auto`, each node requests the heartbeat timeout, and so the lease, that its own delays need
 * (docs/design/auto-timing.md). A wrong request affects only availability. */

#include "ownership/core_state.h"

/* Takes note of a delay of this node's event loop, of its heartbeats, or of a majority's replies. */
void lease_request_record_delay(struct core *core, struct delay delay);

void lease_request_table_changed(struct core *core);

/* Puts the request, and the delay that explains it, into an outgoing heartbeat. */
void lease_request_fill_heartbeat(const struct core *core, struct heartbeat *beat);

#endif
