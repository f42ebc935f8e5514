#ifndef VIPD_DAEMON_VIP_BGP_RETENTION_H
#define VIPD_DAEMON_VIP_BGP_RETENTION_H

/* Decides whether a node keeps its routed VIPs after it has lost its last BGP session of their address
 * family.
 *
 * A move ends the VIP's connections, so it must gain something: another node must have a session that is
 * likely to last. When a router fails, its nodes notice that one after another, and when it returns, they
 * reconnect one after another. Neither is a reason to move. The functions are pure. */

#include "table/table.h"

/* The state from which a node decides whether to keep the routed VIPs of one address family without a BGP
 * session. The caller initialises the struct with zeros. */
struct bgp_retention
{
    char dev[DEV_SIZE]; /* the interface of the last session; "" if there is nothing to retain */
    uint64_t lost_ms;   /* when the last session was found to be down; 0 while it is up */
    uint64_t peer_up_since_ms[NODES_MAX]; /* since when each node has had a session; 0 if it has none */
};

struct bgp_retention_input
{
    const struct table *table;
    int self;                         /* this node's slot */
    uint8_t family;                   /* LINK_IPV4 or LINK_IPV6 */
    const struct neighbor *neighbors; /* this node's sessions as they are now */
    unsigned n_neighbors;
    bool bird_runs;
    bool is_bird_restarting;  /* systemd has begun a restart of BIRD a moment ago. */
    uint64_t reconfigured_ms; /* when BIRD last got a new file, or 0 */
    uint32_t hold_ms;
    uint64_t now_ms;
};

/* Updates the state after a poll of the sessions. */
void bgp_retention_update(struct bgp_retention *retention, const struct bgp_retention_input *input);

/* Returns the interface that goes on carrying routed VIPs without a session, or "". */
const char *bgp_retention_get_dev(const struct bgp_retention *retention);

#endif
