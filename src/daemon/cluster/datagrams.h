#ifndef VIPD_DAEMON_CLUSTER_DATAGRAMS_H
#define VIPD_DAEMON_CLUSTER_DATAGRAMS_H

/* Sends and receives the sealed UDP datagrams between members: heartbeats, their acks, and flows of services.
 */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "io/peers/datagram.h"

struct datagrams;

struct datagrams_ops
{
    /* The member in that slot of the table has sent a datagram about flows of services. */
    void (*flows_received)(void *ud, int node, const void *bytes, size_t len);
};

struct datagrams *datagrams_new(const struct context *context, struct members *members,
                                const struct raft_node *raft, const struct datagrams_ops *ops, void *ud);
void datagrams_free(struct datagrams *datagrams);

/* Binds the UDP socket to the node's listening address. Returns 0 or a negative errno. */
NODISCARD int datagrams_open(struct datagrams *datagrams);

/* Closes the socket. */
void datagrams_close(struct datagrams *datagrams);

/* Makes the kernel drop datagrams that belong to none of the current sessions. */
void datagrams_update_filter(struct datagrams *datagrams);

/* Executes ACT_HEARTBEAT. */
void datagrams_send_heartbeat(struct datagrams *datagrams, uint64_t to, const struct heartbeat *heartbeat);

/* Executes ACT_ANSWER: sends the ack of a heartbeat. */
void datagrams_send_answer(struct datagrams *datagrams, uint64_t to, const struct answer *answer);

/* Sends a datagram about flows to the member in that slot, unless its version is too old to read it. */
void datagrams_send_flows(struct datagrams *datagrams, int node, const uint8_t *bytes, size_t len);

/* Returns the socket's counters. */
const struct datagram_counters *datagrams_counters(const struct datagrams *datagrams);

#endif
