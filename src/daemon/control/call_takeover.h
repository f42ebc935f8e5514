#ifndef VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H
#define VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H

/* Handles the request "takeover", with which the user declares that some nodes are powered off
 * (docs/design/takeover.md). These nodes must stay silent, and all other members must report the ends of
 * their logs. The member with the newest log then begins a new epoch. In a pair, the arbiter may refuse that.
 */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/control/call.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/presence.h"

struct call_takeover;

struct call_takeover_deps
{
    struct raft_node *raft;
    struct fsm *fsm;
    const struct members *members;
    struct presence *presence;
    struct arbiter *arbiter;
};

struct call_takeover *call_takeover_new(const struct context *context, const struct call_takeover_deps *deps);
void call_takeover_free(struct call_takeover *handler);

/* Processes a "takeover" request as far as is possible now. If the request cannot be answered yet, it is
 * scheduled to be dispatched again. */
void call_takeover_handle(struct call_takeover *handler, struct call *call);

/* Handles the request "takeover.report" of another node. */
void call_takeover_receive_report(struct call_takeover *handler, const struct call *call);

/* Rejects a "takeover" request that has timed out. */
void call_takeover_time_out(struct call_takeover *handler, struct call *call);

#endif
