#ifndef VIPD_API_PROBLEMS_HEARTBEAT_NETWORK_H
#define VIPD_API_PROBLEMS_HEARTBEAT_NETWORK_H

/* Finds a network that only the heartbeats use, which is an additional point of failure. */

struct api_call;
struct table;

/* Adds a note if the address `listen` of `node` is on an interface that carries no VIP, but others do. */
void api_add_heartbeat_network_note(const struct api_call *call, int node);

/* Returns whether a pair's arbiter is the gateway, and a node sends its heartbeats on another link. */
bool api_do_heartbeats_bypass_gateway_link(const struct table *table);

/* Adds a problem if this node does so, and that link also has VIPs. */
void api_add_heartbeat_link_problem(const struct api_call *call);

#endif
