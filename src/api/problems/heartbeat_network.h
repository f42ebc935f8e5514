#ifndef VIPD_API_PROBLEMS_HEARTBEAT_NETWORK_H
#define VIPD_API_PROBLEMS_HEARTBEAT_NETWORK_H

/* Finds a network that only the heartbeats use, which is an additional point of failure. */

struct api_call;

/* Adds a note if the address `listen` of `node` is on an interface that carries no VIP, but others do. */
void api_add_heartbeat_network_note(const struct api_call *call, int node);

#endif
