#ifndef VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H
#define VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H

/* Handles the request `takeover`: a person says that the other node of a pair is off. The node that receives
 * the request first tests that in every way that it can. */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/control/call.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/presence.h"

struct call_takeover;

struct call_takeover_deps
{
    const struct raft_node *raft;
    const struct members *members;
    struct presence *presence;
    struct arbiter *arbiter;
};

struct call_takeover *call_takeover_new(const struct context *context, const struct call_takeover_deps *deps);
void call_takeover_free(struct call_takeover *handler);

/* Answers the call, or has it dispatched again when there is more to do. */
void call_takeover_handle(struct call_takeover *handler, struct call *call);

/* Answers a call whose time is up. */
void call_takeover_time_out(struct call_takeover *handler, struct call *call);

#endif
