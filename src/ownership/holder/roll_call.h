#ifndef VIPD_OWNERSHIP_HOLDER_ROLL_CALL_H
#define VIPD_OWNERSHIP_HOLDER_ROLL_CALL_H

/* A node that starts as the only voter waits for the other members before it takes VIPs (rule N8 in
 * docs/reference/safety.md). It needs no ack for its lease, so nothing else would stop it if the cluster has
 * gone on without it, after an administrator's takeover or a recovery. A member that accepts the node sends
 * heartbeats. One that has excluded it refuses the connection, which stops the daemon. */

#include "ownership/core.h"

/* Records that the member `id` stopped an earlier process of this node by excluding it. The wait for that
 * member has no time limit. This function must be called before the first event. */
void roll_call_require_member(struct core *core, uint64_t id);

/* Records a heartbeat of the member in the slot `node`. `is_split_brain` says that both have taken over. */
void roll_call_record_heartbeat(struct core *core, int node, const struct heartbeat *heartbeat,
                                bool is_split_brain);

/* Begins the wait if it is needed. It is called once, when the node has applied the log on its disk. */
void roll_call_begin(struct core *core);

/* Ends the wait when all members have responded, or when its time is over. */
void roll_call_step(struct core *core, time_ns now, struct actions *actions);

#endif
