#ifndef VIPD_DAEMON_SERVICES_TICKLES_H
#define VIPD_DAEMON_SERVICES_TICKLES_H

/*
 * Keeps the TCP connections that other nodes have on their VIPs. When this node takes such a VIP, it sends
 * the clients tickle ACKs, so that they notice that their connections are gone (docs/design/tickles.md).
 */

#include "daemon/context.h"
#include "wire/flows.h"

struct tickles;

struct tickles *tickles_new(const struct context *context);
void tickles_free(struct tickles *tickles);

/* Stores updates of the socket table of the node in that slot. Returns 0 or -ENOMEM. */
NODISCARD int tickles_store(struct tickles *tickles, int node, const struct flow_copy *updates, size_t n);

/* Forgets the socket table of the node in that slot. */
void tickles_forget_node(struct tickles *tickles, int node);

/* Schedules the tickle ACKs of a VIP whose address this host has just got. */
void tickles_address_added(struct tickles *tickles);

/* Returns how many connections other nodes have reported to this process. */
uint64_t tickles_count_learned(const struct tickles *tickles);

/* Returns how many connections this process has sent at least one tickle ACK. */
uint64_t tickles_count_tickled(const struct tickles *tickles);

#endif
