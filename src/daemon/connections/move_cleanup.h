#ifndef VIPD_DAEMON_CONNECTIONS_MOVE_CLEANUP_H
#define VIPD_DAEMON_CONNECTIONS_MOVE_CLEANUP_H

/* Removes the sockets and conntrack entries that a move has made stale on this host. No move waits for it. */

#include "daemon/connections/keeper.h"
#include "daemon/connections/resets.h"
#include "daemon/context.h"

struct move_cleanup;

struct move_cleanup *move_cleanup_new(const struct context *context, struct resets *resets,
                                      struct socket_table *sockets, const struct keeper *keeper);
void move_cleanup_free(struct move_cleanup *cleanup);

/* Waits for a running scan of the conntrack table. */
void move_cleanup_close(struct move_cleanup *cleanup);

/* Records that this node has begun to hold the VIP in `slot`. */
void move_cleanup_record_arrival(struct move_cleanup *cleanup, int slot);

/* Finds the VIPs that have gone to other nodes, and starts the cleanup for them and for the arrivals. */
void move_cleanup_poll(struct move_cleanup *cleanup);

/* Returns whether the port forwards of a VIP will be listed once this module has seen it leave. */
bool move_cleanup_will_list_forwards(const struct move_cleanup *cleanup);

#endif
