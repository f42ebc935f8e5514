#ifndef VIPD_DAEMON_CONTROL_LOST_QUORUM_H
#define VIPD_DAEMON_CONTROL_LOST_QUORUM_H

/* Handles the request "takeover" for a lost quorum that a pair's terms do not cover
 * (docs/design/takeover.md). The named members must stay silent, and all others must report the ends of their
 * logs. The member with the newest log then begins a new epoch. */

#include "daemon/cluster/fsm.h"
#include "daemon/control/call.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/presence.h"

struct lost_quorum;

struct lost_quorum_deps
{
    struct raft_node *raft;
    struct fsm *fsm;
    const struct members *members;
    struct presence *presence;
    struct arbiter *arbiter;
};

struct lost_quorum *lost_quorum_new(const struct context *context, const struct lost_quorum_deps *deps);
void lost_quorum_free(struct lost_quorum *handler);

/* Returns whether another request than `call` is being handled. */
bool lost_quorum_is_busy(const struct lost_quorum *handler, const struct call *call);

/* Processes the request as far as is possible now. Returns false if it is not a case for this module. */
bool lost_quorum_handle(struct lost_quorum *handler, struct call *call);

/* Ends the handling of a request that has timed out. Returns false if nothing was changed; the caller then
 * rejects the request. */
bool lost_quorum_time_out(struct lost_quorum *handler, struct call *call);

/* Records the "takeover.report" of another node, or replies with this node's report. */
void lost_quorum_receive_report(struct lost_quorum *handler, const struct call *call);

#endif
