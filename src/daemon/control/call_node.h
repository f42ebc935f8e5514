#ifndef VIPD_DAEMON_CONTROL_CALL_NODE_H
#define VIPD_DAEMON_CONTROL_CALL_NODE_H

/*
 * Handles the client requests that are for one particular node and not for the leader: operations on the
 * cluster's keys, the announcement of a VIP, and subscriptions to the cluster's events.
 */

#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/control/call.h"
#include "daemon/control/call_answer.h"
#include "daemon/view/view.h"
#include "daemon/vip/addresses.h"

struct call_node;

struct call_node_deps
{
    const struct members *members;
    struct keys *keys;
    struct addresses *addresses;
    struct view_source *view;
    struct call_answerer *answerer;
};

struct call_node *call_node_new(const struct context *context, const struct call_node_deps *deps);
void call_node_free(struct call_node *handler);

/* Executes a request about the cluster's keys on this node, or forwards it to the node that it names. */
void call_node_handle_key(struct call_node *handler, struct call *call);

/* Announces a VIP again if this node holds it, or forwards the call to its owner. */
void call_node_handle_announce(struct call_node *handler, struct call *call);

/* Answers a client that follows the events, as soon as there are new ones or its wait is over. */
void call_node_handle_events(struct call_node *handler, struct call *call);

/* Tells the client that the node to which its call was forwarded has not answered in time. */
void call_node_time_out(struct call_node *handler, struct call *call);

#endif
