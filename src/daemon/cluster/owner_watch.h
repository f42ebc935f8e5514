#ifndef VIPD_DAEMON_CLUSTER_OWNER_WATCH_H
#define VIPD_DAEMON_CLUSTER_OWNER_WATCH_H

/* Sends the echo requests by which this node watches the kernels of owners, and lets its own packet fence
 * answer such requests (docs/design/stateless.md#the-watch). A node's token is the id of its process, which
 * the other nodes know from its heartbeats. */

#include "daemon/cluster/datagrams.h"
#include "daemon/fence/packet_fence.h"

struct owner_watch;

struct owner_watch *owner_watch_new(const struct context *context, struct datagrams *datagrams,
                                    const struct packet_fence *fence);
void owner_watch_free(struct owner_watch *watch);

/* Handles ACT_WATCH. Posts EV_WATCH whenever one of the owners begins or ceases to reply. */
void owner_watch_set_owners(struct owner_watch *watch, uint64_t owners);

/* Gives the packet fence this node's token, and the interface of its cluster address. Call it every second.
 */
void owner_watch_update_fence(const struct owner_watch *watch);

#endif
