#ifndef VIPD_DAEMON_CLUSTER_FORWARD_H
#define VIPD_DAEMON_CLUSTER_FORWARD_H

/* Sends clients' requests and their replies to other nodes, on the channels of the TCP connections. */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "wire/control.h"

#define FORWARD_REQUEST_HEADER_SIZE 12 /* a 64-bit call number and a 32-bit uid, big endian */
#define FORWARD_REPLY_HEADER_SIZE 8    /* the call number */

/* Returns the id of the leader if that is another node and connected. Otherwise returns 0. */
uint64_t forward_find_leader(const struct context *context, const struct members *members);

/* Sends an encoded request. Its reply will carry `number`. Returns whether the request went out. */
bool forward_send_encoded(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                          const void *bytes, size_t len);

/* Encodes a request, and sends it with forward_send_encoded(). */
bool forward_send_request(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                          const struct control_request *request);

/* Sends the framed reply to the request with that number. Returns whether the reply went out. */
bool forward_send_reply(const struct members *members, uint64_t to, uint64_t number, const void *frame,
                        size_t len);

/* Sends the leader a request that gets no reply. `arena` holds `args`. Returns whether the request went out.
 */
bool forward_notify_leader(const struct context *context, const struct members *members, const char *op,
                           const struct value *args, const struct value_arena *arena);

#endif
