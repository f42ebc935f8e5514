#ifndef VIPD_DAEMON_VIP_RESETS_H
#define VIPD_DAEMON_VIP_RESETS_H

/* Resets the TCP connections of VIPs that move away, so that their clients reconnect at once. */

#include "daemon/connections/socket_table.h"
#include "daemon/context.h"
#include "io/net/connections.h"

struct resets;

/* The connections that are reset go into `sockets`, in case their resets do not reach the clients. */
struct resets *resets_new(const struct context *context, struct socket_table *sockets);
void resets_free(struct resets *resets);

/* Finds out whether this kernel can reset connections. */
void resets_open(struct resets *resets);

/* Waits for a running scan of the host's sockets, and drops its result. */
void resets_close(struct resets *resets);

/*
 * Executes ACT_RESET: queues a VIP whose connections the next scan of the host's sockets resets. The end of
 * that scan is posted as EV_RESET.
 */
void resets_queue(struct resets *resets, const struct action *action);

/* Answers ACT_RESET like resets_queue(), but leaves the VIP's connections alone. */
void resets_skip(struct resets *resets, const struct action *action);

/* Queues an address whose connections are no longer kept. */
void resets_queue_abandoned(struct resets *resets, const struct addr *addr);

/* Has the conntrack entry of a connection to such an address deleted, if it is a port forward. */
void resets_queue_port_forward(struct resets *resets, const struct connection *connection);

/* Returns whether nothing is queued or being reset. */
bool resets_are_done(const struct resets *resets);

/* Queues a VIP whose address has already left this host. No event is posted for it. */
void resets_queue_departed(struct resets *resets, int slot);

/*
 * Starts one scan of the host's sockets that resets the connections of all queued VIPs, unless one is
 * running.
 */
void resets_poll(struct resets *resets);

/* Returns the number of connections that this process has reset. */
uint64_t resets_count(const struct resets *resets);

/* Returns why connections cannot be reset on this host, or NULL if they can. */
const char *resets_why_unsupported(const struct resets *resets);

#endif
