#ifndef VIPD_DAEMON_SERVICES_SOCKET_TABLE_H
#define VIPD_DAEMON_SERVICES_SOCKET_TABLE_H

/*
 * The table of the TCP connections that this host's own processes have on this node's VIPs. A worker scans
 * the kernel's sockets for it. A connection keeps its index, which is below CONNECTIONS_MAX, until it ends.
 */

#include "daemon/context.h"
#include "io/net/connections.h"

struct socket_table;

/* How the connections of a VIP are listed (docs/design/kept-connections.md). */
enum socket_tracking
{
    TRACKING_ORDINARY, /* The established connections are listed while the node owns the VIP. */
    TRACKING_HELD,     /* All connections are listed, and marked as kept. */
    TRACKING_DEPARTED, /* The next scan adds port forwards, and then changes this to TRACKING_LISTED. */
    TRACKING_LISTED,   /* From here on, connections are removed when they end, and none are added. */
    TRACKING_ROUTED,   /* The VIP has its local route. The next scan changes this to TRACKING_KEPT. */
    TRACKING_KEPT,     /* Each scan resets the connections that cannot work, and one has done so. */
};

struct socket_table_ops
{
    /* The entry with this index has been filled or emptied. */
    void (*entry_changed)(void *ud, uint32_t index);
    /* This node must send the client of that entry tickle ACKs if it holds the VIP again. A `connection` of
     * nullptr withdraws that duty. */
    void (*tickle_owed)(void *ud, uint32_t index, const struct connection *connection);
    /* A scan of the kernel's sockets has finished. Scans run about once a second while the node has VIPs or
     * the socket table has entries. */
    void (*round_done)(void *ud);
};

struct socket_table *socket_table_new(const struct context *context, const struct socket_table_ops *ops,
                                      void *ud);
void socket_table_free(struct socket_table *table);

/* Waits for a running scan, and drops its result. */
void socket_table_close(struct socket_table *table);

/* Schedules a scan of the kernel's sockets if the cluster's table has changed, because this node may have got
 * a VIP. */
void socket_table_poll(struct socket_table *table);

/* Returns the connection with that index, or NULL. It is valid until the loop's next iteration. */
const struct connection *socket_table_get_connection(const struct socket_table *table, uint32_t index);

/* Returns whether that index has a connection that this node serves even without its VIP. */
bool socket_table_is_kept(const struct socket_table *table, uint32_t index);

/* Returns whether the VIP's holder must forward that connection to this node. It must not for the socket
 * behind a port forward, because the forward's own entry has the port that the client uses. */
bool socket_table_needs_forwarding(const struct socket_table *table, uint32_t index);

/* Returns the number of such connections to the VIP in that slot. */
uint32_t socket_table_count_kept(const struct socket_table *table, int slot);

/* Returns whether kept_needs_is_vip_needed() has been true since the VIP in that slot has departed. */
bool socket_table_is_vip_needed(const struct socket_table *table, int slot);

/* Adds the port forwards of a stateless VIP that has just left this host, even if none of its connections is
 * kept. They have no socket to reset, so their clients depend on the holder's tickle ACKs. */
void socket_table_add_port_forwards(struct socket_table *table, int slot);

/* Adds the connections whose sockets this host has just destroyed, and empties the list. If their resets did
 * not reach the clients, the tickle ACKs of the VIP's next holder do. */
void socket_table_add_resets(struct socket_table *table, struct connection_list *connections);

/* Keeps the entries of closed connections until that time, because this host may have no route for their
 * resets. Their clients then get tickle ACKs if the VIP moves. */
void socket_table_retain_closed(struct socket_table *table, uint64_t until_ms);

/* Returns whether a scan that another node waits for is due or running. */
bool socket_table_owes_scan(const struct socket_table *table);

/* These functions set and return how the connections of the VIP in that slot are listed. */
void socket_table_set_tracking(struct socket_table *table, int slot, enum socket_tracking tracking);
enum socket_tracking socket_table_get_tracking(const struct socket_table *table, int slot);

/* Sets a function that is called after each scan. Call it before the first scan. */
void socket_table_set_listener(struct socket_table *table, void (*on_scanned)(void *ud), void *ud);

/* Returns whether the cluster had VIPs whose connections can be kept when the last scan began. */
bool socket_table_has_stateless_vips(const struct socket_table *table);

/* Returns one more than the highest index in use, or 0 if the table is empty. */
uint32_t socket_table_get_end_index(const struct socket_table *table);

/* Returns the bit mask of the other nodes that may hold a VIP of this node, or one that has entries. */
uint64_t socket_table_get_standby_nodes(const struct socket_table *table);

#endif
