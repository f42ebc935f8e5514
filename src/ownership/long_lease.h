#ifndef VIPD_OWNERSHIP_LONG_LEASE_H
#define VIPD_OWNERSHIP_LONG_LEASE_H

/* Long leases (docs/design/leases.md, and rule L8 in docs/safety.md).
 *
 * While no further voter may fail, the failure of a VIP's owner ends the majority, so a short lease brings no
 * faster failover. The voters then make a second, long promise with each ack to a voter that owns VIPs. That
 * voter keeps its VIPs for minutes when another one fails. */

#include "ownership/core.h"

/* As a voter: makes the long promise to `node`, if one is due. Returns the value for answer.long_lease_index.
 */
uint64_t long_lease_promise(struct core *core, int node, time_ns now);

/* As a voter: returns when all of this voter's promises to `node` end, the long one included. */
time_ns long_lease_get_promise_end(const struct core *core, int node);

/* As an owner: records that `voter` has acked the heartbeat that was sent at `sent`. */
void long_lease_record_ack(struct core *core, int voter, const struct answer *answer, time_ns sent);

/* As an owner: returns until when the long promise of `voter` supports this node's lease, or 0. */
time_ns long_lease_get_end(const struct core *core, int voter);

/* Follows the table and the heartbeats. It must run in every step before the lease is updated. */
void long_lease_update(struct core *core, time_ns now);

/* As the leader: proposes the next phase when that is due. Returns whether it proposed a command. */
bool long_lease_propose_next_phase(struct core *core, time_ns now, struct actions *actions);

#endif
