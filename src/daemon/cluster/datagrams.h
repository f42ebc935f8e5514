#ifndef VIPD_DAEMON_CLUSTER_DATAGRAMS_H
#define VIPD_DAEMON_CLUSTER_DATAGRAMS_H

/*
 * Sends and receives the encrypted UDP datagrams between members. They carry heartbeats, heartbeat acks,
 * and the flow state of load-balancing services.
 */

#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "io/peers/datagram.h"

struct datagrams;

struct datagrams_ops
{
    /* The member with the index `node` in the node table has sent a datagram with flow state of services. */
    void (*flows_received)(void *ud, int node, const void *bytes, size_t len);
};

struct datagrams *datagrams_new(const struct context *context, struct members *members,
                                const struct raft_node *raft, const struct datagrams_ops *ops, void *ud);
void datagrams_free(struct datagrams *datagrams);

/* Binds the UDP socket to the node's listening address. Returns 0 or a negative errno. */
[[nodiscard]] int datagrams_open(struct datagrams *datagrams);

/* Closes the socket. */
void datagrams_close(struct datagrams *datagrams);

/* Makes the kernel drop datagrams that belong to none of the current sessions. */
void datagrams_update_filter(struct datagrams *datagrams);

/* Sends a heartbeat, as the ownership state machine requests with the action ACT_HEARTBEAT. */
void datagrams_send_heartbeat(struct datagrams *datagrams, uint64_t to, const struct heartbeat *heartbeat);

/* Sends the ack of a heartbeat, as the ownership state machine requests with the action ACT_ANSWER. */
void datagrams_send_heartbeat_ack(struct datagrams *datagrams, uint64_t to, const struct answer *answer);

/*
 * Sends a datagram with flow state of services to one member, unless that member's version of vipd is too
 * old to read it.
 */
void datagrams_send_flows(struct datagrams *datagrams, int node, const uint8_t *bytes, size_t len);

/* Sends a datagram as it is. That suits only an echo request, which the member's kernel answers. */
void datagrams_send_unsealed(struct datagrams *datagrams, const struct node *node, const uint8_t *bytes,
                             size_t len);

/* Returns the socket's counters. */
const struct datagram_counters *datagrams_get_counters(const struct datagrams *datagrams);

#endif
