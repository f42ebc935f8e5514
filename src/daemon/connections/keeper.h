#ifndef VIPD_DAEMON_CONNECTIONS_KEEPER_H
#define VIPD_DAEMON_CONNECTIONS_KEEPER_H

/* Keeps the TCP connections of stateless VIPs that have left this node, and forwards those that other nodes
 * keep for the VIPs that this node holds (docs/design/kept-connections.md). */

#include "daemon/connections/resets.h"
#include "daemon/connections/socket_table.h"
#include "daemon/connections/tickles.h"
#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"

struct keeper;

struct keeper_deps
{
    const struct packet_fence *fence;
    struct resets *resets;
    struct socket_table *sockets;
    struct tickles *tickles;
};

struct keeper *keeper_new(const struct context *context, const struct keeper_deps *deps);
void keeper_free(struct keeper *keeper);

/* Waits for a running job, and removes the keeper's nftables table and bypass routes. */
void keeper_close(struct keeper *keeper);

/* Follows the table and the host's addresses. Call it when either may have changed. */
void keeper_poll(struct keeper *keeper);

/* Begins the grace of a VIP whose address this host is about to get. */
void keeper_prepare_vip(struct keeper *keeper, int slot);

/* Returns whether this module resets the connections that the VIP leaves behind, when that is due. */
bool keeper_is_in_charge(const struct keeper *keeper, int slot);

/* Returns whether this host's own connections to a VIP that has left it may still end here. */
bool keeper_diverts_vip(const struct keeper *keeper, int slot);

/* Returns whether the connections of a VIP that is about to leave this node will be kept. */
bool keeper_will_keep(struct keeper *keeper, int slot);

/* Returns the number of connections that this node keeps. */
struct kept_count keeper_get_count(const struct keeper *keeper);

#endif
