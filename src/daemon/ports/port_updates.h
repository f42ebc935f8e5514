#ifndef VIPD_DAEMON_PORTS_PORT_UPDATES_H
#define VIPD_DAEMON_PORTS_PORT_UPDATES_H

/* Brings a node's verdicts on ports into the table. A lost update needs no care, because the node sends it
 * again as long as the table lacks it. */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"

/* Proposes up to PORT_UPDATES_MAX updates of this node, or sends them to the leader. */
void port_updates_send(const struct context *context, const struct members *members, struct raft_node *raft,
                       const struct port_update *updates, unsigned n);

/* Proposes the arguments of a "ports.report" from the node with the id `from`, if this node leads. */
void port_updates_receive(const struct context *context, struct raft_node *raft, uint64_t from,
                          const struct value *args);

#endif
