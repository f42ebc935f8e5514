#ifndef VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H
#define VIPD_DAEMON_CONTROL_CALL_TAKEOVER_H

/* Handles the request `takeover`, by which a person says that a node is off. A node of a pair then becomes
 * the only voter. In a larger cluster, the leader stops waiting for that node's long lease. Either first
 * tests in every way that it can whether the node answers. */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/control/call.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/presence.h"

struct call_takeover;

struct call_takeover_deps
{
    struct raft_node *raft;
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
