#ifndef VIPD_DAEMON_SERVICES_TICKLES_H
#define VIPD_DAEMON_SERVICES_TICKLES_H

/*
 * Stores the lists of TCP connections that other nodes have on their VIPs. When this node takes such a VIP,
 * it sends each client a tickle ACK, a TCP segment that provokes a reply. The clients then notice that their
 * connections are gone (docs/design/tickles.md).
 */

#include "daemon/context.h"
#include "io/net/connections.h"
#include "wire/flows.h"

struct tickles;

/* The callbacks of the module that forwards kept connections. */
struct tickles_listener
{
    /* Returns whether a connection of the node must get no tickle ACK yet. tickles_schedule_acks() is called
     * when that may have changed. */
    bool (*defers_tickle)(void *ud, int node, int slot, bool is_kept);
    /* An entry has changed. `kept` is its connection if its node keeps that, and otherwise NULL. */
    void (*entry_changed)(void *ud, const struct connection *kept);
    /* The entries of the node have been forgotten. */
    void (*table_cleared)(void *ud, int node);
};

struct tickles *tickles_new(const struct context *context);
void tickles_free(struct tickles *tickles);

/* Sets the listener. Call it before any other function. */
void tickles_set_listener(struct tickles *tickles, const struct tickles_listener *listener, void *ud);

/* Returns one more than the highest index that the node's socket table may use. */
uint32_t tickles_get_end_index(const struct tickles *tickles, int node);

/* Returns the connection with that index if the node keeps it and it has got no tickle ACK, or else NULL. */
const struct connection *tickles_get_kept_connection(const struct tickles *tickles, int node, uint32_t index);

/* Stores updates of the socket table of the node in that slot. Returns 0 or -ENOMEM. */
[[nodiscard]] int tickles_store_connection_updates(struct tickles *tickles, int node,
                                                   const struct flow_copy *updates, size_t n);

/* Stores a connection that this node has reset, under its index in this node's socket table. Its client gets
 * tickle ACKs if the VIP returns. A `connection` of nullptr clears that index. */
void tickles_store_own_connection(struct tickles *tickles, uint32_t index,
                                  const struct connection *connection);

/* Forgets the socket table of the node in that slot. */
void tickles_forget_node(struct tickles *tickles, int node);

/* Schedules the tickle ACKs of a VIP that this node has just begun to hold and announce. */
void tickles_schedule_acks(struct tickles *tickles);

/* Returns how many connections other nodes have reported to this process. */
uint64_t tickles_count_learned(const struct tickles *tickles);

/* Returns the number of connections for which this process has sent at least one tickle ACK. */
uint64_t tickles_count_tickled(const struct tickles *tickles);

#endif
