#ifndef VIPD_OWNERSHIP_LEASE_EPOCH_H
#define VIPD_OWNERSHIP_LEASE_EPOCH_H

/* Keeps the leases of two epochs apart (table/epoch.h, and rules T1 to T3 in docs/reference/safety.md). */

#include "ownership/core.h"

/* Returns whether Raft has entered an epoch that this node's table has not reached yet. */
bool epoch_is_table_behind(const struct core *core);

/* Returns whether a member has recently reported a higher epoch than that of this node's table. */
bool epoch_is_outdated(const struct core *core);

/* Returns whether this node may neither have a lease nor support one, because the epoch is changing. */
bool epoch_suspends_leases(const struct core *core);

/* Records the epoch that a member has reported. A higher one suspends this node's lease for a while. */
void epoch_record_reported(struct core *core, uint32_t epoch, time_ns now);

/* Records the epoch of a heartbeat or an answer. Returns whether the rest of the datagram may be used. */
bool epoch_accept_datagram(struct core *core, uint32_t epoch, time_ns now);

/* Discards the acks and reports of the previous epoch if the table has entered a new one. */
void epoch_table_changed(struct core *core);

/* Records that this process has begun `epoch` while all other members were off. */
void epoch_record_begun_alone(struct core *core, uint32_t epoch);

#endif
