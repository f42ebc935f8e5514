#ifndef VIPD_API_VIP_BGP_H
#define VIPD_API_VIP_BGP_H

/* Reports the BGP sessions by which nodes announce routed VIPs, and their problems. */

#include "api/request/call.h"

/* The BGP sessions of one node. */
struct bgp_sessions
{
    const struct neighbor *neighbors;
    unsigned n;
    bool is_current; /* Otherwise this is the node's last report, and the states may have changed since. */
};

/* Returns the sessions of the node in `slot`. Without a quorum no report reaches the table, so this node
 * takes its own sessions from its BIRD. */
struct bgp_sessions api_get_bgp_sessions(const struct api_call *call, int slot);

/* Handles "bgp". Returns the BGP settings, and a row for each session of each node. */
struct value *api_list_bgp_sessions(const struct api_call *call);

/*
 * Returns whether the session is down, and the cluster can do without it. That is so for a default gateway
 * whose address family no routed VIP has, such as one from a router advertisement, provided that the node has
 * a session of the other family.
 */
bool api_is_bgp_session_dispensable(const struct table *table, const struct bgp_sessions *sessions,
                                    const struct neighbor *neighbor);

/*
 * Returns a message that says why the node with the index `slot` has no BGP session with its neighbour
 * number `neighbor_index`. Returns NULL if the session is up or not needed.
 */
const char *api_describe_missing_bgp_session(const struct api_call *call, int slot, unsigned neighbor_index);

/*
 * Returns a message if `vip` is announced by BGP, and its address lies in a subnet to which some node is
 * attached but its owner is not. Hosts in that subnet cannot reach the VIP. Returns NULL otherwise.
 */
const char *api_describe_routed_vip_in_subnet(const struct api_call *call, const struct vip *vip);

/* Adds findings for the missing or faulty BGP sessions of the node in `slot`, and for routes that its routers
 * rejected. */
void api_add_bgp_findings(const struct api_call *call, int slot);

/*
 * Adds a problem for the first BGP-routed VIP whose address lies in a subnet to which some node is attached
 * but its owner is not. "vip.add" rejects such a VIP, so either the user forced it or the subnet appeared
 * later.
 */
void api_add_routed_in_subnet_finding(const struct api_call *call);

#endif
