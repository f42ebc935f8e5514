#ifndef VIPD_DAEMON_CONNECTIONS_KEPT_ENTRIES_H
#define VIPD_DAEMON_CONNECTIONS_KEPT_ENTRIES_H

/* Copies kept connections from the socket tables of all nodes into the packet fence, a few at a time
 * (docs/design/kept-connections.md). `node` is a slot of the table, and may be this node's. */

#include "daemon/context.h"
#include "daemon/fence/packet_fence.h"
#include "io/fence/ebpf/kept.h"

struct kept_entries;

struct kept_entries_ops
{
    /* Returns one more than the highest index of the node's socket table that may be needed. */
    uint32_t (*get_end_index)(void *ud, int node);
    /* Returns the connection with that index if the node serves it, and otherwise NULL. */
    const struct connection *(*get_connection)(void *ud, int node, uint32_t index);
    /* Returns whether the fence needs the node's connections to the VIP. Sets the path to another node. */
    bool (*find_path)(void *ud, int node, int slot, struct fence_kept_path *ret_path);
    /* The fence has got its first connection of a VIP, or lost its last one. */
    void (*vips_changed)(void *ud);
};

struct kept_entries *kept_entries_new(const struct context *context, const struct packet_fence *fence,
                                      const struct kept_entries_ops *ops, void *ud);
void kept_entries_free(struct kept_entries *entries);

/* Schedules a comparison of the fence with the socket tables. */
void kept_entries_schedule_update(struct kept_entries *entries);

/* Returns whether the fence has connections of the VIP in that slot. */
bool kept_entries_include_vip(const struct kept_entries *entries, int slot);

/* Returns whether the fence has connections of the node. */
bool kept_entries_include_node(const struct kept_entries *entries, int node);

#endif
