#ifndef VIPD_DAEMON_CLUSTER_FORWARD_H
#define VIPD_DAEMON_CLUSTER_FORWARD_H

/*
 * Forwards clients' requests to other nodes, and sends the replies back, over the TCP connections between
 * members.
 */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "wire/control.h"

#define FORWARD_REQUEST_HEADER_SIZE 12 /* a 64-bit call number and a 32-bit uid, big endian */
#define FORWARD_REPLY_HEADER_SIZE 8    /* the call number */

/*
 * Returns the leader's node id if the leader is another node and this node is connected to it. Otherwise
 * returns 0.
 */
uint64_t forward_get_connected_leader(const struct context *context, const struct members *members);

/*
 * Sends an already encoded request to the node `to`. The reply will carry the same call `number`. Returns
 * whether the request was sent.
 */
bool forward_send_encoded_request(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                                  const void *bytes, size_t len);

/* Encodes a request, and sends it with forward_send_encoded_request(). */
bool forward_send_request(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                          const struct control_request *request);

/*
 * Sends an already framed reply to the forwarded request with the call number `number`. Returns whether the
 * reply was sent.
 */
bool forward_send_reply(const struct members *members, uint64_t to, uint64_t number, const void *frame,
                        size_t len);

/* Sends the leader a request that gets no reply. `arena` holds `args`. Returns whether the request went out.
 */
bool forward_notify_leader(const struct context *context, const struct members *members, const char *op,
                           const struct value *args, const struct value_arena *arena);

/* Does the same with the node `to`. */
bool forward_notify_node(const struct members *members, uint64_t to, const char *op, const struct value *args,
                         const struct value_arena *arena);

#endif
