#ifndef VIPD_DAEMON_CONNECTIONS_SOCKET_TABLE_PRIVATE_H
#define VIPD_DAEMON_CONNECTIONS_SOCKET_TABLE_PRIVATE_H

/* The state that socket_table.c and socket_entries.c share. Other modules use socket_table.h. */

#include "daemon/connections/socket_scan.h"
#include "daemon/connections/socket_table.h"
#include "daemon/timer.h"

struct socket_table
{
    const struct context *context;
    const struct socket_table_ops *ops;
    void *ud;
    struct timer timer;
    uint64_t table_changed; /* the cluster table's `changed` when the VIPs were last collected */
    uint64_t candidates;    /* the other nodes that are no witnesses */
    uint64_t standby_nodes;
    struct connection_list waiting_resets; /* The next scan takes them. */
    uint64_t departure_ms;                 /* when a scan for a departed VIP began last */
    uint64_t next_expiry_ms; /* when the entries of a VIP that has left are due to be removed, or 0 */
    int last_logged_error;
    bool has_logged_overflow;
    bool has_stateless_vips;
    bool has_tracking_changed; /* since the VIPs were last collected */
    bool is_scan_urgent;
    void (*on_scanned)(void *ud);
    void *listener_ud;
    uint8_t tracking[VIPS_MAX]; /* enum socket_tracking */
    uint64_t
        is_scan_outdated[VIPS_MAX / 64]; /* the VIPs whose tracking has changed since they were collected */
    uint64_t is_needed[VIPS_MAX / 64];   /* see socket_table_is_vip_needed() */
    uint64_t awaits_forwards[VIPS_MAX / 64]; /* see socket_table_add_port_forwards() */
    uint32_t n_kept[VIPS_MAX];
    uint32_t end;
    struct scan_job scan;
    uint64_t retain_until_ms;   /* see socket_table_retain_closed() */
    uint64_t left_ms[VIPS_MAX]; /* when a scan first found that the VIP is not this node's any more, or 0 */
    struct local_socket entries[CONNECTIONS_MAX];
};

static inline bool has_departed(enum socket_tracking tracking)
{
    return tracking != TRACKING_ORDINARY && tracking != TRACKING_HELD;
}

/* Returns the other nodes that may hold the VIP. */
static inline uint64_t get_standby_nodes(const struct socket_table *table, const struct vip *vip)
{
    return vip->settings.nodes == 0 ? table->candidates : table->candidates & vip->settings.nodes;
}

/* Gives each reset connection of a scan an entry. It must be called before socket_table_apply_scan(). */
void socket_table_apply_resets(struct socket_table *table);

/* Applies the results of a scan that has listed the connections, or logs its error. */
void socket_table_apply_scan(struct socket_table *table);

#endif
