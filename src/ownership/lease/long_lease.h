#ifndef VIPD_OWNERSHIP_LONG_LEASE_H
#define VIPD_OWNERSHIP_LONG_LEASE_H

/* Long leases (docs/design/leases.md, and rule L8 in docs/reference/safety.md).
 *
 * When so many voters are missing that one more failure would end the majority, no failover is possible, so a
 * short lease has no benefit. Each ack to a voter that owns VIPs then also carries a "long promise": the
 * sender supports that voter's lease for minutes. The owner thus keeps its VIPs for that long if another
 * voter fails. */

#include "ownership/core.h"

/* On a voter: promises to support a long lease of `node`, if long leases are granted and `node` is a voter
 * that owns VIPs. Returns the value for answer.long_lease_index, which is 0 if no promise was made. */
uint64_t long_lease_promise(struct core *core, int node, time_ns now);

/* On a voter: returns until when this voter has promised to support any lease of `node`, whether long or of
 * the usual length. */
time_ns long_lease_get_promise_end(const struct core *core, int node);

/* As an owner: records that `voter` has acked the heartbeat that was sent at `sent`. */
void long_lease_record_ack(struct core *core, int voter, const struct answer *answer, time_ns sent);

/* On a VIP's owner: returns until when the acks of `voter` support this node's long lease, or 0 if they do
 * not. */
time_ns long_lease_get_end(const struct core *core, int voter);

/* Updates this node's long lease, and its promises of long leases to other nodes, from the table and the
 * heartbeats. It must be called in every step of the state machine, before the lease is updated. */
void long_lease_update(struct core *core, time_ns now);

#endif
