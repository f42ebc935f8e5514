#ifndef VIPD_DAEMON_SERVICES_TICKLES_H
#define VIPD_DAEMON_SERVICES_TICKLES_H

/*
 * Stores the lists of TCP connections that other nodes have on their VIPs. When this node takes such a VIP,
 * it sends each client a tickle ACK, a TCP segment that provokes a reply. The clients then notice that their
 * connections are gone (docs/design/tickles.md).
 */

#include "daemon/context.h"
#include "wire/flows.h"

struct tickles;

struct tickles *tickles_new(const struct context *context);
void tickles_free(struct tickles *tickles);

/* Stores updates of the socket table of the node in that slot. Returns 0 or -ENOMEM. */
NODISCARD int tickles_store_connection_updates(struct tickles *tickles, int node,
                                               const struct flow_copy *updates, size_t n);

/* Forgets the socket table of the node in that slot. */
void tickles_forget_node(struct tickles *tickles, int node);

/* Schedules the tickle ACKs of a VIP that this node has just begun to hold and announce. */
void tickles_schedule_acks(struct tickles *tickles);

/* Returns how many connections other nodes have reported to this process. */
uint64_t tickles_count_learned(const struct tickles *tickles);

/* Returns the number of connections for which this process has sent at least one tickle ACK. */
uint64_t tickles_count_tickled(const struct tickles *tickles);

#endif
