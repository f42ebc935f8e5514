#ifndef VIPD_DAEMON_SERVICES_SOCKET_SYNC_H
#define VIPD_DAEMON_SERVICES_SOCKET_SYNC_H

/*
 * Sends this node's socket table (services/socket_table.h) to the nodes that may hold its VIPs next, and
 * passes the tables of other nodes to services/tickles.h. See docs/design/tickles.md.
 */

#include "daemon/cluster/datagrams.h"
#include "daemon/cluster/members.h"
#include "daemon/connections/socket_table.h"
#include "daemon/connections/tickles.h"
#include "daemon/context.h"

struct socket_sync;

struct socket_sync *socket_sync_new(const struct context *context, const struct members *members,
                                    struct datagrams *datagrams, struct tickles *tickles);
void socket_sync_free(struct socket_sync *sync);

/* Returns this node's socket table. */
struct socket_table *socket_sync_get_table(const struct socket_sync *sync);

/* Waits for a running scan of the host's sockets, and drops its result. */
void socket_sync_close(struct socket_sync *sync);

/* Starts the scans if this node has got a VIP. Call it in each iteration of the loop. */
void socket_sync_poll(struct socket_sync *sync);

/* Returns whether this node has yet to list or send connections that another node waits for. */
bool socket_sync_owes_entries(const struct socket_sync *sync);

/* Sends the whole table again to a node that has connected, because it may have restarted. */
void socket_sync_on_peer_connected(struct socket_sync *sync, uint64_t id);

/* Handles a datagram about FLOWS_OF_SOCKETS from the node in that slot. */
void socket_sync_receive(struct socket_sync *sync, int node, const void *bytes, size_t len);

#endif
